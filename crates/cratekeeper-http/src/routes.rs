//! Maps the paths and methods of the API and of cargo to handlers. `files` and `images` have routers of their own.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use cratekeeper_services::app::App;
use http::{Request, Response};
use http_body_util::Full;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use crate::api::{
    accounts, backup, bundle, cluster, crate_history, events, import, mirror_usage,
    mirrored_tarball, namespaces, policy, policy_denials, policy_replay, problems, proofs,
    reading_limits, recall, refusals, retention, sbom, setup, teams, tokens, trusts, upstreams,
    usage, version_users, webhooks, withdrawal,
};
use crate::api::{audit, audit_overview, dismissals, package, sbom_worker};
use crate::cargo::{
    crates, dependencies, download, downloads, index, owners, past_index, publish, search,
    settings, trusted_publishing, yank,
};
use crate::mirror;
use crate::response::envelope;

/// Answers the busiest requests of cargo before the router, if nothing has to be waited for.
pub fn fast_path<B>(
    app: &Arc<App>,
    peer: SocketAddr,
    request: &Request<B>,
) -> Option<Response<Full<Bytes>>> {
    let started = Instant::now();
    let ready = index::fast_path(app, request)
        .or_else(|| download::fast_path(app, request))
        .or_else(|| mirror::index::fast_path(app, request))
        .or_else(|| mirror::download::fast_path(app, request))?;
    Some(envelope::fast_path(app, peer, request, started, ready))
}

/// Routes that are answered from this node's own state, within the request timeout.
pub fn quick_routes() -> OpenApiRouter<Arc<App>> {
    OpenApiRouter::default()
        .routes(routes!(past_index::config))
        .routes(routes!(past_index::file))
        .routes(routes!(mirror::past_index::config))
        .routes(routes!(mirror::past_index::file))
        .routes(routes!(search::search))
        .routes(routes!(dependencies::reverse))
        .routes(routes!(downloads::of_crate))
        .routes(routes!(downloads::of_version))
        .routes(routes!(crate_history::list))
        .routes(routes!(package::list::search))
        .routes(routes!(package::history::list))
        .routes(routes!(package::last_downloads::show))
        .routes(routes!(package::import::name::show))
        .routes(routes!(cluster::status))
        .routes(routes!(setup::show))
        .routes(routes!(upstreams::list))
        .routes(routes!(mirror_usage::packages))
        .routes(routes!(mirror_usage::downloads))
        .routes(routes!(upstreams::version))
        .routes(routes!(version_users::list))
        .routes(routes!(refusals::list))
        .routes(routes!(recall::get))
        .routes(routes!(recall::question))
        .routes(routes!(backup::position))
        .routes(routes!(webhooks::list))
        .routes(routes!(usage::get))
        .routes(routes!(problems::list))
        .routes(routes!(audit::show))
        .routes(routes!(audit_overview::get))
}

/// Routes of the index and of tarballs, which get by far the most requests. They have as little middleware as possible, and their waits have their
/// own deadlines.
pub fn busy_routes() -> OpenApiRouter<Arc<App>> {
    OpenApiRouter::default()
        .routes(routes!(index::config))
        .routes(routes!(index::wrong_url::git_refs))
        .routes(routes!(index::file))
        .routes(routes!(mirror::index::config))
        .routes(routes!(mirror::index::git_refs))
        .routes(routes!(mirror::index::file))
        .routes(routes!(download::download))
        .routes(routes!(mirror::download::download))
}

/// Routes that change something or transfer many bytes. Each has its own deadlines.
pub fn slow_routes() -> OpenApiRouter<Arc<App>> {
    audit_routes()
        .routes(routes!(publish::publish, crates::krate_called_new))
        .routes(routes!(publish::joint::publish_all))
        .routes(routes!(crates::krate, settings::change))
        .routes(routes!(crates::versions))
        .routes(routes!(dependencies::list))
        .routes(routes!(crates::version, yank::remove))
        .routes(routes!(owners::list, owners::add, owners::remove))
        .routes(routes!(package::overview::show, package::overview::change))
        .routes(routes!(
            package::import::import,
            package::versions::change,
            package::versions::remove
        ))
        .routes(routes!(package::owners::list, package::owners::add, package::owners::remove))
        .routes(routes!(package::retention::put_keep, package::retention::delete_keep))
        .routes(routes!(package::retention::post_restore))
        .routes(routes!(package::prune_plan::show))
        .routes(routes!(yank::yank))
        .routes(routes!(yank::unyank))
        .routes(routes!(proofs::prove))
        .routes(routes!(upstreams::accept))
        .routes(routes!(import::import))
        .routes(routes!(bundle::contents, bundle::follow))
        .routes(routes!(bundle::package::get, bundle::package::offer))
        .routes(routes!(bundle::document::get, bundle::document::put))
        .routes(routes!(bundle::file::get, bundle::file::put))
        .routes(routes!(package::file::get))
        .routes(routes!(bundle::record::get, bundle::record::put))
        .routes(routes!(bundle::advisories::get, bundle::advisories::put))
        .routes(routes!(mirrored_tarball::get, mirrored_tarball::put))
        .routes(routes!(policy::show, policy::replace))
        .routes(routes!(policy_denials::change))
        .routes(routes!(policy_replay::replay))
        .routes(routes!(retention::show, retention::apply))
        .routes(routes!(retention::dry_run))
        .routes(routes!(withdrawal::withdraw))
        .routes(routes!(accounts::list, accounts::create))
        .routes(routes!(accounts::show, accounts::disable))
        .routes(routes!(accounts::enable))
        .routes(routes!(accounts::set_role))
        .routes(routes!(accounts::link_identity))
        .routes(routes!(accounts::end_sessions))
        .routes(routes!(teams::list))
        .routes(routes!(teams::set, teams::remove))
        .routes(routes!(teams::set_quota))
        .routes(routes!(teams::add_member, teams::remove_member))
        .routes(routes!(trusts::list, trusts::create))
        .routes(routes!(trusts::remove))
        .routes(routes!(reading_limits::list))
        .routes(routes!(reading_limits::set, reading_limits::remove))
        .routes(routes!(namespaces::list, namespaces::require))
        .routes(routes!(namespaces::claim, namespaces::release))
        .routes(routes!(tokens::list, tokens::issue))
        .routes(routes!(tokens::show, tokens::revoke))
        .routes(routes!(trusted_publishing::exchange, trusted_publishing::revoke))
        .routes(routes!(trusts::explain))
        .routes(routes!(events::events))
        .routes(routes!(backup::records))
        .routes(routes!(backup::tarballs))
        .routes(routes!(backup::package))
        .routes(routes!(backup::metadata_files))
        .routes(routes!(backup::metadata))
        .routes(routes!(webhooks::send_test))
        .routes(routes!(webhooks::resend_events))
        .routes(routes!(cluster::invite))
        .routes(routes!(cluster::remove))
        .routes(routes!(cluster::transfer_leader))
        .routes(routes!(cluster::snapshot))
}

/// The slow routes about lists of contents, their worker, and dismissals.
fn audit_routes() -> OpenApiRouter<Arc<App>> {
    OpenApiRouter::default()
        .routes(routes!(sbom::upload, sbom::download))
        .routes(routes!(audit::file))
        .routes(routes!(dismissals::list, dismissals::create, dismissals::end))
        .routes(routes!(sbom_worker::queue))
        .routes(routes!(sbom_worker::heartbeat))
        .routes(routes!(sbom_worker::result))
        .routes(routes!(sbom_worker::failure))
}
