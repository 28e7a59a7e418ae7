//! What clients print about a version of a public package that a rule holds back. Each text is one line, because it can be a reason phrase.

use cratekeeper_api::exception_command::{exception_command, exception_target};
use cratekeeper_api::mirrored::{refusal_clause, version_page};
use cratekeeper_base::shell::quoted;
use cratekeeper_domain::{PublicId, Timestamp};

use crate::refused_version::{RefusedVersion, with_link};

/// Why a version or one of its files is hidden or denied.
pub(super) struct Refusal<'a> {
    pub(super) id: &'a PublicId,
    /// Empty for a path.
    pub(super) version: &'a str,
    /// Only if the file has a verdict of its own.
    pub(super) file: Option<&'a str>,
    pub(super) is_late: bool,
    /// The rule that decides.
    pub(super) rule: String,
    pub(super) until_ms: Option<u64>,
    pub(super) is_hidden: bool,
    pub(super) in_use: bool,
    /// All rules that an exception must name.
    pub(super) refused_by: Vec<String>,
    /// ID of an advisory that calls the version malware.
    pub(super) malware_report: Option<&'a str>,
    pub(super) contact: &'a str,
    /// If set, reasons end with the URL of a page.
    pub(super) registry_url: Option<&'a str>,
}

impl Refusal<'_> {
    /// Returns whether clients can still download the version. Lock files need no list, so `hide` must refuse all other files.
    pub(super) fn spares_file(&self) -> bool {
        self.is_hidden && self.in_use
    }

    /// Returns what a client gets instead of the file, or `None` if it gets the file.
    pub(super) fn of_download(&self) -> Option<String> {
        let (name, version) = (self.id.name(), self.version);
        let what = match self.file {
            Some(file) if self.is_late => {
                format!("{file}, which was added to {name} {version} later")
            }
            Some(file) => file.to_owned(),
            None if version.is_empty() => name.to_owned(),
            None => format!("{name} {version}"),
        };
        (!self.spares_file()).then(|| format!("cannot download {what}: {}", self.reason()))
    }

    /// Returns the rule, the command that allows the version, and the contact.
    pub(super) fn reason(&self) -> String {
        let verdict = format!("{}{}.", refusal_clause(&self.rule), until(self.until_ms));
        let page = || version_page(&self.id.to_string(), self.version);
        self.linked(self.with_advice(verdict, self.version), page)
    }

    /// Like [`Refusal::reason`], but equal for the versions that the same rules refuse.
    pub(super) fn shared_reason(&self) -> String {
        let text = self.with_advice(refusal_clause(&self.rule) + ".", "VERSION");
        self.linked(text, || format!("/upstream/{}?tab=versions", self.id))
    }

    pub(super) fn refused_version(&self) -> RefusedVersion {
        let rules = self.malware_report.is_none().then_some(&self.refused_by);
        RefusedVersion {
            upstream: self.id.upstream().clone(),
            name: self.id.name().to_owned(),
            version: self.version.to_owned(),
            rule: self.rule.clone(),
            refused_by: rules.cloned().unwrap_or_default(),
        }
    }

    /// Returns the text for a hidden version in use. Clients copy it into lock files, so it is short.
    pub(super) fn warning(&self) -> String {
        format!(
            "rule \"{}\" hides this version from new builds{}.",
            self.rule,
            until(self.until_ms)
        )
    }

    /// Returns `None` for malware, which no one should allow by copying a command.
    pub(super) fn allow_command(&self) -> Option<String> {
        self.malware_report.is_none().then(|| self.command(self.version))
    }

    fn linked(&self, text: String, page: impl FnOnce() -> String) -> String {
        match self.registry_url {
            Some(url) => with_link(&text, url, &page()),
            None => text,
        }
    }

    fn with_advice(&self, verdict: String, version: &str) -> String {
        let text = match self.malware_report {
            Some(report) => verdict + &format!(" {report} reports it as malware"),
            None => verdict + &format!(" To allow it, run {}", self.command(version)),
        };
        match self.contact {
            // A period could be copied with the command.
            "" if self.malware_report.is_none() => text,
            "" => text + ".",
            contact => format!("{text}. {contact}"),
        }
    }

    fn command(&self, version: &str) -> String {
        let target = exception_target(&self.id.to_string(), version);
        exception_command(&target, self.refused_by.iter().map(String::as_str))
    }
}

/// Returns the text for a free version whose dependencies can still be hidden.
pub(super) fn young_parts(rule: &str, until_ms: Option<u64>) -> String {
    format!(
        "rule \"{rule}\" can still hold back other packages of this release{}.",
        until(until_ms)
    )
}

/// Returns the text for a security fix that clients can only install in part, or not at all.
pub(super) fn refused_parts(id: &PublicId, version: &str, names: &[String]) -> String {
    format!(
        "rules still refuse {}, which this version needs. See cratekeeper policy explain {id}@{}",
        names.join(", "),
        quoted(version)
    )
}

fn until(until_ms: Option<u64>) -> String {
    until_ms.map_or_else(String::new, |at| format!(" until {}", Timestamp(at)))
}
