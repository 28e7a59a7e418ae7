//! Ruby gems, for RubyGems and Bundler.

mod upstream;
mod versions;

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::Router;
use axum::extract::Path;
use axum::response::Response;
use axum::routing::{delete, get, post};
use bytes::Bytes;
use cratekeeper_domain::{
    Event, Format, Mark, Owner, PackageChange, PackageEvent, PackageId, PackagePart, Timestamp,
    TokenText, VersionMark,
};
use cratekeeper_formats::gem;
use cratekeeper_formats::package::PackageListing;
use cratekeeper_services::app::{App, ReadAccess};
use futures::future::try_join_all;
use http::header::{CONTENT_TYPE, IF_NONE_MATCH};
pub(super) use versions::GemLists;

use super::documents::{Document, answer, document, file, find_file, rendered};
use super::public::{self, Subject};
use super::request::PackageRequest;
use super::upload;
use crate::api::package::owners::{add_owners, remove_owners};
use crate::error::ApiError;
use crate::limits::GEMS_PER_REQUEST_MAX;
use crate::request::body::IncomingBody;
use crate::request::credential::sent_secret;
use crate::request::lookup::{catch_up, package_parts, packages, read_access};
use crate::request::query::parameter;
use crate::response::etag;
use crate::response::protocol::is_list_of_gems;

const TEXT: &str = "text/plain; charset=utf-8";
const JSON: &str = "application/json";
const BINARY: &str = "application/octet-stream";

/// Returns the routes of these clients.
pub(super) fn router() -> Router<Arc<App>> {
    let mut routes = Router::new()
        .route("/gems", get(begin))
        .route("/gems/names", get(names))
        .route("/gems/versions", get(versions))
        .route("/gems/{list}", get(list))
        .route("/gems/info/{name}", get(info))
        .route("/gems/gems/{file}", get(download))
        .route("/gems/quick/Marshal.4.8/{file}", get(specification))
        .route("/gems/api/v1/dependencies", get(dependencies))
        .route("/gems/api/v1/versions/{file}", get(release_dates));
    // `gem push` sends a gem to the address in its `allowed_push_host`, and many gems name only the host there.
    for start in ["/gems", ""] {
        let path = |path: &str| format!("{start}/api/v1/{path}");
        routes = routes
            .route(&path("api_key"), post(log_in))
            .route(&path("gems"), post(push))
            .route(&path("gems/yank"), delete(yank))
            .route(&path("gems/{name}/owners.yaml"), get(owners))
            .route(&path("gems/{name}/owners"), post(add_owner).delete(remove_owner));
    }
    routes
}

/// Explains a request for a list of gems if the address of the source lacks `/gems`. Returns `None` for all others.
pub fn without_gems_path(path: &str, url_here: &str) -> Option<ApiError> {
    is_list_of_gems(path).then(|| {
        ApiError::missing(format!(
            "this is the address of the registry, not of its gems; write `{url_here}/gems`"
        ))
    })
}

/// RubyGems uses the index only if this succeeds.
async fn begin(request: PackageRequest) -> Result<&'static str, ApiError> {
    request.reader()?;
    Ok("This is a source of gems.\n")
}

async fn names(request: PackageRequest) -> Result<Response, ApiError> {
    index_file(&request, IndexFile::Names).await
}

async fn versions(request: PackageRequest) -> Result<Response, ApiError> {
    match upstream::mirror(&request)? {
        Some(mirror) => versions::answer(&request, mirror).await,
        None => index_file(&request, IndexFile::Versions).await,
    }
}

async fn info(request: PackageRequest, Path(name): Path<String>) -> Result<Response, ApiError> {
    let id = known(&name)?;
    let found = match upstream::info(&request, &name).await {
        Ok(Some(response)) => return Ok(response),
        Ok(None) => index_file(&request, IndexFile::Info(id)).await,
        Err(error) => Err(error),
    };
    match found {
        Err(error) if error.is_missing() && upstream::has_name(&request, &name).await? => {
            let empty = with_checksum("---\n");
            Ok(answer(&request, ReadAccess::Authenticated, TEXT, empty))
        }
        found => found,
    }
}

enum IndexFile {
    Names,
    /// All versions of all gems that the client can see.
    Versions,
    Info(PackageId),
}

/// Answers with a file of the index. Old releases of Bundler require that its ETag is its MD5, which says nothing about its age. So if the client knows
/// another file, this node first catches up with the others.
async fn index_file(request: &PackageRequest, wanted: IndexFile) -> Result<Response, ApiError> {
    let mut found = render(request, &wanted).await?;
    let is_known = etag::matches(&request.headers, &found.etag);
    if request.headers.contains_key(IF_NONE_MATCH) && !is_known {
        catch_up(&request.app).await?;
        found = render(request, &wanted).await?;
    }
    let access = match &wanted {
        IndexFile::Names | IndexFile::Versions => ReadAccess::Authenticated,
        IndexFile::Info(id) => read_access(&request.app, id),
    };
    Ok(answer(request, access, TEXT, found))
}

async fn render(request: &PackageRequest, wanted: &IndexFile) -> Result<Document, ApiError> {
    let bytes: Bytes = match wanted {
        IndexFile::Names => {
            let gems = packages(&request.app, Format::Gem, request.reader()?).await?;
            let names = gems.iter().map(|gem| format!("{}\n", gem.name()));
            format!("---\n{}", names.collect::<String>()).into()
        }
        IndexFile::Versions => (gem::index::LIST_HEAD.to_owned() + &lines(request).await?).into(),
        IndexFile::Info(id) => {
            rendered(request, id, "info", |gem| Some(gem::index::info(gem))).await?.bytes
        }
    };
    Ok(with_checksum(bytes))
}

fn with_checksum(bytes: impl Into<Bytes>) -> Document {
    let bytes = bytes.into();
    let etag = format!("\"{}\"", gem::index::checksum(&bytes));
    Document { bytes, etag }
}

/// Answers with what the gems in `gems` need. Bundler first asks without this parameter, to find out whether it can use this.
async fn dependencies(request: PackageRequest) -> Result<Response, ApiError> {
    request.reader()?;
    let listed = parameter(request.uri.query(), "gems").unwrap_or_default();
    let names: BTreeSet<&str> = listed.split(',').collect();
    if GEMS_PER_REQUEST_MAX < names.len() {
        return Err(ApiError::invalid(format!(
            "too many gems in one request: {}, maximum {GEMS_PER_REQUEST_MAX}",
            names.len()
        )));
    }
    let infos = try_join_all(names.iter().map(|name| info_text(&request, name))).await?;
    let found = names.into_iter().zip(infos.iter().map(String::as_str));
    let document = with_checksum(gem::dependencies(found));
    Ok(answer(&request, ReadAccess::Authenticated, BINARY, document))
}

/// Returns the `info` of a gem, which is empty if there is no such gem.
async fn info_text(request: &PackageRequest, name: &str) -> Result<String, ApiError> {
    let reading = async {
        let id = known(name)?;
        if upstream::mirror(request)?.is_some()
            && let Some(info) = public::list_bytes(request, Format::Gem, name).await?
        {
            return Ok::<Bytes, ApiError>(info);
        }
        Ok(rendered(request, &id, "info", |gem| Some(gem::index::info(gem))).await?.bytes)
    };
    match reading.await {
        Err(error) if error.is_missing() => Ok(String::new()),
        info => Ok(String::from_utf8_lossy(&info?).into_owned()),
    }
}

/// Answers with `NAME.json`.
async fn release_dates(
    request: PackageRequest,
    Path(file): Path<String>,
) -> Result<Response, ApiError> {
    let id = known(file.strip_suffix(".json").ok_or_else(nothing)?)?;
    if let Some(found) = public::list(&request, Format::Gem, id.name(), Subject::Releases).await? {
        return Ok(found);
    }
    let render = |gem: &PackageListing<'_>| Some(gem::index::versions(gem));
    document(&request, &id, "versions", JSON, render).await
}

/// Answers with a list for commands of `gem` that do not use the index.
async fn list(request: PackageRequest, Path(name): Path<String>) -> Result<Response, ApiError> {
    if name == "specs.4.8.gz" {
        upstream::must_be_healthy(&request)?;
    }
    let list = gem::lists::list(&name, &lines(&request).await?).ok_or_else(nothing)?;
    let bytes = list.map_err(|it| ApiError::broken("cannot list the gems", it))?;
    let document = with_checksum(bytes);
    Ok(answer(&request, ReadAccess::Authenticated, BINARY, document))
}

/// Returns a line for each gem that the client can see, with all of its versions.
async fn lines(request: &PackageRequest) -> Result<String, ApiError> {
    let mut lines = String::new();
    for id in packages(&request.app, Format::Gem, request.reader()?).await? {
        let line = rendered(request, &id, "line", |gem| Some(gem::index::line(gem)));
        match line.await {
            Ok(line) => lines += &String::from_utf8_lossy(&line.bytes),
            // It was hidden since.
            Err(error) if error.is_missing() => {}
            Err(error) => return Err(error),
        }
    }
    Ok(lines)
}

async fn download(request: PackageRequest, Path(name): Path<String>) -> Result<Response, ApiError> {
    let stem = name.strip_suffix(".gem").ok_or_else(nothing)?;
    if let Some((gem, _)) = upstream::owner_of(&request, stem).await?
        && let Some(found) = public::file(&request, Format::Gem, gem, &name).await?
    {
        return Ok(found);
    }
    let (id, version) = find(&request, stem).await?;
    file(&request, &id, Some(&version), &name, BINARY).await
}

/// Answers with the description that clients read before they download a gem.
async fn specification(
    request: PackageRequest,
    Path(name): Path<String>,
) -> Result<Response, ApiError> {
    let stem = name.strip_suffix(".gemspec.rz").ok_or_else(nothing)?;
    if let Some((gem, version)) = upstream::owner_of(&request, stem).await? {
        let subject = Subject::Gemspec(version.to_owned());
        if let Some(found) = public::list(&request, Format::Gem, gem, subject).await? {
            return Ok(found);
        }
    }
    let (id, version) = find(&request, stem).await?;
    let parts = [PackagePart::Version(&version)];
    let gem = package_parts(&request.app, &request.reader()?, &id, &parts)?;
    let available = gem.available(&version).ok_or_else(nothing)?;
    request.note_use(&id, &version);
    let file = available.files.values().next().ok_or_else(nothing)?;
    let Some(Event::Package(PackageEvent::FilesPublished { upload })) =
        request.app.cluster.event(file.sequence)?.map(|it| it.event)
    else {
        let fault = format!("event {} published no files", file.sequence);
        return Err(ApiError::broken("cannot describe the gem", fault));
    };
    let described = gem::specification(&gem::PublishedGem {
        name: id.name(),
        version: &version,
        day: &Timestamp(file.published_at_ms).day().to_string(),
        summary: &upload.description,
        facts: &upload.facts,
    });
    let bytes = described.map_err(|it| ApiError::broken("cannot describe the gem", it))?;
    let access = read_access(&request.app, &id);
    Ok(answer(&request, access, BINARY, with_checksum(bytes)))
}

/// Finds the gem and the version to which a file belongs. `stem` is its name without the ending.
async fn find(request: &PackageRequest, stem: &str) -> Result<(PackageId, String), ApiError> {
    for (gem, version) in gem::file_name::candidates(stem) {
        let Ok(id) = known(gem) else { continue };
        match find_file(request, &id, Some(version), &format!("{stem}.gem")).await {
            Ok(_) => return Ok((id, version.to_owned())),
            Err(error) if error.is_missing() => {}
            Err(error) => return Err(error),
        }
    }
    Err(nothing())
}

/// Returns the token that the client has sent as its password. `gem push` stores the answer, and does not ask for it again.
async fn log_in(request: PackageRequest) -> Result<String, ApiError> {
    request.caller()?;
    let sent = sent_secret(&request.headers).and_then(|it| TokenText::parse(&it).ok());
    let token = sent.ok_or_else(|| ApiError::invalid("the password must be a token"))?;
    Ok(token.as_str().to_owned())
}

async fn push(request: PackageRequest, body: IncomingBody) -> Result<&'static str, ApiError> {
    upload::admit_any(&request)?;
    // `gem push` sends a form only together with attestations.
    let content_type = request.headers.get(CONTENT_TYPE);
    if content_type.is_some_and(|it| it.as_bytes().starts_with(b"multipart/form-data")) {
        return Err(ApiError::invalid(
            "this registry does not store attestations; run `gem push` without `--attestation`",
        ));
    }
    let gem = upload::receive(&request, body, |piece| Ok(piece.into())).await?;
    upload::publish(&request, gem, None, |gem, bytes| gem::read(gem, bytes)).await?;
    Ok("The gem is published.")
}

async fn yank(request: PackageRequest, body: IncomingBody) -> Result<String, ApiError> {
    let caller = request.caller()?;
    let form = read_form(body).await?;
    let field = |name| parameter(Some(&form), name).filter(|value| !value.is_empty());
    let (Some(name), Some(version)) = (field("gem_name"), field("version")) else {
        let sentence = "the fields `gem_name` and `version` are required";
        return Err(ApiError::invalid(sentence));
    };
    let id = PackageId::new(Format::Gem, &name)?;
    let platform = field("platform").filter(|platform| platform != "ruby");
    let version = match platform {
        Some(platform) => format!("{version}-{platform}"),
        None => version,
    };
    let answer = format!("Yanked {name} {version}. Builds whose lock file names it will fail.");
    let marks = vec![VersionMark { version, mark: Mark::Yanked, message: String::new() }];
    let change = PackageChange::Mark { marks, seen: None };
    caller.execute(change.of(id)).await?;
    Ok(answer)
}

/// Answers with the owners of a gem, in YAML.
async fn owners(request: PackageRequest, Path(name): Path<String>) -> Result<Response, ApiError> {
    let id = known(&name)?;
    let gem = package_parts(&request.app, &request.reader()?, &id, &[])?;
    let owners =
        gem.ownership.owners.iter().map(|owner| format!("- handle: \"{owner}\"\n  role: owner\n"));
    let document = with_checksum(format!("---\n{}", owners.collect::<String>()));
    let access = read_access(&request.app, &id);
    Ok(answer(&request, access, TEXT, document))
}

async fn add_owner(
    request: PackageRequest,
    Path(name): Path<String>,
    body: IncomingBody,
) -> Result<String, ApiError> {
    let (caller, id) = (request.caller()?, known(&name)?);
    let owners = vec![wanted_owner(body).await?];
    Ok(add_owners(caller, id, owners).await?.msg)
}

async fn remove_owner(
    request: PackageRequest,
    Path(name): Path<String>,
    body: IncomingBody,
) -> Result<String, ApiError> {
    let (caller, id) = (request.caller()?, known(&name)?);
    let owners = vec![wanted_owner(body).await?];
    Ok(remove_owners(&request.app, caller, id, owners).await?.msg)
}

/// Returns the account or team in a form. `gem owner` calls it an email address.
async fn wanted_owner(body: IncomingBody) -> Result<Owner, ApiError> {
    let form = read_form(body).await?;
    let owner = parameter(Some(&form), "email").unwrap_or_default();
    Ok(Owner::typed(&owner)?)
}

async fn read_form(body: IncomingBody) -> Result<String, ApiError> {
    let form = body.read_small().await?;
    Ok(String::from_utf8_lossy(&form).into_owned())
}

/// Returns the ID of a gem that a client looks for. Clients also ask for names that no gem can have.
fn known(name: &str) -> Result<PackageId, ApiError> {
    PackageId::new(Format::Gem, name).map_err(|_| nothing())
}

fn nothing() -> ApiError {
    ApiError::missing("there is no such gem in this registry")
}
