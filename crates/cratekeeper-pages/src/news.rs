//! What is new in a version, according to the changelog in its package.

mod blocks;
mod headline;
mod outline;
mod release;
mod section;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use blocks::{Block, blocks, definitions};
use cratekeeper_domain::{Changelog, PackageId, decode_unless_binary};
use headline::headline;
use maud::{Html, html};
use outline::{Line, outline};
use section::{Section, sections};

use crate::addresses::changes_page;
use crate::readme::{from_markdown, is_markdown};
use crate::{VersionUrl, colors};

/// Maximum number of blocks and size of the HTML on an overview, where the readme follows.
const ON_OVERVIEW: (usize, usize) = (9, 3_000);
/// The same on a comparison.
const ON_COMPARISON: (usize, usize) = (60, 6_000);

/// The part of a changelog that a page needs.
#[derive(Debug)]
pub struct NewsScope {
    pub version: String,
    /// The version with which it is compared. Everything after that is new.
    pub since: Option<String>,
    /// Where the files of the version have pages.
    pub url: Option<VersionUrl>,
}

#[derive(Debug, Clone)]
pub struct News {
    /// Safe HTML.
    html: Arc<str>,
    headline: Option<String>,
    /// Address of the page with the whole changelog.
    address: Option<String>,
    is_cut: bool,
}

impl News {
    /// Returns what the first of these changelogs says that knows the version.
    pub fn find(changelogs: &[Changelog], scope: &NewsScope) -> Option<News> {
        changelogs.iter().find_map(|Changelog { path, content }| {
            let text = decode_unless_binary(content)?;
            let lines = outline(&text);
            let found = sections(&lines, &scope.version, scope.since.as_deref());
            let limits = scope.since.as_ref().map_or(ON_OVERVIEW, |_| ON_COMPARISON);
            let shown = found.iter().take(limits.0);
            let has_titles = found.len() > 1;
            let all = shown.flat_map(|it| blocks_of(it, is_markdown(path), has_titles));
            // One more shows that something is left out.
            let all: Vec<Block> = all.take(limits.0 + 1).collect();
            News::new(&all, &lines, path, scope.url.as_ref(), limits)
        })
    }

    /// Shows the lines that were added to a changelog without headings for its versions.
    pub(crate) fn of_added_lines(path: &str, text: &str, url: Option<&VersionUrl>) -> Option<News> {
        let lines = outline(text);
        let all = blocks(&lines, is_markdown(path));
        News::new(&all, &lines, path, url, ON_COMPARISON)
    }

    /// Converts as many blocks as fit. Returns `None` if they are only headings.
    fn new(
        all: &[Block],
        changelog: &[Line<'_>],
        path: &str,
        url: Option<&VersionUrl>,
        (blocks_max, bytes_max): (usize, usize),
    ) -> Option<News> {
        let up_to_entry = |blocks: &[Block]| {
            let last = blocks.iter().rposition(|it| !it.is_heading);
            last.map(|last| last + 1)
        };
        let total = up_to_entry(all)?;
        let mut bytes = 0;
        let small = all.iter().take(blocks_max).take_while(|block| {
            bytes += block.markdown.len();
            bytes <= bytes_max
        });
        let mut count = small.count();
        let definitions = definitions(changelog, &all[..count]);
        let headline = headline(all, &definitions);
        let html = loop {
            count = up_to_entry(&all[..count]).unwrap_or(0);
            if count == 0 {
                break html! { p { (colors::plain(headline.as_deref()?)) } }.into_string();
            }
            let markdown: String = all[..count].iter().map(|it| &*it.markdown).collect();
            let html = from_markdown(url, path, &format!("\n{markdown}\n{definitions}"));
            if html.len() <= bytes_max {
                break html;
            }
            count = count * 3 / 4;
        };
        Some(News {
            html: html.into(),
            headline,
            address: url.map(|url| url.code(path)),
            is_cut: count < total,
        })
    }

    /// Returns one plain line of at most 120 characters.
    pub fn headline(&self) -> Option<&str> {
        self.headline.as_deref()
    }

    /// Returns the memory that it needs.
    pub fn bytes(&self) -> usize {
        let texts = [&self.headline, &self.address].into_iter().flatten();
        self.html.len() + texts.map(String::len).sum::<usize>()
    }

    pub(crate) fn text(&self) -> Html {
        html! { div.readme { (Html::from_already_escaped(self.html.to_string())) } }
    }

    /// Links to the whole changelog.
    pub(crate) fn link(&self) -> Html {
        let words = if self.is_cut { "More in the changelog" } else { "Whole changelog" };
        html! { @if let Some(address) = &self.address { a href=(address) { (words) } } }
    }
}

fn blocks_of(section: &Section<'_>, is_markdown: bool, has_title: bool) -> Vec<Block> {
    let title = has_title.then(|| Block {
        markdown: format!("\n## {}\n\n", release::readable(section.title)),
        is_heading: true,
    });
    let summary = section.summary.as_deref().filter(|_| !has_title);
    let summary = summary.map(|it| blocks(&[Line::Text(it), Line::Text("")], is_markdown));
    let first = title.into_iter().chain(summary.into_iter().flatten());
    first.chain(blocks(section.lines, is_markdown)).collect()
}

/// Returns the card "New in 1.2.0" of an overview. Without news, it only leads to the comparison with the `previous` version.
pub(crate) fn card(
    id: &PackageId,
    version: &str,
    previous: Option<&str>,
    news: Option<&News>,
) -> Html {
    html! {
        @if news.is_some() || previous.is_some() {
            section.card.news.slim[news.is_none()] {
                h2 { "New in " (version) }
                @if let Some(news) = news { (news.text()) }
                p.onward {
                    @if let Some(previous) = previous {
                        a href=(changes_page(id, Some(previous), version)) rel="nofollow" { "Compare with " (previous) }
                    }
                    @if let Some(news) = news { " " (news.link()) }
                }
            }
        }
    }
}
