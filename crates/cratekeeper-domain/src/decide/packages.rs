//! Publishes of file packages, and the marks and tags of their versions. The rules are the same for all formats.

use super::imports::import;
use super::new_names::{create, must_be_ours};
use super::objects::must_be_new;
use super::ownership::existing;
use super::snapshots::{restored, with_build};
use super::{Caller, Decision};
use crate::access::Scope;
use crate::command::{PackageChange, PackageCommand, VersionMark};
use crate::event::{Event, PackageEvent, Upload};
use crate::format::{Format, distinct_part, plain};
use crate::krate::Version;
use crate::limits::{
    DESCRIPTION_CHARS_MAX, DIST_TAGS_MAX, FACTS_BYTES_MAX, FILE_NAME_CHARS_MAX,
    MARKS_PER_REQUEST_MAX, PACKAGE_FACTS_BYTES_MAX, PACKAGE_VERSIONS_MAX, PLAIN_VERSION_FILES_MAX,
    REASON_CHARS_MAX, TAG_CHARS_MAX, VERSION_FILES_MAX, is_line,
};
use crate::name::PackageId;
use crate::package::{Mark, PackageFile};
use crate::rejection::{Rejection, conflict, invalid, missing, shown, too_large};
use crate::state::{Package, PackageVersion, View};

/// The tag of the version that clients install if they are not asked for another one.
const LATEST: &str = "latest";

pub(super) fn decide(
    command: &PackageCommand,
    caller: &Caller<'_>,
    view: &View,
) -> Decision<Event> {
    let package = &command.package;
    let events = match &command.change {
        // Can also create the package, and add its owners.
        PackageChange::Publish { upload, tag } => {
            return publish(command, upload, tag.as_deref(), caller, view);
        }
        PackageChange::Import { uploads, owners } => {
            return import(package, uploads, owners, caller, view);
        }
        PackageChange::Mark { marks, seen } => mark(package, marks, *seen, caller, view),
        PackageChange::SetTag { tag, version } => {
            set_tag(package, tag, version.as_deref(), caller, view)
        }
    };
    Ok(events?.into_iter().map(Event::from).collect())
}

fn publish(
    command: &PackageCommand,
    upload: &Upload,
    tag: Option<&str>,
    caller: &Caller<'_>,
    view: &View,
) -> Decision<Event> {
    let id = &command.package;
    check_limits(id.format(), upload)?;

    // Whoever could create a package for a folder can add that folder to the version, but only on behalf of its owners.
    let inner = command.plain_path().and_then(|it| it.inner_packages().pop());
    let granted = inner.as_ref().filter(|it| caller.may(Scope::PublishNew, it).is_ok());
    let adds_folder = granted.is_some()
        && view.package(id).is_some_and(|it| caller.acts_for(&it.ownership.owners, view));
    let created = if adds_folder { None } else { create(id, granted.unwrap_or(id), caller, view)? };

    // A package that was just created has no versions.
    let package = view.package(id).filter(|_| created.is_none());
    let mut equal = package
        .map_or_else(Vec::new, |package| package.equal_versions(id.format(), &upload.version));
    let name = equal.first().map_or(&*upload.version, |&(name, _)| name);
    let known = equal.first().map(|&(_, version)| version);
    if let Some(package) = package {
        let allowed = if adds_folder {
            caller.must_be_a_job(id, &package.ownership)
        } else {
            may_publish(id, package, name, caller)
        };
        if allowed.is_err() && is_repeated(id, package, name, upload, tag, caller) {
            return Ok(Vec::new());
        }
        allowed?;
        must_be_ours(id, view)?;
    }
    let facts = id.format().facts();
    if facts.has_one_file_per_version && name != upload.version {
        return conflict(format!(
            "version {name} of `{}` exists, and for {} it is equal to {}; publish another version",
            id.name(),
            facts.ecosystem,
            upload.version,
        ));
    }
    let renamed = Upload { version: name.to_owned(), ..upload.clone() };
    let upload = with_build(renamed, known, caller);
    let restored = restored(id, &upload.version, known);
    if !restored.is_empty() {
        // It begins again without files.
        equal.clear();
    }
    let files = new_files(id, &upload, &equal)?;
    if let Some(package) = package {
        must_be_unique(id, &upload, &files, package)?;
    }
    let mut events = created.unwrap_or_default();
    if files.is_empty() {
        if let (Some(package), Some(tag)) = (package, tag) {
            let tagged = tag_again(id, package, upload.version, tag)?;
            events.extend(tagged.into_iter().map(Event::from));
        }
        return Ok(events);
    }
    must_fit(id, package, upload.facts.len(), equal.is_empty().into())?;
    for file in &files {
        must_be_new(file.object, caller.now_ms)?;
    }
    events.extend(restored.into_iter().map(Event::from));
    let version = upload.version.clone();
    let upload = Box::new(Upload { files, ..upload });
    events.push(PackageEvent::FilesPublished { upload }.into());
    if let Some(tag) = tag {
        let tagged = tag_set(id, package, tag, Some(version))?;
        events.extend(tagged.into_iter().map(Event::from));
    }
    Ok(events)
}

/// Rejects an upload or a restore with which the package would have too many versions, or too much metadata.
pub(super) fn must_fit(
    id: &PackageId,
    package: Option<&Package>,
    facts_bytes: usize,
    new_versions: usize,
) -> Result<(), Rejection> {
    let versions = package.map_or(0, Package::available_versions) + new_versions;
    if 0 < new_versions && PACKAGE_VERSIONS_MAX < versions {
        return invalid(format!(
            "{} has {PACKAGE_VERSIONS_MAX} versions, which is the maximum; ask an administrator to remove old ones",
            id.in_words()
        ));
    }
    if PACKAGE_FACTS_BYTES_MAX < package.map_or(0, Package::facts_bytes) + facts_bytes {
        return invalid(format!(
            "the versions of {} have {} MiB of metadata together, which is the maximum; ask an administrator to remove old versions",
            id.in_words(),
            PACKAGE_FACTS_BYTES_MAX >> 20,
        ));
    }
    Ok(())
}

pub(super) fn check_limits(format: Format, upload: &Upload) -> Result<(), Rejection> {
    if upload.facts.len() > FACTS_BYTES_MAX {
        return too_large(format!(
            "the description of the package is too large: maximum {} KiB",
            FACTS_BYTES_MAX / 1024
        ));
    }
    if format == Format::File {
        plain::check_version(&upload.version)?;
    } else {
        plain::check_characters(&upload.version)?;
    }
    if !is_line(&upload.description, DESCRIPTION_CHARS_MAX) {
        return invalid(format!(
            "invalid description: expected one line of at most {DESCRIPTION_CHARS_MAX} characters"
        ));
    }
    let is_invalid = |file: &&PackageFile| {
        file.name.is_empty()
            || file.name.contains('\\')
            || (file.name.contains('/') && format != Format::File)
            || !is_line(&file.name, FILE_NAME_CHARS_MAX)
    };
    match upload.files.iter().find(is_invalid) {
        Some(file) => invalid(format!("invalid file name `{}`", shown(&file.name))),
        None => Ok(()),
    }
}

/// Checks whether the caller may publish files of this version of an existing package.
fn may_publish(
    id: &PackageId,
    package: &Package,
    version: &str,
    caller: &Caller<'_>,
) -> Result<(), Rejection> {
    let update = caller.may(Scope::PublishUpdate, id);
    if package.omitted.versions == 0 && package.versions.keys().all(|known| known == version) {
        // Most clients send the files of a version one by one, and a token that may only create packages must be able to complete the first one.
        update.or_else(|_| caller.may(Scope::PublishNew, id))?;
    } else {
        update?;
    }
    caller.must_own(id, &package.ownership)?;
    caller.must_be_a_job(id, &package.ownership)
}

/// Returns whether the caller has published exactly this, and its token may still publish the package.
fn is_repeated(
    id: &PackageId,
    package: &Package,
    version: &str,
    upload: &Upload,
    tag: Option<&str>,
    caller: &Caller<'_>,
) -> bool {
    let Some(known) = package.versions.get(version) else {
        return false;
    };
    let is_own = |file: &PackageFile| {
        known.files.get(&file.name).is_some_and(|it| {
            it.file.checksum == file.checksum && caller.has_made(it.published_by.as_ref())
        })
    };
    let is_set = |tag| package.dist_tags.get(tag).is_some_and(|it| it == version);
    let may = |scope| caller.may(scope, id).is_ok();
    known.mark == Mark::Usable
        && !upload.files.is_empty()
        && upload.files.iter().all(is_own)
        && tag.is_none_or(is_set)
        && (may(Scope::PublishUpdate) || may(Scope::PublishNew))
}

/// Returns those of the files that the version does not have yet. A file never gets other content. `equal` are all versions that are the same to
/// clients, beginning with this one.
fn new_files(
    id: &PackageId,
    upload: &Upload,
    equal: &[(&str, &PackageVersion)],
) -> Result<Vec<PackageFile>, Rejection> {
    let Some((_, version)) = equal.first() else {
        return Ok(upload.files.clone());
    };
    if let Some(refusal) = version.retention_refusal(id, &upload.version) {
        return conflict(refusal);
    }
    if version.mark == Mark::Removed {
        return conflict(format!(
            "version {} of `{}` was removed by an administrator; publish another version",
            upload.version,
            id.name(),
        ));
    }
    let mut new = Vec::new();
    for file in &upload.files {
        match same_file(id.format(), equal, file) {
            Some(known) if known.checksum == file.checksum => {}
            // Its name contains no build.
            Some(_) if upload.build.is_empty() && id.is_snapshot(&upload.version) => {
                new.push(file.clone());
            }
            Some(known) if known.name == file.name => {
                return Err(Rejection::other_content(&file.name, "; publish another version"));
            }
            Some(known) => {
                return conflict(format!(
                    "builds of version {} could get {} instead of {}, which has different content; publish another version",
                    upload.version, file.name, known.name
                ));
            }
            None => new.push(file.clone()),
        }
    }
    // A repeated publish must not seem to succeed if clients cannot find the version.
    if new.is_empty() && version.mark == Mark::Yanked && id.format().facts().hides_yanked {
        return conflict(format!(
            "version {0} of `{1}` exists, but was yanked; to restore it, run `cratekeeper package unyank {id} {0}`",
            upload.version,
            id.name(),
        ));
    }
    // Old builds of a snapshot make room for new ones, but only when the next build begins.
    let known = version.files.values().filter(|file| file.build == upload.build).count();
    if !new.is_empty() {
        check_file_count(id, &upload.version, known + new.len())?;
    }
    Ok(new)
}

/// Rejects a version, or a build of a snapshot, that would have this many files.
pub(super) fn check_file_count(
    id: &PackageId,
    version: &str,
    files: usize,
) -> Result<(), Rejection> {
    let files_max =
        if id.format() == Format::File { PLAIN_VERSION_FILES_MAX } else { VERSION_FILES_MAX };
    if files_max < files {
        return invalid(format!("version {version} has too many files: maximum {files_max}"));
    }
    Ok(())
}

/// Returns what the tag of a repeated publish changes.
fn tag_again(
    id: &PackageId,
    package: &Package,
    version: String,
    tag: &str,
) -> Decision<PackageEvent> {
    // A branch can move back.
    if id.format() == Format::Go {
        return tag_set(id, Some(package), tag, Some(version));
    }
    must_have_tag(id, package, &version, tag)?;
    Ok(Vec::new())
}

/// Rejects a repeated publish with a tag that does not name the version, because it would seem to set the tag. It never does: since the first publish,
/// someone may have moved the tag on purpose.
fn must_have_tag(
    id: &PackageId,
    package: &Package,
    version: &str,
    tag: &str,
) -> Result<(), Rejection> {
    let named = package.dist_tags.get(tag);
    let is_newer = |named: &String| match (Version::parse(named), Version::parse(version)) {
        (Ok(named), Ok(version)) => version.rank() < named.rank(),
        _ => false,
    };
    // Clients send this tag without being asked for it, and jobs of old releases can run again.
    let is_implied = tag == LATEST && named.is_none_or(is_newer);
    if is_implied || named.is_some_and(|named| named == version) {
        return Ok(());
    }
    let name = id.name();
    conflict(format!(
        "version {version} of `{name}` exists, and publishing it again does not change its tags; run `npm dist-tag add {name}@{version} {tag}`"
    ))
}

/// Returns the file of these versions that is the same to clients, whatever its name is.
pub(super) fn same_file<'a>(
    format: Format,
    versions: &[(&str, &'a PackageVersion)],
    file: &PackageFile,
) -> Option<&'a PackageFile> {
    let mut by_name = versions.iter();
    if let Some(known) = by_name.find_map(|(_, version)| version.files.get(&file.name)) {
        return Some(&known.file);
    }
    let part = distinct_part(format, &file.name)?;
    let known = versions.iter().flat_map(|(_, version)| version.files.values());
    let equal = known.filter(|it| distinct_part(format, &it.file.name).as_ref() == Some(&part));
    // Older releases accepted several. Each of them can be published again.
    let closest = equal.min_by_key(|known| known.file.checksum != file.checksum);
    closest.map(|known| &known.file)
}

/// Rejects files whose name belongs to another version, because clients find a file only by its name. Older releases accepted `1.0` and `1.0.0` of a
/// Python package as two versions, whose files can have the same name.
pub(super) fn must_be_unique(
    id: &PackageId,
    upload: &Upload,
    files: &[PackageFile],
    package: &Package,
) -> Result<(), Rejection> {
    if !id.format().facts().has_unique_file_names {
        return Ok(());
    }
    let others = package.versions.iter();
    for (version, known) in others.filter(|(version, _)| **version != upload.version) {
        if let Some(file) = files.iter().find(|it| known.files.contains_key(&it.name)) {
            let ending = format!(", as a file of version {version}; publish another version");
            return Err(Rejection::other_content(&file.name, &ending));
        }
    }
    Ok(())
}

/// Returns a package that is visible to the caller.
fn known<'a>(
    id: &PackageId,
    caller: &Caller<'_>,
    view: &'a View,
) -> Result<&'a Package, Rejection> {
    existing(id, caller, view)?;
    match view.package(id) {
        Some(package) => Ok(package),
        None => missing(format!("there is no `{id}` in this registry")),
    }
}

fn mark(
    id: &PackageId,
    marks: &[VersionMark],
    seen: Option<u64>,
    caller: &Caller<'_>,
    view: &View,
) -> Decision<PackageEvent> {
    let removes = marks.iter().any(|it| it.mark == Mark::Removed);
    caller.may(if removes { Scope::Admin } else { Scope::Yank }, id)?;
    let package = known(id, caller, view)?;
    caller.must_own(id, &package.ownership)?;
    if marks.len() > MARKS_PER_REQUEST_MAX {
        return invalid(format!(
            "too many versions in one request: {}, maximum {MARKS_PER_REQUEST_MAX}",
            marks.len()
        ));
    }
    if seen.is_some_and(|seen| seen != package.position) {
        return Err(Rejection::outdated(format!(
            "{} has changed since you have read it; run the command again",
            id.in_words()
        )));
    }
    let mut events = Vec::new();
    for new in marks {
        if new.message.chars().count() > REASON_CHARS_MAX {
            return invalid(format!(
                "the message is too long: maximum {REASON_CHARS_MAX} characters"
            ));
        }
        let versions = existing_versions(id, package, &new.version)?;
        if new.mark != Mark::Removed && versions.iter().all(|(_, known)| known.is_gone()) {
            return missing(removed(id, &new.version, versions[0].1));
        }
        for (version, known) in versions.into_iter().filter(|(_, known)| !known.is_gone()) {
            // A retired version gets the mark when it is restored.
            let current = match &known.retirement {
                Some(retirement) => (retirement.mark, &retirement.message),
                None => (known.mark, &known.message),
            };
            if current != (new.mark, &new.message) {
                events.push(PackageEvent::VersionMarked {
                    version: version.to_owned(),
                    mark: new.mark,
                    message: new.message.clone(),
                });
            }
        }
    }
    Ok(events)
}

/// Returns all versions that clients mean by this text. There is at least one.
fn existing_versions<'a>(
    id: &PackageId,
    package: &'a Package,
    version: &str,
) -> Result<Vec<(&'a str, &'a PackageVersion)>, Rejection> {
    let known = package.equal_versions(id.format(), version);
    if known.is_empty() {
        return missing(format!(
            "{} has no version {}; check which versions exist",
            id.in_words(),
            shown(version)
        ));
    }
    Ok(known)
}

pub(super) fn removed(id: &PackageId, version: &str, known: &PackageVersion) -> String {
    let (name, by_rule) = (id.name(), known.retention_refusal(id, version));
    by_rule
        .unwrap_or_else(|| format!("version {version} of `{name}` was removed by an administrator"))
}

fn set_tag(
    id: &PackageId,
    tag: &str,
    version: Option<&str>,
    caller: &Caller<'_>,
    view: &View,
) -> Decision<PackageEvent> {
    caller.may(Scope::PublishUpdate, id)?;
    let package = known(id, caller, view)?;
    caller.must_own(id, &package.ownership)?;
    // A tag decides what people install.
    caller.must_be_a_job(id, &package.ownership)?;
    if let Some(version) = version
        && let Some((_, known)) = existing_versions(id, package, version)?
            .into_iter()
            .find(|(_, known)| known.mark != Mark::Usable)
    {
        let (name, by_rule) = (id.name(), known.retention_refusal(id, version));
        return conflict(by_rule.unwrap_or_else(|| {
            format!("version {version} of `{name}` was yanked, so it cannot get a tag")
        }));
    }
    let version = version.map(str::to_owned);
    tag_set(id, Some(package), tag, version)
}

/// Returns the events that change a tag, if it has another value.
fn tag_set(
    id: &PackageId,
    package: Option<&Package>,
    tag: &str,
    version: Option<String>,
) -> Decision<PackageEvent> {
    let tags = package.map(|package| &package.dist_tags);
    let known = tags.and_then(|tags| tags.get(tag));
    if known == version.as_ref() {
        return Ok(Vec::new());
    }
    if version.is_some() && (tag.is_empty() || !is_line(tag, TAG_CHARS_MAX)) {
        return invalid(format!(
            "invalid tag `{}`: expected at most {TAG_CHARS_MAX} characters",
            shown(tag)
        ));
    }
    let mut events = Vec::new();
    if known.is_none() && tags.is_some_and(|tags| DIST_TAGS_MAX <= tags.len()) {
        // No client removes the tags of a Go module, which are branches.
        let oldest = package.filter(|_| id.format() == Format::Go);
        let Some(oldest) = oldest.and_then(oldest_tag) else {
            return invalid(format!(
                "the package has {DIST_TAGS_MAX} tags, which is the maximum; remove some first"
            ));
        };
        events.push(PackageEvent::DistTagSet { tag: oldest.to_owned(), version: None });
    }
    let tag = tag.to_owned();
    events.push(PackageEvent::DistTagSet { tag, version });
    Ok(events)
}

/// Returns the tag whose version was published first.
fn oldest_tag(package: &Package) -> Option<&str> {
    let published = |version: &String| package.versions.get(version).map(PackageVersion::order);
    let oldest = package.dist_tags.iter().min_by_key(|(_, version)| published(version));
    oldest.map(|(tag, _)| tag.as_str())
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use crate::limits::{
        DIST_TAGS_MAX, PACKAGE_VERSIONS_MAX, SNAPSHOT_BUILDS_MAX, VERSION_FILES_MAX,
    };
    use crate::test_registry::{Registry, team};
    use crate::{
        AccessCommand, AccountEvent, Checksum, Mark, OwnershipCommand, Package, PackageChange,
        PackageCommand, PackageFile, PackageId, Pattern, Role, Scope, StreamState, Upload,
        VersionMark,
    };

    const KIT: &str = "pypi:acme-kit";
    const UI: &str = "npm:@acme/ui";

    /// Everyone has a token for all packages, in addition to one for all crates.
    fn registry() -> Registry {
        let mut registry = Registry::with_three_accounts();
        registry.open_namespaces(&[
            "pypi:acme*",
            "npm:@acme",
            "maven:com.acme",
            "gem:acme*",
            "go:example.com",
        ]);
        for login in ["alice", "bob"] {
            let scopes = Scope::ALL.into_iter();
            let scopes = scopes.filter(|scope| Role::Publisher.allows(*scope));
            token(&mut registry, login, "all", scopes.collect());
        }
        registry
    }

    fn token(registry: &mut Registry, login: &str, name: &str, allowed: Vec<Scope>) {
        let patterns = ["pypi:*", "npm:*", "maven:*", "gem:*", "go:*"];
        registry.token(login, &format!("{login}'s {name}"), |token| {
            if let AccountEvent::TokenIssued { scopes, crates, .. } = token {
                *scopes = allowed;
                *crates = patterns.map(|it| Pattern::parse(it).unwrap()).into();
            }
        });
    }

    fn ask(registry: &mut Registry, login: &str, command: PackageCommand) -> String {
        registry.ask_with(login, &format!("{login}'s all"), command)
    }

    fn id(text: &str) -> PackageId {
        PackageId::parse(text).unwrap()
    }

    fn upload(version: &str, files: &[(&str, &str)]) -> Upload {
        let files = files.iter().map(|(name, content)| PackageFile {
            name: (*name).to_owned(),
            checksum: Checksum::of(content.as_bytes()),
            bytes: content.len() as u64,
            hashes: None,
            object: None,
        });
        Upload {
            version: version.to_owned(),
            files: files.collect(),
            description: String::new(),
            facts: b"{}".to_vec(),
            build: String::new(),
            imported: [].into(),
        }
    }

    fn publish(package: &str, version: &str, files: &[(&str, &str)]) -> PackageCommand {
        let upload = Box::new(upload(version, files));
        PackageChange::Publish { upload, tag: None }.of(id(package))
    }

    fn publish_as(tag: &str, version: &str) -> PackageCommand {
        let upload = Box::new(upload(version, &[(&format!("ui-{version}.tgz"), version)]));
        let tag = Some(tag.to_owned());
        PackageChange::Publish { upload, tag }.of(id(UI))
    }

    fn mark(package: &str, version: &str, mark: Mark, message: &str) -> PackageCommand {
        let marks =
            vec![VersionMark { version: version.to_owned(), mark, message: message.to_owned() }];
        PackageChange::Mark { marks, seen: None }.of(id(package))
    }

    fn set_tag(tag: &str, version: Option<&str>) -> PackageCommand {
        let version = version.map(str::to_owned);
        let tag = tag.to_owned();
        PackageChange::SetTag { tag, version }.of(id(UI))
    }

    fn state<'a>(registry: &'a Registry, package: &str) -> &'a Package {
        registry.view.package(&id(package)).unwrap()
    }

    #[test]
    fn the_first_file_creates_the_package_and_the_version() {
        let mut registry = registry();
        let first = publish(KIT, "1.0.0", &[("kit-1.0.0.tar.gz", "a")]);
        assert_snapshot!(ask(&mut registry, "alice", first), @r#"
        package:pypi:acme-kit PackageCreated
        package:pypi:acme-kit OwnerAdded { owner: Account(Login("alice")) }
        package:pypi:acme-kit FilesPublished 1.0.0 [kit-1.0.0.tar.gz]
        "#);
        let both = [("kit-1.0.0.tar.gz", "a"), ("kit-1.0.0.whl", "b")];
        assert_snapshot!(ask(&mut registry, "alice", publish(KIT, "1.0.0", &both)), @"package:pypi:acme-kit FilesPublished 1.0.0 [kit-1.0.0.whl]");
        assert_snapshot!(ask(&mut registry, "alice", publish(KIT, "1.0.0", &both)), @"nothing to do");
        assert_snapshot!(ask(&mut registry, "bob", publish(KIT, "1.0.0", &both)), @"Forbidden: the Python package `acme-kit` is owned by alice; ask them or an administrator to run `cratekeeper owner add pypi:acme-kit bob`");
        let package = state(&registry, KIT);
        assert_eq!((package.position, package.newest()), (4, Some("1.0.0")));
        assert_eq!(package.file("kit-1.0.0.whl").unwrap().0, "1.0.0");
    }

    #[test]
    fn a_file_never_gets_other_content() {
        let mut registry = registry();
        let kit = |content| publish(KIT, "1.0.0", &[("kit-1.0.0.tar.gz", content)]);
        ask(&mut registry, "alice", kit("a"));
        assert_snapshot!(ask(&mut registry, "alice", kit("b")), @"Conflict: kit-1.0.0.tar.gz exists with different content; publish another version");
        ask(&mut registry, "alice", mark(KIT, "1.0.0", Mark::Yanked, ""));
        assert!(ask(&mut registry, "alice", kit("b")).starts_with("Conflict"));
        let removed = mark(KIT, "1.0.0", Mark::Removed, "a secret");
        assert_snapshot!(ask(&mut registry, "alice", removed.clone()), @"Forbidden: the account `alice` has the role publisher, which does not allow `admin`; ask an administrator");
        assert_snapshot!(registry.ask("root", removed.clone()), @r#"package:pypi:acme-kit VersionMarked { version: "1.0.0", mark: Removed, message: "a secret" }"#);
        assert_snapshot!(registry.ask("root", removed), @"nothing to do");
        assert_snapshot!(ask(&mut registry, "alice", kit("a")), @"Conflict: version 1.0.0 of `acme-kit` was removed by an administrator; publish another version");
        assert_snapshot!(ask(&mut registry, "alice", mark(KIT, "1.0.0", Mark::Usable, "")), @"Missing: version 1.0.0 of `acme-kit` was removed by an administrator");
        assert_eq!(state(&registry, KIT).file("kit-1.0.0.tar.gz"), None);
    }

    #[test]
    fn a_file_belongs_to_one_version() {
        let mut registry = registry();
        let kit = |version, content| publish(KIT, version, &[("kit.tar.gz", content)]);
        ask(&mut registry, "alice", kit("1.0", "a"));
        assert_snapshot!(ask(&mut registry, "alice", kit("1.1", "b")), @"Conflict: kit.tar.gz exists with different content, as a file of version 1.0; publish another version");
        registry.ask("root", mark(KIT, "1.0", Mark::Removed, "a secret"));
        assert!(ask(&mut registry, "alice", kit("1.1", "b")).starts_with("Conflict"));
        // Version 1 with the classifier `1`, and version 1-1.
        let kit = |version| publish("maven:com.acme:kit", version, &[("kit-1-1.jar", version)]);
        assert!(ask(&mut registry, "alice", kit("1")).contains("FilesPublished"));
        assert!(ask(&mut registry, "alice", kit("1-1")).contains("FilesPublished"));
    }

    #[test]
    fn equal_python_versions_are_one_version() {
        let mut registry = registry();
        let kit = |version, file| publish(KIT, version, &[(file, "a")]);
        ask(&mut registry, "alice", kit("1.0rc1", "kit-1.0rc1.tar.gz"));
        assert_snapshot!(ask(&mut registry, "alice", kit("1.0.0rc1", "kit-1.0.0rc1.whl")), @"package:pypi:acme-kit FilesPublished 1.0rc1 [kit-1.0.0rc1.whl]");
        assert_snapshot!(ask(&mut registry, "alice", mark(KIT, "v1.0.0-rc.1", Mark::Yanked, "")), @r#"package:pypi:acme-kit VersionMarked { version: "1.0rc1", mark: Yanked, message: "" }"#);
        assert_snapshot!(ask(&mut registry, "alice", mark(KIT, "1.0", Mark::Yanked, "")), @"Missing: the Python package `acme-kit` has no version 1.0; check which versions exist");
        registry.ask("root", mark(KIT, "0!1rc1", Mark::Removed, ""));
        assert_snapshot!(ask(&mut registry, "alice", kit("1rc1", "kit-1rc1.tar.gz")), @"Conflict: version 1.0rc1 of `acme-kit` was removed by an administrator; publish another version");
    }

    #[test]
    fn a_file_keeps_its_content_under_every_name() {
        let mut registry = registry();
        let kit = |version, file, content| publish(KIT, version, &[(file, content)]);
        let wheel = "acme_kit-1.0-py3-none-any.whl";
        ask(&mut registry, "alice", kit("1.0", wheel, "a"));
        ask(&mut registry, "alice", kit("1.0", "acme-kit-1.0.tar.gz", "b"));
        assert_snapshot!(ask(&mut registry, "alice", kit("1.0", "Acme.Kit-1.0-py3-none-any.whl", "c")), @"Conflict: builds of version 1.0 could get Acme.Kit-1.0-py3-none-any.whl instead of acme_kit-1.0-py3-none-any.whl, which has different content; publish another version");
        for (version, file) in [
            ("1.0.0", "acme_kit-1.0.0-py3-none-any.whl"),
            ("1.0", "acme_kit-1.0-py2.py3-none-any.whl"),
            ("1.0", "acme_kit-1.0.tar.gz"),
            ("1.0", "acme_kit-1.0.zip"),
        ] {
            let answer = ask(&mut registry, "alice", kit(version, file, "c"));
            assert!(answer.starts_with("Conflict: builds"), "{file}: {answer}");
        }
        // The same content is the same file.
        assert_eq!(
            ask(&mut registry, "alice", kit("1.0.0", "acme_kit-1.0.0.tar.gz", "b")),
            "nothing to do"
        );
        // Other files: a later build, and one for another system.
        for file in ["acme_kit-1.0-1-py3-none-any.whl", "acme_kit-1.0-cp312-cp312-win32.whl"] {
            assert!(ask(&mut registry, "alice", kit("1.0", file, "c")).contains("FilesPublished"));
        }
    }

    #[test]
    fn equal_files_that_an_older_release_accepted_can_be_published_again() {
        let mut registry = registry();
        let kit = |file, content| publish(KIT, "1.0", &[(file, content)]);
        ask(&mut registry, "alice", kit("acme-kit-1.0.tar.gz", "a"));
        let mut both = state(&registry, KIT).clone();
        let files = &mut both.versions.get_mut("1.0").unwrap().files;
        let mut second = files["acme-kit-1.0.tar.gz"].clone();
        second.file.name = "acme_kit-1.0.tar.gz".to_owned();
        second.file.checksum = Checksum::of(b"b");
        files.insert(second.file.name.clone(), second);
        let both = StreamState::Package(Some(both.into()));
        registry.view.streams.insert(id(KIT).stream(), both.into());
        for (file, content) in [
            ("acme-kit-1.0.tar.gz", "a"),
            ("acme_kit-1.0.tar.gz", "b"),
            ("acme.kit-1.0.tar.gz", "b"),
        ] {
            assert_eq!(ask(&mut registry, "alice", kit(file, content)), "nothing to do");
        }
        assert!(
            ask(&mut registry, "alice", kit("acme_kit-1.0.tar.gz", "a")).starts_with("Conflict")
        );
    }

    #[test]
    fn a_yank_covers_equal_versions_that_an_older_release_accepted() {
        let mut registry = registry();
        ask(&mut registry, "alice", publish(KIT, "1.0", &[("a", "a")]));
        let mut both = state(&registry, KIT).clone();
        both.versions.insert("1.0.0".to_owned(), both.versions["1.0"].clone());
        let both = StreamState::Package(Some(both.into()));
        registry.view.streams.insert(id(KIT).stream(), both.into());
        // Each of them still gets its own files.
        let wheel = publish(KIT, "1.0.0", &[("b", "b")]);
        assert_snapshot!(ask(&mut registry, "alice", wheel), @"package:pypi:acme-kit FilesPublished 1.0.0 [b]");
        assert_snapshot!(ask(&mut registry, "alice", mark(KIT, "1.0", Mark::Yanked, "")), @r#"
        package:pypi:acme-kit VersionMarked { version: "1.0", mark: Yanked, message: "" }
        package:pypi:acme-kit VersionMarked { version: "1.0.0", mark: Yanked, message: "" }
        "#);
        assert_eq!(state(&registry, KIT).newest(), None);
    }

    #[test]
    fn equal_versions_of_a_gem_cannot_both_exist() {
        const GEM: &str = "gem:acme_kit";
        let mut registry = registry();
        let gem = |version| publish(GEM, version, &[(version, "a")]);
        ask(&mut registry, "alice", gem("1.0"));
        assert_snapshot!(ask(&mut registry, "alice", gem("1.0.0")), @"Conflict: version 1.0 of `acme_kit` exists, and for RubyGems it is equal to 1.0.0; publish another version");
        assert!(ask(&mut registry, "alice", gem("1.00")).starts_with("Conflict"));
        assert_eq!(ask(&mut registry, "alice", gem("1.0")), "nothing to do");
        assert!(ask(&mut registry, "alice", gem("1.0.0-java")).contains("FilesPublished"));
        assert_snapshot!(ask(&mut registry, "alice", gem("1.0-jruby")), @"Conflict: version 1.0.0-java of `acme_kit` exists, and for RubyGems it is equal to 1.0-jruby; publish another version");
        assert_snapshot!(ask(&mut registry, "alice", mark(GEM, "1", Mark::Yanked, "")), @r#"package:gem:acme_kit VersionMarked { version: "1.0", mark: Yanked, message: "" }"#);
    }

    #[test]
    fn a_repeated_publish_does_not_seem_to_restore_a_version() {
        let mut registry = registry();
        ask(&mut registry, "alice", publish_as("latest", "1.0.0"));
        ask(&mut registry, "alice", mark(UI, "1.0.0", Mark::Yanked, ""));
        assert_snapshot!(ask(&mut registry, "alice", publish_as("latest", "1.0.0")), @"Conflict: version 1.0.0 of `@acme/ui` exists, but was yanked; to restore it, run `cratekeeper package unyank npm:@acme/ui 1.0.0`");
        // pip still finds a yanked version that it is asked for.
        let kit = publish(KIT, "1.0.0", &[("kit-1.0.0.tar.gz", "a")]);
        ask(&mut registry, "alice", kit.clone());
        ask(&mut registry, "alice", mark(KIT, "1.0.0", Mark::Yanked, ""));
        assert_eq!(ask(&mut registry, "alice", kit), "nothing to do");
    }

    #[test]
    fn removed_versions_make_room_for_new_ones() {
        let mut registry = registry();
        ask(&mut registry, "alice", publish(KIT, "1.0", &[("a", "a")]));
        let mut full = state(&registry, KIT).clone();
        let known = full.versions["1.0"].clone();
        let more = (1..PACKAGE_VERSIONS_MAX).map(|it| (format!("0.{it}"), known.clone()));
        full.versions.extend(more);
        let full = StreamState::Package(Some(full.into()));
        registry.view.streams.insert(id(KIT).stream(), full.into());
        let next = publish(KIT, "1.1", &[("b", "b")]);
        assert_snapshot!(ask(&mut registry, "alice", next.clone()), @"Invalid: the Python package `acme-kit` has 20000 versions, which is the maximum; ask an administrator to remove old ones");
        registry.ask("root", mark(KIT, "0.1", Mark::Removed, ""));
        assert!(ask(&mut registry, "alice", next).contains("FilesPublished"));
    }

    #[test]
    fn invalid_uploads_are_rejected() {
        let mut registry = registry();
        for name in ["", "a/b", "..\\a", "a\nb"] {
            let answer = ask(&mut registry, "alice", publish(KIT, "1", &[(name, "a")]));
            assert!(answer.starts_with("Invalid: invalid file name"), "{answer}");
        }
        assert_snapshot!(ask(&mut registry, "alice", publish(KIT, "", &[("a", "a")])), @"Invalid: invalid version ``: expected at most 150 letters, digits and `. _ - + ! ~`");
        let mut large = upload("1", &[("a", "a")]);
        large.facts = vec![b' '; 256 * 1024 + 1];
        let upload = Box::new(large);
        let large = PackageChange::Publish { upload, tag: None }.of(id(KIT));
        assert_snapshot!(ask(&mut registry, "alice", large), @"TooLarge: the description of the package is too large: maximum 256 KiB");
    }

    #[test]
    fn tokens_for_crates_publish_no_packages() {
        let mut registry = registry();
        let kit = publish(KIT, "1.0.0", &[("a", "a")]);
        assert_snapshot!(registry.ask("alice", kit.clone()), @"Forbidden: the token `4d63559a10572d24` of `alice` is not valid for the Python package `acme-kit`; use one for it, such as a token with the pattern `pypi:acme-kit`");
        token(&mut registry, "alice", "new", vec![Scope::PublishNew]);
        let with_new =
            |registry: &mut Registry, command| registry.ask_with("alice", "alice's new", command);
        assert!(with_new(&mut registry, kit).contains("FilesPublished"));
        // The other files of the first version, but no other version.
        let wheel = publish(KIT, "1.0.0", &[("b", "b")]);
        assert!(with_new(&mut registry, wheel).contains("FilesPublished"));
        let next = publish(KIT, "1.0.1", &[("c", "c")]);
        assert_snapshot!(with_new(&mut registry, next), @"Forbidden: the token `148c106bd4d4a975` of `alice` does not have the scope `publish-update`; use one that has it");
    }

    #[test]
    fn scopes_of_npm_belong_to_teams() {
        let mut registry = registry();
        let patterns = vec![Pattern::parse("npm:@acme/*").unwrap()];
        registry.ask("root", AccessCommand::ReleaseNamespace { patterns });
        let team = team("acme");
        let groups = Vec::new();
        registry.ask("root", AccessCommand::SetTeam { team: team.clone(), groups });
        let first = publish_as("latest", "1.0.0");
        assert_snapshot!(ask(&mut registry, "alice", first.clone()), @"Forbidden: only members of the team `acme` can create npm packages whose names begin with `@acme/`; ask one of them to push `@acme/ui` first, or use another name");
        let login = crate::test_registry::login("alice");
        registry.ask("root", AccessCommand::AddMember { team, login });
        assert_snapshot!(ask(&mut registry, "alice", first), @r#"
        package:npm:@acme/ui PackageCreated
        package:npm:@acme/ui OwnerAdded { owner: Team(TeamName("acme")) }
        package:npm:@acme/ui FilesPublished 1.0.0 [ui-1.0.0.tgz]
        package:npm:@acme/ui DistTagSet { tag: "latest", version: Some("1.0.0") }
        "#);
    }

    #[test]
    fn tags_name_usable_versions() {
        let mut registry = registry();
        ask(&mut registry, "alice", publish_as("latest", "1.0.0"));
        ask(&mut registry, "alice", publish_as("latest", "2.0.0"));
        // A repeated publish of an old version changes nothing.
        assert_snapshot!(ask(&mut registry, "alice", publish_as("latest", "1.0.0")), @"nothing to do");
        assert_snapshot!(ask(&mut registry, "alice", set_tag("old", Some("1.0.0"))), @r#"package:npm:@acme/ui DistTagSet { tag: "old", version: Some("1.0.0") }"#);
        assert_snapshot!(ask(&mut registry, "alice", set_tag("old", Some("1.0.0"))), @"nothing to do");
        assert_snapshot!(ask(&mut registry, "alice", set_tag("old", Some("3.0.0"))), @"Missing: the npm package `@acme/ui` has no version 3.0.0; check which versions exist");
        assert_snapshot!(ask(&mut registry, "alice", set_tag("old", None)), @r#"package:npm:@acme/ui DistTagSet { tag: "old", version: None }"#);
        assert_snapshot!(ask(&mut registry, "alice", set_tag("old", None)), @"nothing to do");
        ask(&mut registry, "alice", mark(UI, "1.0.0", Mark::Yanked, ""));
        assert_snapshot!(ask(&mut registry, "alice", set_tag("old", Some("1.0.0"))), @"Conflict: version 1.0.0 of `@acme/ui` was yanked, so it cannot get a tag");
        assert!(ask(&mut registry, "bob", set_tag("old", None)).starts_with("Forbidden"));
        let tags = &state(&registry, UI).dist_tags;
        assert_eq!(tags.get("latest").map(String::as_str), Some("2.0.0"));
        assert_eq!(tags.len(), 1);
    }

    #[test]
    fn a_repeated_publish_does_not_seem_to_set_a_tag() {
        let mut registry = registry();
        ask(&mut registry, "alice", publish_as("next", "1.0.0"));
        // Without a tag of its own, `latest` is the highest version.
        for tag in ["next", "latest"] {
            assert_eq!(ask(&mut registry, "alice", publish_as(tag, "1.0.0")), "nothing to do");
        }
        assert_snapshot!(ask(&mut registry, "alice", publish_as("stable", "1.0.0")), @"Conflict: version 1.0.0 of `@acme/ui` exists, and publishing it again does not change its tags; run `npm dist-tag add @acme/ui@1.0.0 stable`");
        ask(&mut registry, "alice", set_tag("latest", Some("1.0.0")));
        ask(&mut registry, "alice", publish_as("next", "1.1.0"));
        for tag in ["latest", "stable"] {
            let refused = ask(&mut registry, "alice", publish_as(tag, "1.1.0"));
            assert!(refused.starts_with("Conflict"), "{refused}");
        }
        assert!(ask(&mut registry, "alice", publish_as("next", "1.0.0")).starts_with("Conflict"));
    }

    #[test]
    fn a_branch_names_the_commit_that_was_published_last() {
        let mut registry = registry();
        let module = "go:example.com/acme/kit";
        let mut push = |branch: &str, commit: usize| {
            let version = format!("v0.0.{commit}");
            let upload = Box::new(upload(&version, &[(&format!("{version}.zip"), &version)]));
            let tag = Some(branch.to_owned());
            let publish = PackageChange::Publish { upload, tag }.of(id(module));
            ask(&mut registry, "alice", publish)
        };
        push("main", 1);
        push("main", 2);
        assert_snapshot!(push("main", 1), @r#"package:go:example.com/acme/kit DistTagSet { tag: "main", version: Some("v0.0.1") }"#);
        // Old branches make room for new ones.
        for commit in 3..3 + DIST_TAGS_MAX {
            push(&format!("change-{commit}"), commit);
        }
        let branches = &state(&registry, module).dist_tags;
        assert_eq!(branches.len(), DIST_TAGS_MAX);
        assert!(!branches.contains_key("main") && branches.contains_key("change-3"));
    }

    #[test]
    fn outdated_marks_change_nothing() {
        let mut registry = registry();
        ask(&mut registry, "alice", publish_as("latest", "1.0.0"));
        let seen = state(&registry, UI).position;
        let mut yank = mark(UI, "1.0.0", Mark::Yanked, "leaks sockets");
        if let PackageChange::Mark { seen: known, .. } = &mut yank.change {
            *known = Some(seen);
        }
        // Changes of owners count, too.
        let owners = vec![crate::test_registry::login("bob").into()];
        registry.ask("root", OwnershipCommand::AddOwners(owners).of(id(UI)));
        assert_snapshot!(ask(&mut registry, "alice", yank.clone()), @"Outdated: the npm package `@acme/ui` has changed since you have read it; run the command again");
        if let PackageChange::Mark { seen: known, .. } = &mut yank.change {
            *known = Some(seen + 1);
        }
        assert_snapshot!(ask(&mut registry, "bob", yank), @r#"package:npm:@acme/ui VersionMarked { version: "1.0.0", mark: Yanked, message: "leaks sockets" }"#);
        assert_eq!(state(&registry, UI).newest(), None);
    }

    #[test]
    fn hidden_packages_look_missing_until_their_name_is_published() {
        let mut registry = registry();
        ask(&mut registry, "alice", publish_as("latest", "1.0.0"));
        let crates = Pattern::parse("npm:@acme/*").unwrap();
        let readers = Vec::new();
        registry.ask("root", AccessCommand::LimitReading { crates, readers });
        assert_snapshot!(ask(&mut registry, "bob", mark(UI, "1.0.0", Mark::Yanked, "")), @"Missing: there is no npm package `@acme/ui` in this registry; check the spelling");
        assert_snapshot!(ask(&mut registry, "bob", publish_as("latest", "9.0.0")), @"Conflict: the name `@acme/ui` is already taken; choose another one");
    }

    #[test]
    fn a_snapshot_can_have_many_files_in_each_build() {
        let mut registry = registry();
        let files = VERSION_FILES_MAX / SNAPSHOT_BUILDS_MAX + 1;
        for build in 1..=SNAPSHOT_BUILDS_MAX + 1 {
            let names: Vec<String> = (0..files).map(|it| format!("kit-{build}-{it}.jar")).collect();
            let names: Vec<(&str, &str)> = names.iter().map(|it| (&**it, "")).collect();
            let mut upload = upload("1-SNAPSHOT", &names);
            upload.build = build.to_string();
            let upload = Box::new(upload);
            let publish = PackageChange::Publish { upload, tag: None }.of(id("maven:com.acme:kit"));
            let answer = ask(&mut registry, "alice", publish);
            assert!(answer.contains("FilesPublished"), "{answer}");
        }
    }

    #[test]
    fn only_the_newest_builds_of_a_snapshot_are_kept() {
        let mut registry = registry();
        let kit = "maven:com.acme:kit";
        for build in 1..=SNAPSHOT_BUILDS_MAX + 2 {
            for kind in ["pom", "jar"] {
                let name = format!("kit-{build}.{kind}");
                let mut upload = upload("1-SNAPSHOT", &[(&name, &name)]);
                upload.build = build.to_string();
                let upload = Box::new(upload);
                let publish = PackageChange::Publish { upload, tag: None }.of(id(kit));
                assert!(ask(&mut registry, "alice", publish).contains("FilesPublished"));
            }
        }
        let package = state(&registry, kit);
        let files = &package.versions["1-SNAPSHOT"].files;
        assert_eq!(files.len(), 2 * SNAPSHOT_BUILDS_MAX);
        assert!(!files.contains_key("kit-2.jar") && files.contains_key("kit-3.jar"));
    }
}
