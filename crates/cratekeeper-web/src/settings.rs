//! The settings of a package: shows and changes its owners, pipelines and readers. Those of crates are at `/crates/{name}/settings`, and all others
//! at `/packages/{id}?tab=settings`.

mod pipelines;
mod repository;

use axum::body::Body;
use axum::extract::Path;
use axum::response::Response;
use cratekeeper_domain::{
    Access, AccessCommand, Command, Format, Owner, OwnershipCommand, PackageId, Pattern, Scope,
};
use cratekeeper_http::api::reading_limits::check_read_access;
use cratekeeper_http::api::trusts::distrust;
use cratekeeper_http::error::{ApiError, see_other};
use cratekeeper_http::request::owners::removal;
use cratekeeper_http::response::owners::shown_name;
use cratekeeper_pages::{Neighbors, OwnerRow, PackageHead, RefusedForm, SettingsPage};
use cratekeeper_services::app::App;
use pipelines::add_pipeline;

use super::form::{Form, report_change, same_page, unknown_change};
use super::issuers::known_issuers;
use super::krate::OpenCrate;
use super::list_parts::{first_and_next, page_that_fits, skipped_rows};
use super::package::OpenPackage;
use super::visit::Visit;

/// Precedes the name of an owner in the report about its removal. Other reports are names of forms, which could also be logins.
const REMOVED_OWNER: &str = "-";

/// The row of an owner with a long name has 600 bytes, and the page has much else.
const OWNERS_PER_PAGE: usize = 15;

/// A package whose settings the visitor may open.
struct Managed {
    head: PackageHead,
    only_jobs_publish: bool,
}

/// `id` is that of any package. The name of a crate can have another spelling.
pub(super) async fn show(visit: Visit, Path(id): Path<String>) -> Response {
    visit.answer(page(&visit, &id, RefusedForm::default()).await)
}

pub(super) async fn page(
    visit: &Visit,
    id: &str,
    refused: RefusedForm,
) -> Result<String, ApiError> {
    let visitor = visit.caller()?;
    let package = Managed::load(visit, id).await?;
    let (id, all_owners) = (package.head.id.clone(), package.head.owners.clone());
    let grant = visitor.authenticate()?;
    let permitted = visitor.account.permits(grant, Scope::ChangeOwners, Some(&id));

    let (access, total) = (visit.app.cluster.access(), all_owners.len());
    let skip = skipped_rows(&visit.uri).min(total.saturating_sub(1));
    let shown = all_owners.iter().skip(skip).take(OWNERS_PER_PAGE);
    let owners = rows(&visit.app, &access, shown.cloned().collect())?;
    let removed = visit.done().strip_prefix(REMOVED_OWNER);
    let removed = removed.and_then(|owner| Owner::parse(owner).ok());

    let issuers = known_issuers(&visit.app);
    let ci_systems: Vec<_> = issuers.filter_map(|issuer| issuer.ci_system()).collect();
    let owner_set = all_owners.iter().cloned().collect();
    let pipelines = access.pipelines_of(&id, &owner_set);

    let tab = match id.format() {
        Format::Crate => "",
        _ => "tab=settings&",
    };
    let address = format!("{}?{tab}", visit.uri.path());
    let mut page = SettingsPage {
        removed_owner: removed.filter(|owner| !all_owners.contains(owner)),
        done: visit.done(),
        owners,
        owners_total: total,
        neighbors: Neighbors::default(),
        pipelines: &pipelines.collect::<Vec<_>>(),
        ci_systems: &ci_systems,
        only_jobs_publish: package.only_jobs_publish,
        limits: access.limits_of(&id),
        refusal: permitted.err().map(|rejection| rejection.sentence),
        head: package.head,
        refused: &refused,
    };
    Ok(page_that_fits(page.owners.len(), |count| {
        page.owners.truncate(count);
        page.neighbors = first_and_next(&address, skip..skip + count, total);
        page.render(&visit.frame())
    }))
}

impl Managed {
    async fn load(visit: &Visit, id: &str) -> Result<Managed, ApiError> {
        visit.caller()?;
        let (head, only_jobs_publish) = match PackageId::parse(id) {
            Ok(id) if id.format() != Format::Crate => {
                let open = OpenPackage::load(visit, &id, None).await?;
                (open.head, open.only_jobs_publish)
            }
            // If there is no such crate, the page suggests others.
            _ => {
                let open = OpenCrate::load(visit, id, None).await?;
                (open.head, open.krate.only_jobs_publish)
            }
        };
        if !head.manages {
            return Err(ApiError::forbidden(format!(
                "only owners of {} can open its settings; its page lists them",
                head.id.in_words()
            )));
        }
        Ok(Managed { head, only_jobs_publish })
    }
}

fn rows(app: &App, access: &Access, owners: Vec<Owner>) -> Result<Vec<OwnerRow>, ApiError> {
    let mut rows = Vec::with_capacity(owners.len());
    for owner in owners {
        let (name, disabled) = match &owner {
            Owner::Account(login) => match app.cluster.read().account(login)? {
                Some(account) => (shown_name(app, &account), account.disabled),
                None => (None, false),
            },
            Owner::Team(team) => (None, !access.teams.contains_key(team)),
        };
        rows.push(OwnerRow { owner, name, disabled });
    }
    Ok(rows)
}

pub(super) async fn change(visit: Visit, Path(id): Path<String>, body: Body) -> Response {
    let form = visit.form(body).await;
    let change = |form| change_settings(&visit, &id, form);
    let page = |refused| page(&visit, &id, refused);
    visit.answer_form(form, change, page).await
}

async fn change_settings(visit: &Visit, id: &str, form: Form) -> Result<Response, ApiError> {
    let visitor = visit.caller()?;
    if form.text("change") == "trust" {
        let package = Managed::load(visit, id).await?;
        add_pipeline(visit, &package.head.id, &form).await?;
        return report_change(visit, "trust");
    }
    if form.text("change") == "distrust" {
        distrust(&visit.app, visitor, form.text("trust")).await?;
        return report_change(visit, "distrust");
    }
    let id = PackageId::parse(id)?;
    let command = command(visit, &id, &form)?;
    visitor.execute(command).await?;
    match form.text("change") {
        "remove-owner" => {}
        "open" => return report_change(visit, "open"),
        _ => return same_page(visit),
    }
    match Managed::load(visit, id.as_str()).await {
        Ok(_) => report_change(visit, &format!("{REMOVED_OWNER}{}", form.text("owner"))),
        // Without ownership, the settings are now closed to this visitor.
        Err(_) if id.format() == Format::Crate => see_other(&format!("/crates/{id}")),
        Err(_) => see_other(&format!("/packages/{id}")),
    }
}

fn command(visit: &Visit, id: &PackageId, form: &Form) -> Result<Command, ApiError> {
    let app = &visit.app;
    let crates = Pattern::parse(id.as_str())?;
    Ok(match form.text("change") {
        "add-owner" => {
            let owners = form.owners("owner")?;
            OwnershipCommand::AddOwners(owners).of(id.clone())
        }
        "remove-owner" => removal(app, visit.caller()?, id, form.owners("owner")?)?,
        "require-pipelines" => {
            let on = form.text("on") == "true";
            OwnershipCommand::RequireJobs(on).of(id.clone())
        }
        "limit" => {
            check_read_access(app)?;
            let readers = form.owners("readers")?;
            AccessCommand::LimitReading { crates, readers }.into()
        }
        "open" => AccessCommand::OpenReading { crates }.into(),
        _ => return Err(unknown_change()),
    })
}
