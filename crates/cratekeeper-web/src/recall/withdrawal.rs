//! The forms that withdraw and restore releases. They change only the releases that they name, even if the answer has grown since.

use axum::body::Body;
use axum::response::Response;
use cratekeeper_api::{NamedRelease, ReleaseOutcome, Withdrawal, WithdrawalAction};
use cratekeeper_domain::PackageId;
use cratekeeper_domain::limits::REASON_CHARS_MAX;
use cratekeeper_http::api::withdrawal::{carry_out, new_id};
use cratekeeper_http::error::ApiError;
use cratekeeper_http::limits::PAGE_ROWS_MAX;
use cratekeeper_pages::{
    ConfirmWithdrawalPage, REMEDIES, RecallAnswer, RecalledRow, Release, WithdrawalPage,
    WithdrawalRow,
};

use super::Question;
use crate::admin::{administrator, administrators_form};
use crate::form::{Form, unknown_change};
use crate::list_parts::page_that_fits;
use crate::visit::Visit;

/// Releases, each with whether it is chosen at first.
type Choices = Vec<(RecalledRow, bool)>;

/// Shows what a remedy would change.
pub(super) async fn confirm(
    visit: &Visit,
    question: &Question,
    remedy: WithdrawalAction,
) -> Result<String, ApiError> {
    administrator(visit)?;
    let (address, id) = (question.address()?, new_id());
    let answer = question.answer(visit).await?;
    let unlisted = answer.recall.more_releases + answer.recall.more_unknown;
    let rows = choices(answer, remedy);
    Ok(fitting(
        visit,
        ConfirmWithdrawalPage {
            address: &address,
            remedy,
            id: &id,
            rows: &rows,
            more: 0,
            unlisted,
            reason: "",
            error: None,
        },
    ))
}

fn choices(answer: RecallAnswer, remedy: WithdrawalAction) -> Choices {
    let affected = answer.releases.into_iter().map(|row| (row, true));
    let all = affected.chain(answer.unknown.into_iter().map(|row| (row, false)));
    all.filter(|(row, _)| row.is_changed_by(remedy)).collect()
}

/// Renders the page with as many of its rows as fit.
fn fitting(visit: &Visit, page: ConfirmWithdrawalPage<'_>) -> String {
    let total = page.rows.len();
    page_that_fits(total.min(PAGE_ROWS_MAX), |count| {
        let part = ConfirmWithdrawalPage { rows: &page.rows[..count], more: total - count, ..page };
        part.render(&visit.frame())
    })
}

pub(crate) async fn change(visit: Visit, body: Body) -> Response {
    let answering = async {
        let form = administrators_form(&visit, body).await?;
        Box::pin(execute(&visit, &Question::of(&visit.uri), &form)).await
    };
    visit.respond(answering.await)
}

async fn execute(visit: &Visit, question: &Question, form: &Form) -> Result<Response, ApiError> {
    let mut remedies = REMEDIES.into_iter().chain([WithdrawalAction::Undo]);
    let remedy = remedies.find(|it| it.word() == form.text("change")).ok_or_else(unknown_change)?;
    let named: Option<Vec<Release>> = form.texts("release").map(Release::parse).collect();
    let releases = named.filter(|it| it.len() <= PAGE_ROWS_MAX).ok_or_else(unknown_change)?;
    let (address, id) = (question.address()?, form.text("id"));
    let (error, rows): (ApiError, Choices) = if releases.is_empty() {
        (
            ApiError::invalid("choose at least one release"),
            choices(question.answer(visit).await?, remedy),
        )
    } else {
        match withdraw(visit, remedy, &releases, form).await {
            Ok(rows) => {
                let render = |shown| {
                    WithdrawalPage { address: &address, remedy, id, rows: &rows, shown }
                        .render(&visit.frame())
                };
                return Ok(visit.answer(Ok(page_that_fits(rows.len(), render))));
            }
            // Some may have changed already. The form keeps them and its ID, so that a later undo includes them.
            Err(error) => {
                (error, releases.into_iter().map(|it| (RecalledRow::new(it), true)).collect())
            }
        }
    };
    let reason: String = form.text("reason").chars().take(REASON_CHARS_MAX).collect();
    Ok(visit.refuse(error, |message| {
        fitting(
            visit,
            ConfirmWithdrawalPage {
                address: &address,
                remedy,
                id,
                rows: &rows,
                more: 0,
                unlisted: 0,
                reason: &reason,
                error: Some(message),
            },
        )
    }))
}

/// Returns what has happened to each release, the failures first.
async fn withdraw(
    visit: &Visit,
    remedy: WithdrawalAction,
    releases: &[Release],
    form: &Form,
) -> Result<Vec<WithdrawalRow>, ApiError> {
    let named = |release: &Release| NamedRelease {
        id: release.id.to_string(),
        version: release.version.clone(),
    };
    let withdrawal = Withdrawal {
        id: form.text("id").to_owned(),
        action: remedy,
        reason: form.text("reason").trim().to_owned(),
        releases: releases.iter().map(named).collect(),
    };
    let report = carry_out(&visit.app, visit.caller()?, &withdrawal).await?;
    let mut rows = Vec::new();
    for reported in report.releases {
        let (id, version) = (PackageId::parse(&reported.id)?, reported.version);
        let sent = releases.iter().find(|it| it.id == id && it.version == version);
        let release = sent.cloned().unwrap_or(Release { id, version, tag: None });
        rows.push(WithdrawalRow { release, outcome: reported.outcome, detail: reported.detail });
    }
    rows.sort_by_key(|row| {
        (row.outcome != ReleaseOutcome::Impossible, row.outcome != ReleaseOutcome::Unchanged)
    });
    Ok(rows)
}
