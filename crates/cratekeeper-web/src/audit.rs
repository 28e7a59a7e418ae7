//! The verdicts that pages show, and the tab "Vulnerabilities" of all packages with its forms.

use std::time::Duration;

use axum::body::Body;
use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use cratekeeper_api::{NewDismissal, ReleaseVerdict};
use cratekeeper_base::patience;
use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::{AuditCommand, PackageId, Pattern, Problem, Scope, Timestamp};
use cratekeeper_http::api::audit::of_release;
use cratekeeper_http::api::dismissals::dismiss;
use cratekeeper_http::api::sbom::cyclonedx_of;
use cratekeeper_http::error::ApiError;
use cratekeeper_pages::{AuditPage, ListedPackage, Neighbors, PackageHead, RefusedForm};
use cratekeeper_services::audit::sboms::Verdicts;
use futures::future::BoxFuture;
use http::Method;
use http::header::{CACHE_CONTROL, CONTENT_DISPOSITION, CONTENT_TYPE};
use tokio::time::timeout;

use super::form::{Form, report_change, same_page, unknown_change};
use super::krate::{CratePath, OpenCrate};
use super::list_parts::{first_and_next, page_that_fits, skipped_rows};
use super::package::OpenPackage;
use super::visit::Visit;

const ROWS_MAX: usize = 50;
/// Time for which a page waits for audits.
const AUDIT_TIMEOUT: Duration = Duration::from_secs(2);

/// Returns the verdict of the release that a page shows. `None` if the survey is outdated, or the release is not in use.
pub(crate) async fn verdict_of(visit: &Visit, head: &PackageHead) -> Option<ReleaseVerdict> {
    let release = head.version().filter(|_| head.is_available())?;
    let verdicts = Verdicts::recent(&visit.app, visit.visibility()).await;
    let (verdict, is_current) = verdicts.of(&head.id, release).ok()?;
    is_current.then_some(verdict)
}

/// Audits a release that has no verdict yet. Only pages with an install command are worth that work.
pub(crate) async fn complete_verdict(visit: &Visit, head: &mut PackageHead) {
    let (None, true, Some(release)) = (head.verdict, head.is_available(), head.version()) else {
        return;
    };
    let (app, id, visibility) = (&visit.app, &head.id, visit.visibility());
    let audit = timeout(AUDIT_TIMEOUT, of_release(app, &visibility, id, release, false)).await;
    head.verdict = Some(match audit {
        Ok(Ok(audit)) => audit.verdict,
        // A slow store must not end a warning.
        _ if head.problems.iter().any(Problem::is_malware) => ReleaseVerdict::Malware,
        _ => Verdicts::last(app, visibility).of(id, release).unwrap_or_default().0,
    });
}

/// Gives the own packages of a list their verdicts. Do not cache the result.
pub(crate) fn add_verdicts<'a>(
    verdicts: &Verdicts,
    packages: impl IntoIterator<Item = &'a mut ListedPackage>,
) {
    for package in packages {
        let release = package.own().zip(package.version.as_deref());
        package.verdict = release.map(|(id, it)| verdicts.of(id, it).unwrap_or_default().0);
    }
}

/// Like [`add_verdicts`], but audits what the last survey lacks. Waiting for the next one would read all versions of the changed packages.
/// A list with an install command waits beyond the deadline of the page, because malware must not get one.
pub(crate) async fn audit_listed(visit: &Visit, packages: &mut [ListedPackage], has_command: bool) {
    let verdicts = Verdicts::last(&visit.app, visit.visibility());
    add_verdicts(&verdicts, &mut *packages);
    let auditing = async {
        for package in packages {
            if let Some((id, release)) = package.own().zip(package.version.as_deref())
                && !matches!(verdicts.of(id, release), Ok((_, true)))
            {
                let audit = of_release(&visit.app, &visit.visibility(), id, release, false).await;
                package.verdict = audit.ok().map(|it| it.verdict).or(package.verdict);
            }
        }
    };
    let limit = if has_command { AUDIT_TIMEOUT } else { patience(AUDIT_TIMEOUT) };
    let _is_late = timeout(limit, auditing).await.is_err();
}

pub(crate) async fn of_crate(
    visit: Visit,
    Path(path): Path<CratePath>,
    method: Method,
    body: Body,
) -> Response {
    let open = OpenCrate::load(&visit, &path.name, path.version.as_deref()).await;
    answer(&visit, open.map(|it| it.head), (method == Method::POST).then_some(body)).await
}

/// For an image or a file package.
pub(crate) async fn of_package(visit: &Visit, address: &str, form: Option<Body>) -> Response {
    let shown = visit.parameter("tag").or(visit.parameter("version"));
    let head = async {
        Ok(OpenPackage::load(visit, &PackageId::parse(address)?, shown.as_deref()).await?.head)
    };
    answer(visit, head.await, form).await
}

/// Sends the tab or the list of contents, or answers the form.
fn answer(
    visit: &Visit,
    loaded: Result<PackageHead, ApiError>,
    form: Option<Body>,
) -> BoxFuture<'_, Response> {
    Box::pin(async move {
        match (loaded, form) {
            (Err(error), _) => visit.answer(Err(error)),
            (Ok(head), Some(body)) => {
                let (id, again) = (head.id.clone(), |refused| page(visit, head, refused));
                let change = |fields| execute(visit, &id, fields);
                visit.answer_form(visit.form(body).await, change, again).await
            }
            (Ok(head), None) if visit.parameter("as").is_some() => {
                visit.respond(download(visit, &head).await)
            }
            (Ok(head), None) => visit.answer(page(visit, head, RefusedForm::default()).await),
        }
    })
}

async fn execute(visit: &Visit, id: &PackageId, form: Form) -> Result<Response, ApiError> {
    let (caller, advisory) = (visit.caller()?, form.text("advisory").trim().to_owned());
    match (form.text("change"), form.text("days").parse::<u16>()) {
        ("dismiss", Ok(days)) => {
            let dismissal = NewDismissal {
                advisory,
                packages: id.to_string(),
                reason: form.text("reason").trim().to_owned(),
                until: Timestamp(visit.now_ms() + u64::from(days) * DAY_MS).to_string(),
            };
            dismiss(&visit.app, caller, &dismissal).await?;
            report_change(visit, &dismissal.advisory)
        }
        ("end", _) => {
            let packages = Pattern::parse(id.as_str())?;
            let command = AuditCommand::EndDismissal { advisory, packages };
            caller.execute(command).await?;
            same_page(visit)
        }
        _ => Err(unknown_change()),
    }
}

/// Returns the version, tag or digest that the page is about.
fn release_of(visit: &Visit, head: &PackageHead) -> Result<String, ApiError> {
    let shown = || head.version().map(str::to_owned);
    let missing = || ApiError::missing(format!("{} has no release", head.id.in_words()));
    visit.parameter("digest").or_else(shown).ok_or_else(missing)
}

async fn page(
    visit: &Visit,
    mut head: PackageHead,
    refused: RefusedForm,
) -> Result<String, ApiError> {
    let release = release_of(visit, &head)?;
    let audit = of_release(&visit.app, &visit.visibility(), &head.id, &release, true).await?;
    // A digest can mean any tag, or none.
    if head.version() != Some(release.as_str()) {
        (head.shown, head.block) = (None, None);
    }
    head.verdict = Some(audit.verdict);

    let tab = head.audit_address(Some(&release));
    let address = format!("{tab}{}", if tab.contains('?') { '&' } else { '?' });
    let owner = visit.signed_in().filter(|_| head.manages);
    let may_dismiss = owner.is_some_and(|it| it.require(Scope::Yank, Some(&head.id)).is_ok());
    let chosen = visit.parameter("dismiss").unwrap_or_default();
    let itemized = visit.parameter("show").map(|_| audit.itemized());
    let view = itemized.as_ref().map_or("", |_| "show=all&");

    let all = itemized.as_ref().unwrap_or(&audit.upgrades);
    Ok(in_parts(visit, all, &format!("{address}{view}"), |rows, neighbors| {
        let page = AuditPage {
            head: &head,
            address: &address,
            audit: &audit,
            is_itemized: itemized.is_some(),
            rows,
            neighbors,
            to_dismiss: may_dismiss.then_some(chosen.as_str()),
            done: visit.done(),
            refused: &refused,
        };
        page.render(&visit.frame())
    }))
}

/// Renders the page with as many rows as fit. `address` ends with `?` or `&`.
pub(super) fn in_parts<T>(
    visit: &Visit,
    all: &[T],
    address: &str,
    render: impl Fn(&[T], Neighbors) -> String,
) -> String {
    let skip = skipped_rows(&visit.uri).min(all.len().saturating_sub(1));
    page_that_fits(ROWS_MAX.min(all.len() - skip), |count| {
        let neighbors = first_and_next(address, skip..skip + count, all.len());
        render(&all[skip..skip + count], neighbors)
    })
}

async fn download(visit: &Visit, head: &PackageHead) -> Result<Response, ApiError> {
    let release = release_of(visit, head)?;
    let list = cyclonedx_of(&visit.app, &visit.visibility(), &head.id, &release, None).await?;
    let headers = [
        (CONTENT_TYPE, "application/vnd.cyclonedx+json"),
        (CONTENT_DISPOSITION, "attachment; filename=sbom.cdx.json"),
        (CACHE_CONTROL, "private, no-store"),
    ];
    Ok((headers, list).into_response())
}
