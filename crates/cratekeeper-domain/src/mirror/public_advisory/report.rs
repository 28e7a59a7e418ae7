//! Reads what the OSV database exports: reports in JSON, and the lines of its list of changes.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use super::range::{AffectedRange, End, ReportedRange};
use super::version::AdvisoryVersion;
use super::{PublicAdvisory, Severity, cve_in, is_cve, rating};
use crate::format::names::canonical;
use crate::format::{Distribution, Ecosystem, Format};
use crate::limits::{
    OSV_IDS_MAX, OSV_NOTICE_CVES_MAX, OSV_PACKAGES_MAX, OSV_RANGES_MAX, OSV_SUMMARY_CHARS_MAX,
    PACKAGE_NAME_CHARS_MAX,
};
use crate::mirror::advisory::{AdvisoryKind, is_id};
use crate::rejection::{Rejection, invalid, shown};
use crate::timestamp::Timestamp;

/// The weakness "embedded malicious code". Reports of GitHub about malware have no other mark.
const MALICIOUS_CODE: &str = "CWE-506";
/// Databases of languages. They report malware without a mark, but with fixed phrases.
const UNMARKED_PREFIXES: [&str; 3] = ["RUSTSEC-", "GO-", "PYSEC-"];
/// How PyPA describes a hijacked project.
const HIJACK: &str = "a new malicious release";
/// Source packages with the prefix `linux-` that are not a flavor of the kernel.
const NOT_KERNELS: [&str; 5] = ["atm", "base", "firmware", "ftpd", "pam"];

/// Returns the name under which a list has a package. Hosts of Go modules often serve one repository with any capitals, so that must not get
/// around a report.
pub(super) fn listed_name(format: Format, name: &str) -> String {
    match format {
        Format::Go => name.to_ascii_lowercase(),
        Format::Crate => name.to_ascii_lowercase().replace('_', "-"),
        _ => canonical(format, name).into_owned(),
    }
}

/// The same for a source package of a distribution.
pub(super) fn listed_source(distribution: Distribution, name: &str) -> String {
    format!("{} {name}", distribution.release())
}

/// One state of a report.
pub(super) struct Report {
    pub(super) id: String,
    /// Seconds since 1970. The list of changes and the reports differ in their fractions of a second.
    pub(super) modified_s: u64,
    /// By the name of the package. Empty if the report was withdrawn, or if it is only about other ecosystems.
    pub(super) advisories: BTreeMap<String, PublicAdvisory>,
}

/// A line of `modified_id.csv`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChangedReport {
    /// Contains only letters, digits and hyphens.
    pub id: String,
    pub(super) modified_s: u64,
}

impl ChangedReport {
    /// Parses a line such as `2026-08-15T00:05:00Z,MAL-2026-123`.
    pub fn parse(line: &str) -> Option<ChangedReport> {
        let (time, id) = line.trim().split_once(',')?;
        let modified_s = seconds(time)?;
        is_id(id).then(|| ChangedReport { id: id.to_owned(), modified_s })
    }
}

/// Lists can be `null` in real reports.
#[derive(Deserialize)]
struct Json<'file> {
    id: String,
    modified: String,
    withdrawn: Option<String>,
    aliases: Option<Vec<String>>,
    #[serde(default)]
    upstream: Value,
    #[serde(default)]
    related: Value,
    #[serde(default)]
    severity: Value,
    summary: Option<String>,
    #[serde(borrow)]
    details: Option<&'file RawValue>,
    #[serde(borrow)]
    affected: Option<Vec<Affected<'file>>>,
    database_specific: Option<Specific>,
}

#[derive(Deserialize)]
struct Affected<'file> {
    package: Option<Package>,
    ranges: Option<Vec<ReportedRange>>,
    #[serde(borrow)]
    versions: Option<Vec<ListedVersion<'file>>>,
    #[serde(default)]
    severity: Value,
    ecosystem_specific: Option<Specific>,
    database_specific: Option<Specific>,
}

/// A report of a distribution can list thousands, so they are not copied.
#[derive(Deserialize)]
struct ListedVersion<'file>(#[serde(borrow)] Cow<'file, str>);

#[derive(Deserialize)]
struct Package {
    ecosystem: String,
    name: String,
}

/// Each database chooses the types of these fields.
#[derive(Deserialize, Default)]
#[serde(default)]
struct Specific {
    severity: Value,
    cwe_ids: Value,
    last_known_affected_version_range: Value,
    urgency: Value,
    ubuntu_priority: Value,
    /// The CVEs of a notice of Ubuntu that concern one release.
    cves_map: Value,
    informational: Value,
    categories: Value,
}

impl Report {
    pub(super) fn parse(ecosystem: Ecosystem, file: &[u8]) -> Result<Report, Rejection> {
        // It is faster to validate the entire text than each string in it. But invalid bytes in an unused field must not hide a report.
        let parsed = str::from_utf8(file)
            .map_or_else(|_| serde_json::from_slice(file), serde_json::from_str);
        let json: Json<'_> = match parsed {
            Ok(json) => json,
            Err(error) => return invalid(format!("invalid JSON: {}", shown(&error.to_string()))),
        };
        if !is_id(&json.id) {
            return invalid(format!("invalid ID `{}`", shown(&json.id)));
        }
        let Some(modified_s) = seconds(&json.modified) else {
            return invalid(format!("invalid time `{}`", shown(&json.modified)));
        };
        let advisories = match json.withdrawn.as_deref() {
            None | Some("") => json.by_package(&json.advisory(ecosystem, modified_s))?,
            Some(_) => BTreeMap::new(),
        };
        Ok(Report { id: json.id, modified_s, advisories })
    }
}

impl Json<'_> {
    /// A report without versions is invalid. Otherwise, an incomplete one would count as withdrawn.
    fn by_package(
        &self,
        general: &PublicAdvisory,
    ) -> Result<BTreeMap<String, PublicAdvisory>, Rejection> {
        let all = self.affected.as_deref().unwrap_or_default();
        let ecosystem = general.ecosystem;
        let details = self.unmarked_details().unwrap_or_default();

        let mut by_package: BTreeMap<String, PublicAdvisory> = BTreeMap::new();
        for is_pro in [false, true] {
            for affected in all.iter().filter(|it| it.is_pro() == is_pro) {
                let Some(name) = affected.name(ecosystem) else {
                    continue;
                };
                // For packages of `universe`, Ubuntu often has only the entry of Ubuntu Pro.
                if is_pro && by_package.contains_key(&name) {
                    continue;
                }
                let entry = by_package.entry(name);
                let advisory = entry.or_insert_with(|| self.specialize(general, affected));
                match self.hijacked_release(ecosystem, affected, &details) {
                    Some(version) => advisory.ranges.push(AffectedRange::only(version)),
                    None => advisory.ranges.extend(affected.ranges(ecosystem)?),
                }
            }
        }

        if by_package.len() > OSV_PACKAGES_MAX {
            return invalid(format!("it names more than {OSV_PACKAGES_MAX} packages"));
        }
        by_package.retain(|name, advisory| is_name(name) && !advisory.ranges.is_empty());
        let is_other = |it: &Affected<'_>| it.package.is_some() && it.name(ecosystem).is_none();
        if by_package.is_empty() && !all.iter().any(is_other) {
            return invalid("it names no version of a package");
        }
        for advisory in by_package.values_mut().filter(|it| self.describes_malware(it, &details)) {
            advisory.set_kind(AdvisoryKind::Malicious);
        }
        Ok(by_package)
    }

    fn is_unmarked(&self) -> bool {
        UNMARKED_PREFIXES.iter().any(|prefix| self.id.starts_with(prefix))
    }

    /// Parses the long description, but only for the databases that report malware in it.
    fn unmarked_details(&self) -> Option<String> {
        serde_json::from_str(self.details.filter(|_| self.is_unmarked())?.get()).ok()
    }

    /// Returns the malicious version, if the report lists no other. Longer lists can be computed from the open range.
    fn hijacked_release(
        &self,
        ecosystem: Ecosystem,
        affected: &Affected<'_>,
        details: &str,
    ) -> Option<AdvisoryVersion> {
        let is_hijack = self.id.starts_with("PYSEC-") && details.contains(HIJACK);
        let listed = affected.versions.as_ref().filter(|all| is_hijack && all.len() == 1)?;
        AdvisoryVersion::parse(ecosystem, &listed.first()?.0)
    }

    /// Single words are not enough: many ordinary flaws let an attacker run "malicious code".
    fn describes_malware(&self, advisory: &PublicAdvisory, details: &str) -> bool {
        let summary = &advisory.summary;
        // PyPA often leaves the range of a hijacked project open, although its later versions are harmless.
        let is_bounded = advisory.ranges.iter().all(|it| it.end != End::Open);
        let infections = ["execution backdoor", "contained obfuscated, malicious code", HIJACK];
        self.is_unmarked()
            && (summary.starts_with("Malicious code in ")
                || (summary.contains("removed from crates.io") && summary.contains("malicious"))
                || details.starts_with("Malicious package.")
                || details.contains("is a malicious typosquat")
                || (is_bounded && infections.iter().any(|phrase| details.contains(phrase))))
    }

    /// Adds the rating, and what distributions and RustSec write about one package.
    fn specialize(&self, general: &PublicAdvisory, affected: &Affected<'_>) -> PublicAdvisory {
        let mut advisory = general.clone();
        let absent = Specific::default();
        let database = affected.database_specific.as_ref().unwrap_or(&absent);
        let package = affected.ecosystem_specific.as_ref().unwrap_or(&absent);
        let mapped = || items(&database.cves_map["cves"]);

        let fields =
            mapped().map(|cve| &cve["severity"]).chain([&self.severity, &affected.severity]);
        let scores = Vec::from_iter(fields.flat_map(rating::scores));
        let word = package.ubuntu_priority.as_str().or(package.urgency.as_str());
        let (severity, is_unimportant) = rating::rate(word, &scores);
        advisory.severity = general.severity.or(severity);

        if general.ecosystem.format().is_some() {
            if items(&database.categories).any(|it| it == "malicious") {
                advisory.set_kind(AdvisoryKind::Malicious);
            } else if let Some(word) = database.informational.as_str() {
                advisory.set_kind(AdvisoryKind::of_note(word));
            }
        } else {
            let is_kernel = affected.package.as_ref().is_some_and(|it| it.name == "linux");
            advisory.is_unimportant = is_unimportant || is_kernel;
            advisory.aliases = self.cves(mapped().filter_map(|cve| cve["id"].as_str()).collect());
        }
        advisory
    }

    /// Returns the CVEs of a distribution's report. Over the years, notices have had them in three fields.
    fn cves<'a>(&'a self, mut ids: BTreeSet<&'a str>) -> Vec<String> {
        ids.extend(cve_in(&self.id));
        if ids.is_empty() {
            let others = items(&self.upstream).chain(items(&self.related));
            ids.extend(others.filter_map(Value::as_str));
            ids.extend(self.aliases.iter().flatten().map(String::as_str));
        }
        let cves = BTreeSet::from_iter(ids.into_iter().filter_map(cve_in));
        let valid = cves.into_iter().filter(|id| is_id(id) && !is_cve(&self.id));
        valid.take(OSV_NOTICE_CVES_MAX).map(str::to_owned).collect()
    }

    /// Returns what holds for all packages.
    fn advisory(&self, ecosystem: Ecosystem, changed_s: u64) -> PublicAdvisory {
        let specific = self.database_specific.as_ref();
        let cwe_ids = specific.and_then(|it| it.cwe_ids.as_array());
        let weaknesses = || cwe_ids.into_iter().flatten().filter_map(Value::as_str);
        let rating = specific.and_then(|it| it.severity.as_str());
        let severity = rating.and_then(|it| Severity::parse(&it.to_lowercase()).ok());
        let letters = self.summary.as_deref().unwrap_or_default().trim().chars();
        let on_one_line = letters.map(|letter| if letter.is_control() { ' ' } else { letter });

        let mut advisory = PublicAdvisory {
            changed_s,
            aliases: valid_ids(self.aliases.iter().flatten().map(String::as_str)),
            summary: on_one_line.take(OSV_SUMMARY_CHARS_MAX).collect(),
            weaknesses: valid_ids(weaknesses()),
            ..PublicAdvisory::new(ecosystem, &self.id, severity)
        };
        if weaknesses().any(|it| it == MALICIOUS_CODE) {
            advisory.set_kind(AdvisoryKind::Malicious);
        }
        advisory
    }
}

impl Affected<'_> {
    /// Returns the name in the list, or `None` if it does not keep this package.
    fn name(&self, ecosystem: Ecosystem) -> Option<String> {
        let package = self.package.as_ref()?;
        let name = package.name.trim();
        let rest = package.ecosystem.strip_prefix(ecosystem.title())?;
        if let Some(format) = ecosystem.format() {
            // A report about Maven can name the repository of its artifact, as in `Maven:URL`.
            let has_format = rest.is_empty() || (format == Format::Maven && rest.starts_with(':'));
            return has_format.then(|| listed_name(format, name));
        }

        // Variants such as `Ubuntu:Pro:FIPS:22.04:LTS` have packages of their own, and are not a valid release.
        let release = rest.trim_start_matches(":Pro").trim_end_matches(":LTS");
        let distribution = Distribution::new(ecosystem, release.strip_prefix(':')?)?;
        let flavor = name.strip_prefix("linux-");
        let is_kept = flavor.is_none_or(|it| NOT_KERNELS.iter().any(|other| it.starts_with(other)));
        is_kept.then(|| listed_source(distribution, name))
    }

    fn is_pro(&self) -> bool {
        self.package.as_ref().is_some_and(|it| it.ecosystem.starts_with("Ubuntu:Pro:"))
    }

    /// A version is affected if it is in a range or in the list. Ranges of commits say nothing about versions.
    fn ranges(&self, ecosystem: Ecosystem) -> Result<Vec<AffectedRange>, Rejection> {
        let of_versions = self.ranges.iter().flatten().filter(|it| it.kind != "GIT");
        let mut ranges: Vec<AffectedRange> = of_versions
            .flat_map(|range| range.split(ecosystem, &self.open_end(ecosystem)))
            .collect();
        if ranges.len() > OSV_RANGES_MAX {
            return invalid(format!("it has more than {OSV_RANGES_MAX} ranges"));
        }
        for range in ranges.iter_mut().filter(|_| self.is_pro()) {
            // Only subscribers can install this version, so it does not count as a fix.
            if let End::Fixed(paid) = &range.end {
                range.end = End::Before(paid.clone());
            }
        }
        // The lists of distributions are long, and only repeat their ranges.
        if ecosystem.format().is_none() && !ranges.is_empty() {
            return Ok(ranges);
        }
        let listed = self.versions.iter().flatten();
        let others: BTreeSet<AdvisoryVersion> = listed
            .filter_map(|ListedVersion(text)| AdvisoryVersion::parse(ecosystem, text))
            .filter(|version| !ranges.iter().any(|range| range.contains(version)))
            .collect();
        ranges.extend(others.into_iter().map(AffectedRange::only));
        Ok(ranges)
    }

    /// Returns the end of a range whose events have none. GitHub writes it elsewhere if no published version has the fix.
    fn open_end(&self, ecosystem: Ecosystem) -> End {
        let specific = self.database_specific.as_ref();
        let text = specific.and_then(|it| it.last_known_affected_version_range.as_str());
        let bound = text.and_then(|text| text.trim().strip_prefix('<'));
        let end = bound.and_then(|bound| match bound.strip_prefix('=') {
            Some(last) => AdvisoryVersion::bound(ecosystem, last).map(End::Last),
            None => AdvisoryVersion::bound(ecosystem, bound).map(End::Before),
        });
        end.unwrap_or(End::Open)
    }
}

/// Reports also name packages that are invalid today. It is enough that the name fits into a line of the list.
fn is_name(text: &str) -> bool {
    (1..=PACKAGE_NAME_CHARS_MAX).contains(&text.len()) && !text.contains(char::is_control)
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn valid_ids<'a>(texts: impl Iterator<Item = &'a str>) -> Vec<String> {
    texts.filter(|text| is_id(text)).take(OSV_IDS_MAX).map(str::to_owned).collect()
}

pub(crate) fn seconds(time: &str) -> Option<u64> {
    let parsed = OffsetDateTime::parse(time, &Rfc3339).ok()?;
    Some(Timestamp::from(parsed).ms() / 1000)
}
