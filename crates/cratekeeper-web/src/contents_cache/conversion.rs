//! Converts what was read from a package into what the cache keeps.

use cratekeeper_domain::ImageContents;
use cratekeeper_formats::contents::readme::{RawReadme, Summary};
use cratekeeper_formats::image::{about, common_label};
use cratekeeper_pages::{News, Readme, RepositoryFiles, VersionUrl};

use super::Contents;

impl Contents {
    /// `url` is where the files of the version have pages. `find_news` gets it with what the readme's links know about the repository.
    pub(super) fn new(
        summary: Summary,
        url: VersionUrl,
        find_news: impl FnOnce(VersionUrl) -> Option<News>,
    ) -> Contents {
        let (readme, linked_url) = match summary.readme {
            Some(readme) => to_html(readme, &url, summary.about.repository.as_deref()),
            None => (Readme::Missing, None),
        };
        Contents {
            readme,
            news: find_news(linked_url.unwrap_or(url)),
            has_library: summary.has_library,
            programs: summary.programs,
            description: summary.description,
            about: summary.about,
            image: None,
        }
    }

    pub(super) fn of_image(image: ImageContents) -> Contents {
        Contents {
            readme: Readme::Missing,
            description: common_label(&image.labels, "description").map(str::to_owned),
            about: about(&image.labels),
            image: Some(image.into()),
            ..Contents::unknown()
        }
    }
}

/// Also returns the base of its relative links.
fn to_html(
    readme: RawReadme,
    url: &VersionUrl,
    repository: Option<&str>,
) -> (Readme, Option<VersionUrl>) {
    let RawReadme { path, content, link_base } = readme;
    let linked_url = link_base
        .map(|base| url.clone().with_repository(RepositoryFiles::new(repository, &path, base)));

    let html = match &content {
        Some(content) => Readme::new(linked_url.as_ref(), &path, content),
        None => Readme::too_large(linked_url.as_ref(), &path),
    };
    (html, linked_url)
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::limits::README_BYTES_MAX;
    use cratekeeper_domain::{CrateName, PackageId, Version};
    use cratekeeper_formats::contents::Collector;
    use cratekeeper_formats::contents::readme::FilePackage;
    use cratekeeper_formats::krate::inspection::Inspection;

    use super::*;

    type Files<'a> = &'a [(&'a str, &'a [u8])];

    fn html(
        mut collector: impl Collector<Found = Summary>,
        url: VersionUrl,
        files: Files<'_>,
    ) -> String {
        for &(path, mut content) in files {
            let flow = collector.file(path, content.len() as u64, &mut content);
            assert!(flow.expect("it is in memory").is_continue());
        }
        match Contents::new(collector.finish(), url, |_| None).readme {
            Readme::Html(html) => html.to_string(),
            other => format!("{other:?}"),
        }
    }

    fn of_crate(manifest: &str, files: Files<'_>) -> String {
        let name = CrateName::parse("anvils").expect("a name");
        let url = VersionUrl::new(&name, &Version::parse("1.2.0").expect("a version"));
        let all = [&[("Cargo.toml", manifest.as_bytes())], files].concat();
        html(Inspection::new(name), url, &all)
    }

    fn of_files(id: &str, files: Files<'_>) -> String {
        let id = PackageId::parse(id).expect("an ID");
        html(FilePackage::new(id.format()), VersionUrl::of_package(&id, "1.0.0"), files)
    }

    #[test]
    fn a_huge_readme_is_only_linked() {
        let huge = vec![b'a'; README_BYTES_MAX + 1];
        let shown = of_crate("[package]", &[("README.md", &huge)]);
        assert!(shown.contains(r#"href="/crates/anvils/1.2.0/code/README.md""#));
        assert!(shown.len() < 1_000);
    }

    #[test]
    fn links_lead_to_the_published_commit() {
        let commit = br#"{"git":{"sha1":"abc123"},"path_in_vcs":"crates/anvils"}"#;
        let files = [
            (".cargo_vcs_info.json", &commit[..]),
            ("README.md", b"[a](../../CONTRIBUTING.md) [b](LICENSE)"),
            ("LICENSE", b""),
        ];
        let shown = of_crate("[package]\nrepository = 'https://github.com/acme/forge'", &files);
        let outside = r#"href="https://github.com/acme/forge/blob/abc123/CONTRIBUTING.md""#;
        assert!(shown.contains(outside), "{shown}");
        assert!(shown.contains(r#"href="/crates/anvils/1.2.0/code/LICENSE""#));
    }

    #[test]
    fn links_lead_to_the_files_of_a_file_package() {
        let files = [
            ("Readme.md", &b"![logo](img/a&b.png) [more](MORE.md)"[..]),
            ("img/a&b.png", b""),
            ("MORE.md", b""),
        ];
        let shown = of_files("npm:@acme/ui", &files);
        for part in [
            r#"src="/packages/npm:@acme/ui?version=1.0.0&amp;file=img/a%26b.png""#,
            r#"href="/packages/npm:@acme/ui?tab=files&amp;version=1.0.0&amp;path=MORE.md""#,
        ] {
            assert!(shown.contains(part), "{part} in {shown}");
        }
    }

    #[test]
    fn other_files_of_the_repository_can_be_opened() {
        let manifest = br#"{"repository":{"url":"github:acme/web","directory":"packages/ui"}}"#;
        let shown = of_files("npm:@acme/ui", &[
            ("package.json", manifest),
            (
                "README.md",
                b"[a](CONTRIBUTING.md) [b](dist/MORE.md) [c](../../README.md) ![d](../../logo.png)",
            ),
            ("logo.png", b""),
            ("dist/MORE.md", b""),
        ]);
        for part in [
            r#"href="https://github.com/acme/web/blob/HEAD/packages/ui/CONTRIBUTING.md""#,
            r#"href="/packages/npm:@acme/ui?tab=files&amp;version=1.0.0&amp;path=dist/MORE.md""#,
            r#"href="https://github.com/acme/web/blob/HEAD/README.md""#,
            r#"src="/packages/npm:@acme/ui?version=1.0.0&amp;"#,
        ] {
            assert!(shown.contains(part), "{part} in {shown}");
        }
    }

    #[test]
    fn relative_links_of_python_packages_become_text() {
        let metadata = b"Name: kit\nDescription-Content-Type: text/markdown\n\n*Kit* [a](b.md)";
        let shown = of_files("pypi:kit", &[("PKG-INFO", metadata)]);
        assert_eq!(shown, "<p><em>Kit</em> <a rel=\"nofollow noopener\">a</a></p>\n");
    }
}
