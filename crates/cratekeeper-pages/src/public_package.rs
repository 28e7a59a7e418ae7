//! `/upstream/npm/axios`: a public package. The page begins with whether builds can use a version, and why not.

use cratekeeper_domain::{PublicId, Verdict};
use maud::{Markup, html};

use crate::addresses::encode_value;
use crate::krate::table;
use crate::mirrored::verdict_status;
use crate::moment::{ago, until};
use crate::setup::copyable;
use crate::{Frame, Neighbors};

#[derive(Debug)]
pub struct PublicPackagePage {
    pub id: PublicId,
    /// The version that new builds get if they ask for no other.
    pub latest: Option<String>,
    /// The version that the visitor has asked for, or else the upstream's latest one.
    pub shown: Option<PublicVersionRow>,
    /// What the visitor has asked for, if there is no such version.
    pub unknown: Option<String>,
    /// Highest version first.
    pub rows: Vec<PublicVersionRow>,
    pub neighbors: Neighbors,
    /// True if the visitor may allow versions, and know who uses them.
    pub shows_commands: bool,
}

#[derive(Debug)]
pub struct PublicVersionRow {
    pub version: String,
    pub published_at_ms: Option<u64>,
    pub license: Option<String>,
    pub verdict: Verdict,
    /// True if a build here has downloaded it.
    pub in_use: bool,
    /// IDs of the advisories that affect it.
    pub advisories: Vec<String>,
    /// `None` if it is available, or malware.
    pub allow_command: Option<String>,
    /// What its authors say if they have deprecated it.
    pub deprecation: Option<String>,
}

impl PublicPackagePage {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let (name, upstream) = (self.id.name(), self.id.upstream());
        let columns = ["Version", "Published", "License", "Status", "Used here"];
        let rows = html! { @for row in &self.rows { (self.row(row, frame.now_ms)) } };
        let content = html! {
            div.head {
                h1 {
                    (name)
                    @if let Some(shown) = &self.shown { " " span.version { (shown.version) } }
                }
                p.glance { span { "mirrored from " (upstream) } }
            }
            @if let Some(shown) = &self.shown { (self.answer(shown, frame.now_ms)) }
            @if let Some(unknown) = &self.unknown { p.notice.bad { "There is no version “" (unknown) "” of " (name) "." } }
            form.line action={ "/upstream/" (self.id) } {
                label { "Check another version" input name="version" required; }
                button { "Check" }
            }
            @if self.rows.is_empty() { p { "This package has no versions." } }
            @else { (table("Versions", &columns, &rows)) }
            (self.neighbors.render("Newer versions", "Older versions"))
        };
        frame.document(&format!("{name} from {upstream}"), &content)
    }

    fn answer(&self, shown: &PublicVersionRow, now_ms: u64) -> Markup {
        let version = &shown.version;
        let is_free = shown.verdict == Verdict::Free;
        let other = self.latest.as_ref().filter(|it| !is_free && *it != version);
        html! {
            div.notice.good[is_free].bad[!is_free] {
                p {
                    (verdict_in_words(shown, now_ms))
                    @if let Some(latest) = other { " New builds get " (self.link(latest)) "." }
                }
                @if !shown.advisories.is_empty() { p { "Advisories: " (shown.advisories.join(", ")) } }
                @if let Some(text) = &shown.deprecation { p { "Its authors have deprecated it: " (text) } }
            }
            @if let Some(command) = &shown.allow_command {
                @let title = if self.shows_commands { "Allow it" } else { "An administrator can allow it" };
                (copyable(title, command))
            }
            @if is_free { (copyable("Add to your project", &format!("npm install {}@{version}", self.id.name()))) }
            @if self.shows_commands {
                (copyable("See who has it", &format!("cratekeeper upstream users {}@{version}", self.id)))
            }
        }
    }

    fn row(&self, row: &PublicVersionRow, now_ms: u64) -> Markup {
        html! {
            tr {
                th scope="row" { (self.link(&row.version)) }
                td { @if let Some(time_ms) = row.published_at_ms { (ago(now_ms, time_ms)) } }
                td { @if let Some(license) = &row.license { (license) } }
                td { (verdict_status(&row.verdict, now_ms)) }
                td { @if row.in_use { "yes" } }
            }
        }
    }

    fn link(&self, version: &str) -> Markup {
        html! { a href={ "/upstream/" (self.id) "?version=" (encode_value(version)) } { (version) } }
    }
}

fn verdict_in_words(row: &PublicVersionRow, now_ms: u64) -> Markup {
    let (who, rule, until_ms) = match &row.verdict {
        Verdict::Free => return html! { strong { "Builds can use version " (row.version) "." } },
        Verdict::Hidden { rule, until_ms } if row.in_use => ("New builds avoid", rule, until_ms),
        Verdict::Hidden { rule, until_ms } | Verdict::Denied { rule, until_ms } => {
            ("Builds cannot use", rule, until_ms)
        }
    };
    html! {
        strong { (who) " version " (row.version) "," } " because of the rule “" (rule) "”."
        @if let Some(time_ms) = until_ms { " This ends " (until(now_ms, *time_ms)) "." }
        @if row.in_use && matches!(row.verdict, Verdict::Hidden { .. }) {
            " Lock files with it still work, because it was already in use."
        }
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::{Format, UpstreamName};

    use super::*;

    fn render(verdict: Verdict, in_use: bool) -> String {
        let row = || PublicVersionRow {
            version: "2.0.0+a".to_owned(),
            published_at_ms: None,
            license: None,
            verdict: verdict.clone(),
            in_use,
            advisories: vec!["MAL-2026-1".to_owned()],
            allow_command: None,
            deprecation: Some("<script>".to_owned()),
        };
        let upstream = UpstreamName::parse("npm").unwrap();
        let page = PublicPackagePage {
            id: PublicId::new(upstream, Format::Npm, "@types/node").unwrap(),
            latest: Some("1.0.0".to_owned()),
            shown: Some(row()),
            unknown: None,
            rows: vec![row()],
            neighbors: Neighbors::default(),
            shows_commands: false,
        };
        page.render(&Frame::EXAMPLE)
    }

    #[test]
    fn the_page_says_whether_a_version_can_be_used_and_why_not() {
        let free = render(Verdict::Free, false);
        assert!(free.contains("Builds can use version 2.0.0+a.") && !free.contains("New builds"));
        assert!(free.contains("npm install @types/node@2.0.0+a"));
        let hidden = || Verdict::Hidden {
            rule: "a day old".to_owned(),
            until_ms: Some(Frame::EXAMPLE.now_ms + 7_200_000),
        };
        let refused = render(hidden(), false);
        for part in [
            "Builds cannot use version 2.0.0+a,</strong> because of the rule “a day old”.",
            ">in 2 hours</time>",
            r#"New builds get <a href="/upstream/npm/@types/node?version=1.0.0">"#,
            "?version=2.0.0%2Ba",
            "Advisories: MAL-2026-1",
            "deprecated it: &lt;script&gt;",
        ] {
            assert!(refused.contains(part), "{part} in {refused}");
        }
        assert!(!refused.contains("npm install") && !refused.contains("upstream users"));
        let used = render(hidden(), true);
        assert!(
            used.contains("New builds avoid") && used.contains("Lock files with it still work")
        );
    }
}
