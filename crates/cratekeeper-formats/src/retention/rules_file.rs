//! Reads and writes the file for `cratekeeper retention apply`.

use cratekeeper_api::policy_file::parse_age;
use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::{
    Format, Login, Pattern, Rejection, RetentionRule, RetentionRules, VersionSelection,
};
use serde::Deserialize;
use serde::de::{IgnoredAny, IntoDeserializer};
use toml::Spanned;
use toml::de::{DeTable, DeValue};

const YEAR_DAYS: u32 = 365;

/// The first mistake in a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileMistake {
    /// Position in the text, in bytes.
    pub offset: usize,
    pub sentence: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct FileTable {
    ignore_downloads_by: Option<Spanned<Texts>>,
    #[serde(rename = "rule")]
    _rule: Option<IgnoredAny>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "a table with the keys of a rule")]
struct RuleTable {
    name: String,
    packages: Spanned<Texts>,
    versions: Option<Spanned<String>>,
    tags: Option<Spanned<Texts>>,
    #[serde(default)]
    untagged: bool,
    keep: u32,
    unused: Spanned<toml::Value>,
}

#[derive(Deserialize)]
#[serde(untagged, expecting = "expected a text in quotes, or a list of them")]
enum Texts {
    One(String),
    List(Vec<String>),
}

/// Parses a file, and checks everything that the registry will check.
pub fn parse(text: &str) -> Result<RetentionRules, FileMistake> {
    let document = DeTable::parse(text).map_err(|error| explain("invalid TOML: ", &error))?;
    let root = Spanned::new(0..0, DeValue::Table(document.into_inner()));
    let file: FileTable = read(&root)?;
    // An empty file is often what is left of a command that failed.
    let Some(list) = root.get_ref().get("rule") else {
        return Err(mistake(
            &root,
            "the file contains no rules. To end retention, write `rule = []`",
        ));
    };

    let tables = list.get_ref().as_array().map_or(std::slice::from_ref(list), |all| &all[..]);
    let rules = RetentionRules {
        ignore_downloads_by: each(file.ignore_downloads_by, Login::parse)?,
        rules: tables.iter().map(|table| rule(read(table)?)).collect::<Result<_, _>>()?,
    };
    rules.check().map_err(|found| {
        let table = found.rule.map_or(&root, |index| &tables[index]);
        mistake(table.get_ref().get(found.key).unwrap_or(table), &found.sentence)
    })?;
    Ok(rules)
}

fn rule(table: RuleTable) -> Result<RetentionRule, FileMistake> {
    let versions = table.versions.map(|word| match word.get_ref().as_str() {
        "prereleases" => Ok(VersionSelection::Prereleases),
        "all" => Ok(VersionSelection::All),
        _ => Err(mistake(&word, r#"invalid `versions`: expected "prereleases" or "all""#)),
    });
    let Some(unused_days) = table.unused.get_ref().as_str().and_then(days) else {
        let sentence =
            r#"invalid `unused`: expected days, weeks or years, such as "30d", "12w" or "1y""#;
        return Err(mistake(&table.unused, sentence));
    };

    Ok(RetentionRule {
        name: table.name,
        packages: each(Some(table.packages), Pattern::parse)?,
        versions: versions.transpose()?.unwrap_or_default(),
        tags: each(table.tags, |tag| Ok(tag.to_owned()))?,
        untagged: table.untagged,
        keep: table.keep,
        unused_days,
    })
}

/// Parses one text, or each in a list.
fn each<T>(
    value: Option<Spanned<Texts>>,
    parse: fn(&str) -> Result<T, Rejection>,
) -> Result<Vec<T>, FileMistake> {
    let Some(texts) = value else { return Ok(Vec::new()) };
    let parsed = match texts.get_ref() {
        Texts::One(text) => parse(text).map(|item| vec![item]),
        Texts::List(list) => list.iter().map(|text| parse(text)).collect(),
    };
    parsed.map_err(|rejection| mistake(&texts, &rejection.sentence))
}

fn read<'a, T: Deserialize<'a>>(table: &Spanned<DeValue<'a>>) -> Result<T, FileMistake> {
    T::deserialize(table.clone().into_deserializer()).map_err(|error| explain("", &error))
}

/// Replaces the terms of Rust with those of the file.
fn explain(prefix: &str, error: &toml::de::Error) -> FileMistake {
    let mut text = error.message().replace("field `", "key `").replace("u32", "a number");
    // In TOML, a key after `[[rule]]` belongs to that rule.
    if text.starts_with("unknown key `ignore_downloads_by`") {
        text += ": move it to the top of the file";
    }
    let offset = error.span().map_or(0, |span| span.start);
    FileMistake { offset, sentence: format!("{prefix}{text}") }
}

fn mistake<T>(place: &Spanned<T>, sentence: &str) -> FileMistake {
    FileMistake { offset: place.span().start, sentence: sentence.to_owned() }
}

/// Accepts only whole days. That also rejects `6m`, which people read as months.
fn days(text: &str) -> Option<u32> {
    let age_ms = parse_age(text).ok().filter(|age_ms| age_ms.is_multiple_of(DAY_MS))?;
    u32::try_from(age_ms / DAY_MS).ok()
}

/// Formats rules with one on each line.
pub fn render(rules: &RetentionRules) -> String {
    let mut text = String::new();
    if !rules.ignore_downloads_by.is_empty() {
        text += &format!("ignore_downloads_by = {}\n", list(&rules.ignore_downloads_by));
    }
    if rules.rules.is_empty() {
        return text + "rule = []\n";
    }
    let lines: Vec<String> = rules.rules.iter().map(line).collect();
    format!("{text}rule = [\n{}]\n", lines.concat())
}

fn line(rule: &RetentionRule) -> String {
    let (name, packages) = (toml::Value::from(rule.name.as_str()), list(&rule.packages));
    let mut text = format!("  {{ name = {name}, packages = {packages}");
    if rule.versions == VersionSelection::All
        || rule.packages.iter().any(|it| it.format() != Format::Image)
    {
        text += match rule.versions {
            VersionSelection::Prereleases => r#", versions = "prereleases""#,
            VersionSelection::All => r#", versions = "all""#,
        };
    }
    if !rule.tags.is_empty() {
        text += &format!(", tags = {}", list(&rule.tags));
    }
    if rule.untagged {
        text += ", untagged = true";
    }

    let unused = match (rule.unused_days / YEAR_DAYS, rule.unused_days % YEAR_DAYS) {
        (years, 0) => format!("{years}y"),
        _ => format!("{}d", rule.unused_days),
    };
    format!("{text}, keep = {}, unused = \"{unused}\" }},\n", rule.keep)
}

fn list(items: &[impl ToString]) -> toml::Value {
    toml::Value::from(items.iter().map(ToString::to_string).collect::<Vec<_>>())
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = r#"ignore_downloads_by = ["scanner"]
rule = [
  { name = "commits", packages = ["image:*"], tags = ["git-*", "pr-*"], keep = 20, unused = "84d" },
  { name = "left over", packages = ["image:a"], untagged = true, keep = 1, unused = "90d" },
  { name = "old builds", packages = ["npm:*", "maven:com.acme.app:*"], versions = "all", keep = 50, unused = "1y" },
  { name = "releases", packages = ["image:b"], versions = "all", tags = ["v*"], keep = 5, unused = "2y" },
]
"#;

    #[test]
    fn a_rendered_file_has_the_same_rules() {
        for text in [FILE, "rule = []\n"] {
            assert_eq!(render(&parse(text).unwrap()), text);
        }
    }

    #[test]
    fn tables_and_single_patterns_mean_the_same() {
        let tables = "[[rule]]\nname = 'a'\npackages = 'image:*'\ntags = 'git-*'\nkeep = 1_000\nunused = '12 weeks'";
        let inline = "rule = [{ name = 'a', packages = ['image:*'], tags = ['git-*'], keep = 1000, unused = '84d' }]";
        assert_eq!(parse(tables).unwrap(), parse(inline).unwrap());
        assert_eq!(parse(&tables.replace("[[rule]]", "[rule]")), parse(inline));
    }

    #[test]
    fn a_mistake_names_its_line() {
        for (right, wrong, line, words) in [
            (FILE, "", 1, "write `rule = []`"),
            (FILE, "# rule = []", 1, "write `rule = []`"),
            (FILE, "\n[[rule]]\nignore_downloads_by = []", 3, "move it"),
            (FILE, "\n[[rule]]\nname = 'a'", 2, "missing key `packages`"),
            (FILE, "\nrule = 5", 2, "expected a table"),
            ("rule =", "rules =", 2, "unknown key `rules`"),
            ("scanner", "a b", 1, "invalid login"),
            ("keep = 20", "kep = 20", 3, "unknown key `kep`"),
            ("keep = 20", "keep = 20, keep = 2", 3, "invalid TOML"),
            ("keep = 20", "keep = -1", 3, "a number"),
            ("keep = 20", "keep = '20'", 3, "a number"),
            ("keep = 20", "keep = 0", 3, "at least 1"),
            ("keep = 20, ", "", 3, "missing key `keep`"),
            ("84d", "6m", 3, "days, weeks or years"),
            ("84d", "1.5y", 3, "days, weeks or years"),
            ("84d", "99999999y", 3, "days, weeks or years"),
            ("84d", "6d", 3, "expected 7 to"),
            ("90d", "89d", 4, "at least 90 days"),
            ("true", "'yes'", 4, "a boolean"),
            ("untagged = true, ", "", 4, "needs `tags`"),
            ("left over", "commits", 4, "two rules"),
            ("\"all\"", "\"releases\"", 5, "\"prereleases\" or \"all\""),
            ("npm:*", "*", 5, "crates always stay"),
            ("npm:*", "nuget:*", 5, "nuget"),
        ] {
            let text = FILE.replace(right, wrong);
            let FileMistake { offset, sentence } = parse(&text).unwrap_err();
            assert!(sentence.contains(words), "{wrong}: {sentence}");
            assert_eq!(text[..offset].matches('\n').count() + 1, line, "{wrong}");
        }
    }
}
