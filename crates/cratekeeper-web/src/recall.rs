//! `/recall`: the answer of the API as a page. The API also decides what the visitor may see.

mod unrefused;
pub(super) mod withdrawal;

use std::time::Duration;

use axum::response::Response;
use cratekeeper_api::RecallQuestion;
use cratekeeper_domain::{CRATES_IO, Format};
use cratekeeper_http::api::recall::{ask, blind_spots};
use cratekeeper_http::api::upstreams::sees_logins;
use cratekeeper_http::error::{ApiError, ErrorKind};
use cratekeeper_http::limits::PAGE_ROWS_MAX;
use cratekeeper_http::request::query::{parameter, parameters};
use cratekeeper_pages::{
    RECALL_OF_MALWARE, REMEDIES, RecallAnswer, RecallPage, RecallPart, RecallStartPage,
    recall_address,
};
use http::Uri;
use tokio::time::timeout;

use super::form::words;
use super::list_parts::{first_and_next, page_that_fits, skipped_rows};
use super::visit::Visit;

/// Number of rows of each list in the whole answer.
const FIRST_ROWS_MAX: usize = 12;
/// Number of characters that the field and the error repeat of a question without an answer.
const REPEATED_CHARS_MAX: usize = 1_500;
/// Time for which the form waits for the lists below it.
const LISTS_TIMEOUT: Duration = Duration::from_secs(5);
/// Malware that was reported since this day is all malware.
const EVER: &str = "1970-01-01";

/// What the address of the page asks.
struct Question {
    /// Without any, it is about all known malware.
    versions: Vec<String>,
}

pub(super) async fn show(visit: Visit) -> Response {
    let question = Question::of(&visit.uri);
    if question.versions.is_empty() && parameter(visit.uri.query(), "malware").is_none() {
        return visit.answer(Box::pin(start(&visit)).await);
    }
    match Box::pin(page(&visit, &question)).await {
        Err(error) if error.kind() == ErrorKind::Invalid => visit.refuse(error, |message| {
            let [typed, message] = [&question.versions.join("\n"), message].map(beginning);
            let page = RecallStartPage {
                typed: &typed,
                error: Some(&message),
                ..RecallStartPage::default()
            };
            page.render(&visit.frame())
        }),
        page => visit.answer(page),
    }
}

fn beginning(text: &str) -> String {
    text.chars().take(REPEATED_CHARS_MAX).collect()
}

impl Question {
    fn of(uri: &Uri) -> Question {
        let typed: Vec<String> = parameters(uri.query(), "version").collect();
        Question { versions: typed.iter().flat_map(|it| words(it)).map(str::to_owned).collect() }
    }

    fn address(&self) -> Result<String, ApiError> {
        if self.versions.is_empty() {
            return Ok(RECALL_OF_MALWARE.to_owned());
        }
        recall_address(&self.versions).ok_or_else(|| {
            ApiError::invalid(
                "cannot show so many versions on one page. Enter about 50 at a time, or run `cratekeeper recall --file FILE`, which accepts 10,000",
            )
        })
    }

    async fn answer(&self, visit: &Visit) -> Result<RecallAnswer, ApiError> {
        let question = RecallQuestion {
            versions: self.versions.clone(),
            malware_since: self.versions.is_empty().then(|| EVER.to_owned()),
        };
        let recall = ask(&visit.app, visit.caller()?, &question).await?;
        let reading = visit.read(move |app, visibility| {
            let unrefused = unrefused::unrefused(app, visibility, &recall.versions)?;
            Ok(RecallAnswer::new(recall, unrefused)?)
        });
        reading.await
    }
}

async fn page(visit: &Visit, question: &Question) -> Result<String, ApiError> {
    let (sees_all, address) = (sees_logins(visit.caller()?), question.address()?);
    let confirmed = visit.parameter("confirm");
    if let Some(remedy) = REMEDIES.into_iter().find(|it| confirmed.as_deref() == Some(it.word())) {
        return withdrawal::confirm(visit, question, remedy).await;
    }
    let (answer, typed) = (question.answer(visit).await?, question.versions.join("\n"));
    let wanted = visit.parameter("show");
    let only = RecallPart::ALL.into_iter().find(|it| wanted.as_deref() == Some(it.word()));
    let (skipped, rows_max) = match only {
        Some(part) => (skipped_rows(&visit.uri).min(answer.count(part)), PAGE_ROWS_MAX),
        None => (0, FIRST_ROWS_MAX),
    };
    Ok(page_that_fits(rows_max, |rows| {
        let shown = skipped..skipped + rows;
        let neighbors = only.map(|part| {
            first_and_next(
                &format!("{address}&show={}&", part.word()),
                shown.clone(),
                answer.count(part),
            )
        });
        let page = RecallPage {
            typed: &typed,
            address: &address,
            answer: &answer,
            sees_all,
            only,
            shown,
            neighbors: neighbors.unwrap_or_default(),
        };
        page.render(&visit.frame())
    }))
}

/// The form must appear even if the lists below it cannot be read.
async fn start(visit: &Visit) -> Result<String, ApiError> {
    let caller = visit.caller()?;
    let ((malware, is_complete), spots) = tokio::join!(
        visit.pages.malware.seen_by(&visit.app, caller, true),
        timeout(LISTS_TIMEOUT, blind_spots(&visit.app, caller))
    );
    let mirrors = &visit.app.mirrors;
    let lacks_advisories =
        mirrors.all_public().any(|it| mirrors.osv.lacks_list(it.upstream.format()))
            || (mirrors.of(CRATES_IO).is_some() && !mirrors.osv.has_list(Format::Crate));
    let spots = spots.ok().and_then(Result::ok);
    let total = spots.as_ref().map_or(0, Vec::len);
    let skipped = skipped_rows(&visit.uri).min(total.saturating_sub(1));
    Ok(page_that_fits(PAGE_ROWS_MAX, |rows| {
        let shown = skipped..total.min(skipped + rows);
        let page = RecallStartPage {
            malware: &malware,
            is_complete,
            lacks_advisories,
            blind_spots: spots.as_ref().map(|all| &all[shown.clone()]),
            neighbors: first_and_next("/recall?", shown, total),
            ..RecallStartPage::default()
        };
        page.render(&visit.frame())
    }))
}
