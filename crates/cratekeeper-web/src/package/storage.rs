//! `/packages/{id}?tab=storage`: lists what retention does with the releases of a package, and answers the forms that keep and remove them.

use axum::body::Body;
use axum::response::Response;
use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{Day, Package, PackageId, Pattern, Visibility};
use cratekeeper_http::api::package::retention::keep;
use cratekeeper_http::error::ApiError;
use cratekeeper_pages::{PackageStoragePage, RefusedForm, ReleaseList, ReleaseRow, ReleaseStatus};
use cratekeeper_services::storage::retention::{PlannedOutcome, PlannedRelease, forecast};
use cratekeeper_services::storage::usage::{UsageQuestion, report};
use futures::future::{BoxFuture, join};

use super::retention::{last_announced_day, releases};
use super::{OpenPackage, clean_up};
use crate::form::{Form, report_change, unknown_change};
use crate::list_parts::part_that_fits;
use crate::storage::{question, quota_of_package, rules_for};
use crate::visit::Visit;

pub(super) fn page(
    visit: &Visit,
    mut open: OpenPackage,
    refused: RefusedForm,
) -> BoxFuture<'_, Result<String, ApiError>> {
    Box::pin(async move {
        let (app, id) = (&visit.app, open.head.id.clone());
        let rules = rules_for(app, &id);
        let asked = UsageQuestion {
            packages: Some(Pattern::parse(id.as_str())?),
            limit: 1,
            ..question(visit)
        };
        let (answer, known) = join(report(app, asked), forecast(app)).await;
        let mut usage = answer?;
        let is_computing = known.is_none() && !rules.is_empty();
        open.head.storage.quota = quota_of_package(visit, &id).await?;

        // Read first, so that the form never knows more than it shows.
        let seen_ms = clean_up::newest_tag_ms(&app.cluster, &id)?;
        let planned = releases(app, &id, known).await?;
        let knows_marks = planned.is_some();
        let (package, last_day) = (open.package, last_announced_day(app, is_computing));
        let reading = visit.read(move |app, visibility| {
            let rows = planned
                .into_iter()
                .flatten()
                .map(|it| row(&app.cluster, visibility, &package, it, last_day));
            Ok(rows.collect::<Result<Vec<_>, _>>()?)
        });
        let mut all = reading.await?;

        let counts =
            ReleaseList::ALL.map(|list| all.iter().filter(|row| list.contains(row)).count());
        let list = choose(visit, &all);
        all.retain(|row| list.contains(row));
        // Deletions are sorted by day. The other lists begin with what has no tag, and with the oldest.
        all.reverse();
        all.sort_by_key(|row| match row.status {
            ReleaseStatus::Leaving { day, .. } if list == ReleaseList::Leaving => (day, false),
            _ => (u32::MAX, !row.tags.is_empty()),
        });
        let (rows, neighbors) = part_that_fits(all, &visit.uri, ReleaseRow::bytes);

        let done = visit.done().split_once(' ');
        let page = PackageStoragePage {
            head: open.head,
            usage: usage.packages.pop(),
            notes: usage.notes,
            rules,
            is_computing,
            counts: knows_marks.then_some(counts),
            list,
            rows,
            neighbors,
            to_keep: visit.parameter("keep"),
            seen_ms,
            done: done.map(|(change, release)| (change.to_owned(), release.to_owned())),
            refused,
        };
        Ok(page.render(&visit.frame()))
    })
}

/// Returns the list that the address names. Otherwise, the page opens with what goes soon, if anything does.
fn choose(visit: &Visit, rows: &[ReleaseRow]) -> ReleaseList {
    let has_deletions = rows.iter().any(|row| ReleaseList::Leaving.contains(row));
    let wanted = match visit.parameter("show") {
        Some(word) => ReleaseList::ALL.into_iter().find(|list| list.word() == word),
        None => has_deletions.then_some(ReleaseList::Leaving),
    };
    wanted.unwrap_or(ReleaseList::All)
}

fn row(
    cluster: &Cluster,
    visibility: &Visibility,
    package: &Package,
    planned: PlannedRelease,
    last_day: Option<u32>,
) -> Result<ReleaseRow, ReadError> {
    let PlannedRelease { release, tags, bytes, used_on, fate, is_marked, members } = planned;
    let by_rules = match fate {
        PlannedOutcome::Goes { day, rule } if is_marked || Some(day) <= last_day => {
            ReleaseStatus::Leaving { day, rule }
        }
        PlannedOutcome::Goes { .. } if last_day.is_none() => ReleaseStatus::Unknown,
        PlannedOutcome::Goes { day, rule } => {
            ReleaseStatus::Staying(format!("is not due for the rule `{rule}` before {}", Day(day)))
        }
        PlannedOutcome::Stays(reason) => ReleaseStatus::Staying(reason),
        PlannedOutcome::NeededBy(other)
            if cluster.can_see_package(visibility, &other.package)? =>
        {
            ReleaseStatus::Staying(format!(
                "is needed by {} {}",
                other.package.name(),
                other.version
            ))
        }
        PlannedOutcome::NeededBy(_) => {
            ReleaseStatus::Staying("is needed by another package".to_owned())
        }
    };

    let kept = members.iter().find_map(|member| package.keeps.get_key_value(member));
    let status =
        kept.map_or(by_rules, |(name, keep)| ReleaseStatus::Kept(name.clone(), keep.clone()));
    Ok(ReleaseRow { release, tags, used_on, bytes, status })
}

pub(super) async fn change(visit: Visit, id: String, body: Body) -> Response {
    let form = match visit.caller() {
        Ok(_) => visit.form(body).await,
        Err(error) => Err(error),
    };
    let page_again = |refused| async {
        let open = OpenPackage::load(&visit, &PackageId::parse(&id)?, None).await?;
        page(&visit, open, refused).await
    };
    visit.answer_form(form, |form| execute(&visit, &id, form), page_again).await
}

async fn execute(visit: &Visit, address: &str, form: Form) -> Result<Response, ApiError> {
    let (app, caller, id) = (&visit.app, visit.caller()?, PackageId::parse(address)?);
    let (change, release) = (form.text("change"), form.text("release").trim());
    let done = match (change, id.image()) {
        ("keep" | "stop-keeping", _) => {
            let reason = (change == "keep").then(|| form.text("reason").trim().to_owned());
            keep(app, caller, &id, release, reason).await?;
            format!("{change} {release}")
        }
        ("remove", Some(image)) => {
            format!("remove {}", Box::pin(clean_up::remove(visit, &image, &form)).await?)
        }
        _ => return Err(unknown_change()),
    };
    report_change(visit, &done)
}
