//! Retention rules, and what makes them valid.

use crate::format::Format;
use crate::limits::{
    IGNORED_ACCOUNTS_MAX, RETENTION_PATTERN_BYTES_MAX, RETENTION_PATTERNS_MAX, RETENTION_RULES_MAX,
    RULE_NAME_CHARS_MAX, TAG_CHARS_MAX, UNUSED_DAYS_MAX, UNUSED_DAYS_MIN, UNUSED_RELEASE_DAYS_MIN,
};
use crate::name::{Login, PackageId, Pattern};
use crate::rejection::shown;

/// The content of a rules file. Without rules, nothing is removed.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct RetentionRules {
    /// Accounts whose downloads are not uses, such as scanners.
    pub ignore_downloads_by: Vec<Login>,
    pub rules: Vec<RetentionRule>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RetentionRule {
    pub name: String,
    pub packages: Vec<Pattern>,
    /// The versions that the rule matches, also among the tags of images.
    pub versions: VersionSelection,
    /// The tags of images that the rule matches. `*` stands for any text.
    pub tags: Vec<String>,
    /// The rule matches manifests without a tag.
    pub untagged: bool,
    /// Number of the newest matching releases that stay in each package.
    pub keep: u32,
    /// A release stays until no one has used it for this long.
    pub unused_days: u32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum VersionSelection {
    #[default]
    Prereleases,
    All,
}

/// The first mistake in a set of rules.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RuleMistake {
    /// Index of the rule. `None` if the key is at the top of the file.
    pub rule: Option<usize>,
    /// As in the file: `ignore_downloads_by`, `name`, `packages`, `versions`, `tags`, `untagged`, `keep` or `unused`. The rule may lack it.
    pub key: &'static str,
    pub sentence: String,
}

/// The key with a mistake, and the error message.
type KeyCheck = Result<(), (&'static str, String)>;

impl RetentionRules {
    /// Finds the first mistake. The command line adds its line, and the leader checks again.
    pub fn check(&self) -> Result<(), RuleMistake> {
        if IGNORED_ACCOUNTS_MAX < self.ignore_downloads_by.len() {
            return Err(RuleMistake {
                rule: None,
                key: "ignore_downloads_by",
                sentence: format!("too many ignored accounts: maximum {IGNORED_ACCOUNTS_MAX}"),
            });
        }

        for (index, rule) in self.rules.iter().enumerate() {
            let checked = rule.check(&self.rules[..index]);
            checked.map_err(|(key, sentence)| RuleMistake { rule: Some(index), key, sentence })?;
        }
        Ok(())
    }
}

impl RetentionRule {
    /// Returns whether the rule is about this package. It never is about a crate.
    pub fn covers(&self, package: &PackageId) -> bool {
        package.format() != Format::Crate && self.packages.iter().any(|it| it.matches(package))
    }

    fn check(&self, earlier: &[RetentionRule]) -> KeyCheck {
        self.check_name(earlier)?;
        self.check_packages()?;
        self.check_selection()?;
        if self.keep == 0 {
            let sentence = "invalid `keep` 0: expected at least 1";
            return Err(("keep", sentence.to_owned()));
        }
        self.check_unused()
    }

    fn check_name(&self, earlier: &[RetentionRule]) -> KeyCheck {
        let name = shown(&self.name);
        let sentence = if RETENTION_RULES_MAX <= earlier.len() {
            format!("too many rules: maximum {RETENTION_RULES_MAX}; combine some of them")
        } else if !is_rule_name(&self.name) {
            format!(
                "invalid rule name `{name}`: expected 1 to {RULE_NAME_CHARS_MAX} letters, digits, spaces and `. _ - / : @`"
            )
        } else if earlier.iter().any(|it| it.name == self.name) {
            format!("two rules have the name `{name}`; rename one of them")
        } else {
            return Ok(());
        };
        Err(("name", sentence))
    }

    fn check_packages(&self) -> KeyCheck {
        let is_long = |it: &Pattern| RETENTION_PATTERN_BYTES_MAX < it.as_str().len();
        let sentence = if !(1..=RETENTION_PATTERNS_MAX).contains(&self.packages.len())
            || self.packages.iter().any(is_long)
        {
            format!(
                "invalid `packages`: expected 1 to {RETENTION_PATTERNS_MAX} patterns such as `npm:@acme/*`, each of at most {RETENTION_PATTERN_BYTES_MAX} characters"
            )
        } else if let Some(crates) = self.packages.iter().find(|it| it.is_for_crates()) {
            format!(
                "`{}` matches crates, and crates always stay; begin the pattern with another format, as in `npm:*`",
                crates.as_str()
            )
        } else {
            return Ok(());
        };
        Err(("packages", sentence))
    }

    fn check_selection(&self) -> KeyCheck {
        let has_images = self.packages.iter().any(|it| it.format() == Format::Image);
        let selects_manifests = self.untagged || !self.tags.is_empty();
        if has_images && !selects_manifests {
            let sentence = "a rule for images needs `tags` or `untagged = true`; add one of them, such as `tags = \"git-*\"`";
            return Err(("packages", sentence.to_owned()));
        }
        if !has_images && selects_manifests {
            let key = if self.untagged { "untagged" } else { "tags" };
            let sentence = format!(
                "`{key}` applies only to images; remove it, or add `image:…` to `packages`"
            );
            return Err((key, sentence));
        }

        if RETENTION_PATTERNS_MAX < self.tags.len() {
            let sentence = format!("too many patterns of tags: maximum {RETENTION_PATTERNS_MAX}");
            return Err(("tags", sentence));
        }
        match self.tags.iter().find(|it| !is_tag_pattern(it)) {
            Some(odd) => Err((
                "tags",
                format!(
                    "invalid pattern of tags `{}`: expected 1 to {TAG_CHARS_MAX} letters, digits and `. _ - *`",
                    shown(odd)
                ),
            )),
            None => Ok(()),
        }
    }

    fn check_unused(&self) -> KeyCheck {
        let days = self.unused_days;
        let sentence = match self.key_for_releases() {
            Some(key) if days < UNUSED_RELEASE_DAYS_MIN => format!(
                "`{key}` can remove releases, so `unused` must be at least {UNUSED_RELEASE_DAYS_MIN} days, not {days}"
            ),
            _ if !(UNUSED_DAYS_MIN..=UNUSED_DAYS_MAX).contains(&days) => format!(
                "invalid `unused`: expected {UNUSED_DAYS_MIN} to {UNUSED_DAYS_MAX} days, not {days}"
            ),
            _ => return Ok(()),
        };
        Err(("unused", sentence))
    }

    /// Returns the setting with which the rule matches more than development builds.
    fn key_for_releases(&self) -> Option<&'static str> {
        let matches_all = |tags: &String| tags.chars().all(|c| c == '*');
        if self.untagged {
            Some("untagged = true")
        } else if self.tags.iter().any(matches_all) {
            Some("tags = \"*\"")
        } else {
            (self.versions == VersionSelection::All).then_some("versions = \"all\"")
        }
    }
}

/// Clients get the name in the headers of responses.
pub(crate) fn is_rule_name(name: &str) -> bool {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || " ._-/:@".contains(c);
    name.len() <= RULE_NAME_CHARS_MAX && !name.trim().is_empty() && name.chars().all(is_plain)
}

fn is_tag_pattern(text: &str) -> bool {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "._-*".contains(c);
    (1..=TAG_CHARS_MAX).contains(&text.len()) && text.chars().all(is_plain)
}
