//! Checks a file for which its upstream names no hash. The first download fixes its content forever, so that must be no error page and no fragment.

use std::io::{self, Read, Seek};

use cratekeeper_domain::decode_lossy;
use flate2::read::GzDecoder;
use rawzip::{RECOMMENDED_BUFFER_SIZE, ZipArchive};

/// Size of the beginning in which a web page has its first tag.
const PAGE_BEGINNING_BYTES: usize = 4096;
/// The pages of proxies and portals often lack the outer tags.
const FIRST_TAGS: [&str; 7] =
    ["<!doctype html", "<html", "<head>", "<body", "<meta ", "<script", "<title>"];
/// An archive that is intact up to this size passes.
const UNPACKED_BYTES_MAX: u64 = 1 << 30;

/// `announced` is the size that the upstream has named before the download, and `is_html` comes from its `Content-Type`. Blocks for a while.
pub fn seems_complete(
    name: &str,
    mut content: impl Read + Seek,
    bytes: u64,
    announced: Option<u64>,
    is_html: bool,
) -> io::Result<bool> {
    let mut first = Vec::new();
    (&mut content).take(PAGE_BEGINNING_BYTES as u64).read_to_end(&mut first)?;
    content.rewind()?;
    if is_unexpected_page(name, &first, is_html) {
        return Ok(false);
    }

    // Some servers announce 0 bytes for every HEAD request.
    if let Some(expected @ 1..) = announced {
        return Ok(bytes == expected);
    }
    Ok(match name.rsplit('.').next() {
        Some("whl" | "zip" | "jar" | "aar" | "war" | "ear") => {
            let mut buffer = vec![0; RECOMMENDED_BUFFER_SIZE];
            ZipArchive::from_seekable(content, &mut buffer).is_ok()
        }
        Some("gz" | "tgz") => {
            let mut unpacked = GzDecoder::new(content).take(UNPACKED_BYTES_MAX);
            io::copy(&mut unpacked, &mut io::sink()).is_ok()
        }
        Some("deb" | "rpm" | "apk" | "xz") => bytes > 0,
        _ => bytes > 0 || announced == Some(0),
    })
}

/// Returns whether a file begins like a web page or a message, although its name promises something else.
fn is_unexpected_page(name: &str, beginning: &[u8], is_html: bool) -> bool {
    let text = decode_lossy(beginning).to_ascii_lowercase();

    let mut rest = text.trim_start();
    while let Some((_, after)) = match rest {
        _ if rest.starts_with("<!--") => rest.split_once("-->"),
        _ if rest.starts_with("<?xml") => rest.split_once("?>"),
        _ => None,
    } {
        rest = after.trim_start();
    }

    let is_text = !text.contains(|it: char| it.is_control() && !it.is_whitespace());
    let is_misplaced = match name.rsplit_once('.').map_or("", |(_, ending)| ending) {
        "html" | "htm" | "xhtml" => return false,
        "pom" => is_text && !rest.is_empty() && !rest.starts_with('<'),
        // Gradle's have a version in their names. Drupal's are PHP.
        "module" if name.split('-').skip(1).any(|it| it.starts_with(char::is_numeric)) => {
            is_text && !rest.is_empty() && !rest.starts_with('{')
        }
        "xml" | "svg" => false,
        "deb" | "rpm" | "apk" | "gz" | "tgz" | "xz" | "zst" | "bz2" | "zip" | "whl" | "jar"
        | "aar" | "war" | "ear" => {
            // An executable JAR begins with a script.
            is_text && !rest.starts_with("#!") && (is_html || !rest.is_empty())
        }
        // Some servers send every file as `text/html`, so the content must agree.
        _ => is_html && is_text && rest.starts_with('<') && !text.contains("<?"),
    };
    is_misplaced || FIRST_TAGS.iter().any(|tag| rest.starts_with(tag))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_is_recognized_after_comments_and_without_its_outer_tags() {
        for page in [
            "\u{feff}\n<!DOCTYPE HTML>",
            "<?xml version=\"1.0\"?> <!-- <a> --> <html>",
            "<meta http-equiv=\"refresh\">",
        ] {
            assert!(is_unexpected_page("InRelease", page.as_bytes(), false), "{page}");
            assert!(!is_unexpected_page("a/index.htm", page.as_bytes(), false));
        }
        for other in ["", "<?xml?><metadata>", "<!-- <html>", "echo '<html>'"] {
            assert!(!is_unexpected_page("a.xml", other.as_bytes(), false), "{other}");
        }
    }

    #[test]
    fn no_system_package_is_empty() {
        let passes = |name| seems_complete(name, io::empty(), 0, Some(0), false).unwrap();
        assert!(passes("by-hash/SHA256/e3b0") && !passes("a.deb"));
    }

    #[test]
    fn text_cannot_replace_an_archive_or_a_descriptor() {
        for name in ["a.jar", "a.pom", "a-1.0.module", "a.tar.gz"] {
            assert!(is_unexpected_page(name, b"This repository has moved", false), "{name}");
        }
        assert!(!is_unexpected_page("views.module", b"<?php", false));
        assert!(!is_unexpected_page("a.jar", b"#!/bin/sh\nexec java -jar $0", false));
    }
}
