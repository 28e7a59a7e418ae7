//! What changes for those who build with a package: its requirements, dependencies and features.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_domain::words::{grouped, some_of};
use cratekeeper_domain::{
    BuildFacts, ChangedFile, Dependency, DependencyKind, Format, Login, NeededPackage,
    PackageNeeds, format_size,
};
use maud::{Html, html};

use super::address::DiffAddress;
use super::fitting;
use crate::addresses::account;
use crate::krate::table;
use crate::moment::ago;
use crate::package::details;
use crate::setup::index_url;
use crate::{Frame, VersionUrl, colors};

/// Maximum size of the rows about dependencies, and of those about features. The whole page should stay below 30 KB.
const ROWS_BYTES_MAX: usize = 4_000;
/// Longer facts are cut, such as the commands of a script.
const FACT_BYTES_MAX: usize = 120;
/// Number of names in a list of what a feature enables.
const ENABLED_MAX: usize = 10;

#[derive(Debug, Default)]
pub struct ComparedVersion {
    pub version: String,
    pub published_at_ms: Option<u64>,
    pub published_by: Option<Login>,
    /// Size of the archive that is compared.
    pub archive_bytes: Option<u64>,
    /// Where its files have pages.
    pub code: Option<VersionUrl>,
    pub facts: BuildFacts,
    /// Empty for a crate.
    pub needs: PackageNeeds,
}

/// Returns the cards about dependencies and features.
pub(super) fn needs(
    [before, after]: &[ComparedVersion; 2],
    format: Format,
    here: &DiffAddress,
    frame: &Frame<'_>,
) -> Html {
    let (old, new) = (&before.facts, &after.facts);
    let (needed, manifest) = match format {
        Format::Crate => {
            let rows = dependencies(&old.dependencies, &new.dependencies, frame);
            (rows, Some("Cargo.toml"))
        }
        _ => {
            let rows = packages(&before.needs.packages, &after.needs.packages);
            (rows, manifest_of(format))
        }
    };
    let section = |title: &str, columns: &[&str], rows: Vec<Html>| {
        let count = rows.len();
        let (rows, others) = fitting(rows, ROWS_BYTES_MAX);
        let more = html! { (grouped(others)) " more" };
        html! {
            section.card {
                h2 { (title) @if count > 0 { " " small { (grouped(count)) " changed" } } }
                @if count == 0 { p.muted { "No dependency has changed." } }
                @if !rows.is_empty() { (table(title, columns, &html! { @for row in &rows { (row) } })) }
                @if others > 0 {
                    p { @if let Some(path) = manifest { a href=(here.file(path)) { (more) " in " (path) } } @else { "And " (more) "." } }
                }
            }
        }
    };
    let features = features(&old.features, &new.features);
    html! {
        (section("Dependencies", &["Package", &before.version, &after.version], needed))
        @if !features.is_empty() { (section("Features", &["Feature", "Change"], features)) }
    }
}

/// Returns the file that lists the dependencies, if all archives of the format have it.
fn manifest_of(format: Format) -> Option<&'static str> {
    match format {
        Format::Npm => Some("package.json"),
        Format::Go => Some("go.mod"),
        _ => None,
    }
}

/// Returns the card with time, size, and everything else that differs.
pub(super) fn card(
    [before, after]: &[ComparedVersion; 2],
    files: &[ChangedFile],
    now_ms: u64,
) -> Html {
    let columns = ["Version", &before.version, &after.version];
    html! {
        section.card {
            h2 { "At a glance" }
            (table("Both versions", &columns, &facts(before, after, files, now_ms)))
        }
    }
}

/// A row with the values of both versions.
fn row(name: &Html, before: &Html, after: &Html) -> Html {
    html! {
        tr {
            th scope="row" { (name) }
            td data-column="from" { (before) }
            td data-column="to" { (after) }
        }
    }
}

/// Returns one row for each fact that differs, after those with time and size.
fn facts(
    before: &ComparedVersion,
    after: &ComparedVersion,
    files: &[ChangedFile],
    now_ms: u64,
) -> Html {
    let (old, new) = (&before.facts, &after.facts);
    let published = |version: &ComparedVersion| {
        html! {
            @if let Some(time_ms) = version.published_at_ms { (ago(now_ms, time_ms)) }
            @if let Some(login) = &version.published_by { " by " (account(login.as_str())) }
        }
    };
    let kind = |facts: &BuildFacts| {
        let macros = facts.is_proc_macro.then_some("macros, which run in the compiler");
        macros.unwrap_or("library").to_owned()
    };
    let languages = [before, after].map(|it| it.needs.language.clone());
    let mut texts = vec![
        ("Needs", languages),
        ("Rust version", [old, new].map(|it| it.rust_version.clone())),
        ("License", [old, new].map(|it| it.license.clone())),
        ("Linked library", [old, new].map(|it| it.links.clone())),
        ("Kind", [old, new].map(|it| Some(kind(it)))),
    ];
    texts.retain(|(_, [before, after])| before != after);
    let builds = [old, new].map(|it| it.build_script.as_deref());
    let installs = [old, new].map(|it| it.install_scripts.as_deref());
    html! {
        (row(&html! { "Published" }, &published(before), &published(after)))
        @if let Some((old, new)) = before.archive_bytes.zip(after.archive_bytes) {
            (row(&html! { "Size" }, &html! { (format_size(old)) }, &html! { (format_size(new)) }))
        }
        @for (name, [before, after]) in &texts {
            (row(&html! { (name) }, &text_or_none(before.as_deref()), &text_or_none(after.as_deref())))
        }
        (script_row("Build script", builds, files, false))
        // Unlike build scripts, these are rare, and the file that they name can load any other.
        (script_row("Install script", installs, files, installs[1].is_some()))
    }
}

/// Returns a row if code that runs on the user's computer during a build has changed: the script itself, or a file that it names.
fn script_row(
    name: &str,
    [old, new]: [Option<&str>; 2],
    files: &[ChangedFile],
    is_always_shown: bool,
) -> Html {
    let words = new.unwrap_or_default().split(|it| " ,;&|()'\"\\".contains(it));
    let paths: BTreeSet<&str> = words.map(|word| word.trim_start_matches("./")).collect();
    let is_named =
        |path: &str| paths.contains(path) || paths.contains(path.trim_end_matches(".js"));
    let is_edited = files.iter().any(|file| is_named(&file.path));
    let is_new = new.is_some() && (is_edited || old != new);
    let title = html! { (name) @if is_new { " " span.badge.bad { "new code" } } };
    html! { @if is_always_shown || is_new || old != new { (row(&title, &text_or_none(old), &text_or_none(new))) } }
}

fn text_or_none(text: Option<&str>) -> Html {
    let text = text.unwrap_or("none");
    let start = &text[..text.floor_char_boundary(FACT_BYTES_MAX)];
    html! { (colors::plain(start)) @if start.len() < text.len() { "…" } }
}

fn mark(is_new: bool, is_removed: bool) -> Html {
    html! {
        @if is_new { " " span.badge.good { "new" } }
        @if is_removed { " " span.badge.bad { "removed" } }
    }
}

/// Returns one row for each crate that is needed differently. A crate can be needed more than once, for example on two platforms.
fn dependencies(before: &[Dependency], after: &[Dependency], frame: &Frame<'_>) -> Vec<Html> {
    let own_index = index_url(frame);
    let [before, after] = [before, after].map(|all| {
        let mut by_name = BTreeMap::<&str, Vec<&Dependency>>::new();
        for one in all.iter().filter(|it| it.kind != DependencyKind::Dev) {
            by_name.entry(&one.name).or_default().push(one);
        }
        by_name
    });
    let names: BTreeSet<&str> = before.keys().chain(after.keys()).copied().collect();
    let rows = names.into_iter().filter_map(|name| {
        let [old, new] = [&before, &after].map(|all| all.get(name).map_or(&[][..], Vec::as_slice));
        let registries = |all: &[&Dependency]| -> BTreeSet<Option<String>> {
            all.iter().map(|one| one.registry.clone()).collect()
        };
        let has_moved = registries(old) != registries(new);
        let is_in_both = !old.is_empty() && !new.is_empty();
        let registry = |one: &Dependency| match one.registry.as_deref() {
            _ if !has_moved => None,
            Some(index) if index == own_index => Some("this registry".to_owned()),
            Some(index) => Some(index.to_owned()),
            // Most new dependencies are from there.
            None => is_in_both.then(|| "crates.io".to_owned()),
        };
        let in_words = |all: &[&Dependency]| -> BTreeSet<String> {
            all.iter().map(|one| in_words(one, registry(one))).collect()
        };
        needed_row(name, &[in_words(old), in_words(new)])
    });
    rows.collect()
}

/// The same for the other formats.
fn packages(before: &[NeededPackage], after: &[NeededPackage]) -> Vec<Html> {
    let mut by_name = BTreeMap::<&str, [BTreeSet<String>; 2]>::new();
    for (side, all) in [before, after].into_iter().enumerate() {
        for one in all {
            let versions = Some(one.versions.as_str()).filter(|it| !it.is_empty());
            let versions = versions.unwrap_or("no version named");
            let words = match one.condition.as_str() {
                "" => versions.to_owned(),
                condition => format!("{versions}, {condition}"),
            };
            by_name.entry(&one.name).or_default()[side].insert(words);
        }
    }
    let rows = by_name.iter().filter_map(|(name, it)| needed_row(name, it));
    rows.collect()
}

/// Returns a row if the two versions need a package differently.
fn needed_row(name: &str, [old, new]: &[BTreeSet<String>; 2]) -> Option<Html> {
    let text = |all: &BTreeSet<String>| {
        let all: Vec<&str> = all.iter().map(String::as_str).collect();
        colors::plain(&all.join("; "))
    };
    let title = html! { (colors::plain(name)) (mark(old.is_empty(), new.is_empty())) };
    (old != new).then(|| row(&title, &text(old), &text(new)))
}

/// Describes a dependency, such as `^1.4, optional, with derive`. `registry` is named at the end.
fn in_words(dependency: &Dependency, registry: Option<String>) -> String {
    let mut words = vec![dependency.req.clone()];
    if let Some(package) = &dependency.package {
        words.push(format!("the crate {package}"));
    }
    if dependency.kind == DependencyKind::Build {
        words.push("for the build script".to_owned());
    }
    words.extend(details(dependency));
    if let Some(registry) = registry {
        words.push(format!("from {registry}"));
    }
    words.join(", ")
}

fn features(
    before: &BTreeMap<String, Vec<String>>,
    after: &BTreeMap<String, Vec<String>>,
) -> Vec<Html> {
    let names: BTreeSet<&String> = before.keys().chain(after.keys()).collect();
    let none = Vec::new();
    let rows = names.into_iter().filter_map(|name| {
        let (old, new) = (before.get(name), after.get(name));
        let [more, fewer] = [(old, new), (new, old)].map(|(without, with)| {
            let without = without.unwrap_or(&none);
            let with = with.unwrap_or(&none).iter();
            let names: Vec<&str> = with
                .filter(|it| !without.contains(it))
                .map(String::as_str)
                .collect();
            names
        });
        let is_same = old.is_some() == new.is_some() && more.is_empty() && fewer.is_empty();
        (!is_same).then(|| html! {
            tr {
                th scope="row" { (name) (mark(old.is_none(), new.is_none())) }
                td {
                    @if !more.is_empty() { @if old.is_some() { "also " } "enables " (some_of(&more, ENABLED_MAX)) }
                    @if !more.is_empty() && !fewer.is_empty() { "; " }
                    @if !fewer.is_empty() { @if new.is_some() { "no longer enables " } @else { "enabled " } (some_of(&fewer, ENABLED_MAX)) }
                }
            }
        })
    });
    rows.collect()
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::{FileChange, FileDiff};

    use super::*;
    use crate::krate::samples;

    impl ComparedVersion {
        pub(crate) fn example(facts: BuildFacts) -> ComparedVersion {
            ComparedVersion {
                version: "1.0.0".to_owned(),
                published_at_ms: Some(Frame::EXAMPLE.now_ms),
                published_by: None,
                archive_bytes: Some(1_000),
                code: None,
                facts,
                needs: PackageNeeds::default(),
            }
        }
    }

    fn needed(name: &str, req: &str) -> Dependency {
        Dependency { req: req.to_owned(), ..samples::dependency(name, DependencyKind::Normal) }
    }

    #[test]
    fn dependencies_show_every_difference_that_matters_to_users() {
        let development = |name| samples::dependency(name, DependencyKind::Dev);
        let before = [
            needed("same", "1"),
            needed("md5", "0.7"),
            needed("tokio", "1.20"),
            needed("cc", "1"),
            Dependency {
                registry: Some("sparse+https://crates.example.com/index/".to_owned()),
                ..needed("iron", "1")
            },
            development("insta"),
            development("serde"),
        ];
        let after = [
            needed("same", "1"),
            Dependency { features: vec!["rt".to_owned()], ..needed("tokio", "1.38") },
            Dependency {
                kind: DependencyKind::Build,
                target: Some("cfg(unix)".to_owned()),
                ..needed("cc", "1")
            },
            needed("iron", "1"),
            Dependency {
                registry: Some("https://other.example.com".to_owned()),
                ..needed("serde", "1")
            },
        ];
        let rows = dependencies(&before, &after, &Frame::EXAMPLE).into_iter();
        let rows: String = rows.map(|row| row.into_string()).collect();
        let cells = |name: &str, before: &str, after: &str| {
            format!(
                r#"<tr><th scope="row">{name}</th><td data-column="from">{before}</td><td data-column="to">{after}</td></tr>"#
            )
        };
        let expected = [
            cells("cc", "1", "1, for the build script, only for cfg(unix)"),
            cells("iron", "1, from this registry", "1, from crates.io"),
            cells(r#"md5 <span class="badge bad">removed</span>"#, "0.7", ""),
            cells(
                r#"serde <span class="badge good">new</span>"#,
                "",
                "1, from https://other.example.com",
            ),
            cells("tokio", "1.20", "1.38, with rt"),
        ];
        assert_eq!(rows, expected.concat());
        assert_eq!(dependencies(&after, &after, &Frame::EXAMPLE).len(), 0);
    }

    #[test]
    fn features_show_what_they_enable_now() {
        let features_of = |all: &[(&str, &[&str])]| -> BTreeMap<String, Vec<String>> {
            let all = all.iter().map(|(name, enables)| {
                let enables = enables.iter().map(|it| (*it).to_owned());
                ((*name).to_owned(), enables.collect())
            });
            all.collect()
        };
        let before = features_of(&[("default", &["std"]), ("old", &["a"]), ("std", &[])]);
        let after = features_of(&[("default", &["fire"]), ("fire", &[]), ("std", &[])]);
        let rows = features(&before, &after).into_iter();
        let rows: String = rows.map(|row| row.into_string()).collect();
        let expected = [
            r#"<tr><th scope="row">default</th><td>also enables fire; no longer enables std</td></tr>"#,
            r#"<tr><th scope="row">fire <span class="badge good">new</span></th><td></td></tr>"#,
            r#"<tr><th scope="row">old <span class="badge bad">removed</span></th><td>enabled a</td></tr>"#,
        ];
        assert_eq!(rows, expected.concat());
    }

    #[test]
    fn install_scripts_are_shown_even_if_they_are_the_same() {
        let shown = |changed: &str| {
            let version = ComparedVersion::example(BuildFacts {
                install_scripts: Some(r#"postinstall: node -e "require('./setup')""#.to_owned()),
                ..BuildFacts::default()
            });
            let file = ChangedFile {
                path: changed.to_owned(),
                change: FileChange::Edited,
                diff: FileDiff::Binary,
            };
            facts(&version, &version, &[file], Frame::EXAMPLE.now_ms).into_string()
        };
        assert!(shown("setup.js").contains("new code"));
        assert!(shown("other.js").contains("Install script</th>"));
    }

    #[test]
    fn new_code_that_runs_during_builds_is_marked() {
        let compared = |script: Option<&str>, license: &str| {
            ComparedVersion::example(BuildFacts {
                build_script: script.map(str::to_owned),
                license: Some(license.to_owned()),
                ..BuildFacts::default()
            })
        };
        let script = ChangedFile {
            path: "build.rs".to_owned(),
            change: FileChange::Added,
            diff: FileDiff::Binary,
        };
        let shown = |old, new, files: &[ChangedFile]| {
            let (before, after) = (compared(old, "MIT"), compared(new, "Apache-2.0"));
            facts(&before, &after, files, Frame::EXAMPLE.now_ms).into_string()
        };
        let badge = r#"Build script <span class="badge bad">new code</span>"#;
        let files = [script];
        let build = Some("build.rs");
        let text = shown(None, build, &files);
        assert!(text.contains(badge) && text.contains("build.rs"), "{text}");
        assert!(shown(build, build, &files).contains(badge));
        assert!(!shown(build, build, &[]).contains("Build script"));
        assert!(shown(build, None, &[]).contains("Build script</th>"));
        assert!(text.contains("MIT") && text.contains("Apache-2.0"));
        assert!(!text.contains("Rust version") && !text.contains("Kind"));
    }
}
