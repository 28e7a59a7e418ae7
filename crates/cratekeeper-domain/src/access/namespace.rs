//! Namespaces: who owns a name before there is a package with it. Clients of most formats ask this registry first, so a private name wins over a
//! public one.

use std::collections::BTreeMap;

use crate::package_id::{Format, one_spelling};
use crate::rejection::{invalid, shown};
use crate::{Access, PackageId, Pattern, Policy, Rejection, TeamName, View};

/// Who can create packages in a namespace.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum NameOwner {
    /// Its members. The team owns the new packages.
    Team(TeamName),
    /// Everyone who may publish.
    Company,
    /// No one, because clients must get the packages of a public registry.
    Public,
}

impl NameOwner {
    /// `team:platform`, `company` or `public`.
    pub fn parse(text: &str) -> Result<NameOwner, Rejection> {
        match text {
            "company" => Ok(NameOwner::Company),
            "public" => Ok(NameOwner::Public),
            _ => match text.strip_prefix("team:") {
                Some(team) => Ok(NameOwner::Team(TeamName::parse(team)?)),
                None => invalid(format!(
                    "invalid owner `{}` of a namespace: expected `company`, `public` or a team such as `team:platform`",
                    shown(text)
                )),
            },
        }
    }
}

impl std::fmt::Display for NameOwner {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            NameOwner::Team(team) => write!(f, "team:{team}"),
            NameOwner::Company => f.write_str("company"),
            NameOwner::Public => f.write_str("public"),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Namespace {
    pub pattern: Pattern,
    pub owner: NameOwner,
}

impl Namespace {
    /// Returns the patterns of a namespace as people write it: a pattern, a Maven group, a path of Go modules or images, or an npm scope.
    pub fn patterns(written: &str) -> Result<Vec<Pattern>, Rejection> {
        let text = written.trim_end_matches('/');
        let (format, name) = Format::split(text)?;
        let endings: &[&str] = match format {
            _ if name.is_empty() || name.ends_with('*') => &[""],
            Format::Maven if !name.contains(':') => &[":*", ".*"],
            Format::Go | Format::Image => &["", "/*"],
            Format::Npm if name.starts_with('@') && !name.contains('/') => &["/*"],
            _ => &[""],
        };
        let pattern = |ending: &&str| Pattern::parse(&format!("{text}{ending}"));
        endings.iter().map(pattern).collect()
    }

    /// Returns the usual namespace for this package, as people write it: its Maven group, its npm scope, or else only its name.
    pub fn suggested_for(id: &PackageId) -> String {
        let name = id.name();
        let namespace = match id.format() {
            Format::Maven => name.split_once(':').map(|(group, _)| group),
            Format::Npm if name.starts_with('@') => name.split_once('/').map(|(scope, _)| scope),
            _ => None,
        };
        match namespace {
            Some(namespace) => format!("{}:{namespace}", id.format().as_str()),
            None => id.to_string(),
        }
    }

    /// Like [`Namespace::suggested_for`], but guesses the beginning that the names of a company share in the other formats.
    pub fn guessed_for(id: &PackageId) -> String {
        let text = id.as_str();
        let guessed = match id.format() {
            Format::Pypi | Format::Gem => {
                let separator = text.find(['-', '_']);
                separator.map(|at| format!("{}*", &text[..=at]))
            }
            // Many hosts have a folder for each company.
            Format::Go => {
                let slash = text.match_indices('/').take(2).last();
                slash.map(|(at, _)| text[..at].to_owned())
            }
            _ => None,
        };
        guessed.unwrap_or_else(|| Namespace::suggested_for(id))
    }
}

impl View {
    /// Returns the private names of the policy.
    pub(crate) fn private_names(&self) -> &[Pattern] {
        self.policy()
            .map_or(&[][..], |policy| &policy.private_names)
    }

    /// See [`Access::namespace_of`].
    pub(crate) fn namespace_of(&self, id: &PackageId) -> Option<(&Pattern, &NameOwner)> {
        self.access()
            .namespace_around(id.as_str(), self.private_names())
    }
}

impl Access {
    /// Replaces the owner of a namespace.
    pub fn claim(&mut self, pattern: Pattern, owner: NameOwner) {
        let namespace = Namespace { pattern, owner };
        let spelling = namespace.pattern.one_spelling();
        self.namespaces.insert(spelling, namespace);
    }

    /// Returns the namespace that contains the name of a package, and its owner. The most specific one decides. A private name of the policy is a
    /// namespace of the company, and a claim is stronger than an equal private name.
    pub fn namespace_of<'a>(
        &'a self,
        id: &PackageId,
        policy: &'a Policy,
    ) -> Option<(&'a Pattern, &'a NameOwner)> {
        self.namespace_around(id.as_str(), &policy.private_names)
    }

    /// Like [`Access::namespace_of`], also for the beginning of an ID.
    pub(crate) fn namespace_around<'a>(
        &'a self,
        text: &str,
        private_names: &'a [Pattern],
    ) -> Option<(&'a Pattern, &'a NameOwner)> {
        let name = one_spelling(text);
        let claimed = longest_match(&self.namespaces, &name);
        let private = private_names
            .iter()
            .filter(|pattern| pattern.is_for_name(&name))
            .max_by_key(|pattern| precision(pattern));
        match (claimed, private) {
            (Some(claimed), Some(private)) if precision(&claimed.pattern) < precision(private) => {
                Some((private, &NameOwner::Company))
            }
            (Some(claimed), _) => Some((&claimed.pattern, &claimed.owner)),
            (None, Some(private)) => Some((private, &NameOwner::Company)),
            (None, None) => None,
        }
    }

    /// Returns whether a package is an npm package because of which every publisher can create others in its scope: no one owns the scope as a whole.
    pub fn opens_scope(&self, id: &PackageId, policy: &Policy) -> bool {
        let Some((scope, _)) = id.as_str().split_once('/') else {
            return false;
        };
        let whole = self.namespace_around(&format!("{scope}/"), &policy.private_names);
        id.format() == Format::Npm
            && whole.is_none()
            && !id.team().is_some_and(|team| self.teams.contains_key(&team))
            && !matches!(self.namespace_of(id, policy), Some((_, NameOwner::Public)))
    }

    /// Returns whether clients must get this name from a public registry, if they ask here: no namespace of ours contains it. `is_published` is true
    /// if there is a package with this name, `is_available` if one of its versions can be used.
    pub fn leaves_to_public(
        &self,
        id: &PackageId,
        policy: &Policy,
        is_published: bool,
        is_available: bool,
    ) -> bool {
        match self.namespace_of(id, policy) {
            Some((_, NameOwner::Public)) => !is_available,
            Some((_, NameOwner::Team(_) | NameOwner::Company)) => false,
            // Otherwise, a stranger's package could replace one whose versions were removed.
            None => !is_published,
        }
    }
}

/// Rejects a namespace with all names of a format whose clients reach the public registry through this one.
pub(crate) fn must_leave_public_names(pattern: &Pattern) -> Result<(), Rejection> {
    let format = pattern.format();
    // All scopes of npm are `npm:@*`.
    let is_whole = matches!(pattern.as_str().split_once(':'), Some((_, "*" | "@*")));
    if !is_whole || format == Format::Image {
        return Ok(());
    }
    invalid(format!(
        "`{pattern}` would contain all public packages, too, so no one could use them; name a prefix, such as that of `{}`",
        format.example(),
    ))
}

/// Exact names are more precise than patterns, and long patterns than short ones.
fn precision(pattern: &Pattern) -> (bool, usize) {
    (!pattern.is_prefix(), pattern.as_str().len())
}

/// Returns the entry whose pattern matches the most of this name. Both have the same spelling, and the same format.
pub(super) fn longest_match<'a, T>(entries: &'a BTreeMap<String, T>, name: &str) -> Option<&'a T> {
    if entries.is_empty() {
        return None;
    }
    if let Some(entry) = entries.get(name) {
        return Some(entry);
    }
    let shortest = name.find(':').map_or(0, |colon| colon + 1);
    let mut pattern = format!("{name}*");
    loop {
        if let Some(entry) = entries.get(&pattern) {
            return Some(entry);
        }
        // Shorten what is before the `*`.
        pattern.pop();
        if pattern.len() <= shortest {
            return None;
        }
        pattern.pop();
        pattern.push('*');
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(text: &str) -> PackageId {
        PackageId::parse(text).unwrap()
    }

    #[test]
    fn groups_paths_and_scopes_are_namespaces() {
        let patterns = |text| {
            let patterns = Namespace::patterns(text).unwrap();
            let patterns: Vec<&str> = patterns.iter().map(Pattern::as_str).collect();
            patterns.join(" ")
        };
        for (text, expected) in [
            ("maven:com.acme", "maven:com.acme:* maven:com.acme.*"),
            ("maven:com.acme:kit", "maven:com.acme:kit"),
            ("maven:com.acme*", "maven:com.acme*"),
            (
                "go:example.com/acme/",
                "go:example.com/acme go:example.com/acme/*",
            ),
            ("image:platform/", "image:platform image:platform/*"),
            ("npm:@acme", "npm:@acme/*"),
            ("npm:@acme/ui", "npm:@acme/ui"),
            ("npm:left-pad", "npm:left-pad"),
            ("pypi:Acme-*", "pypi:Acme-*"),
            ("gem:acme_kit", "gem:acme_kit"),
            ("anvils", "anvils"),
        ] {
            assert_eq!(patterns(text), expected);
        }
        assert!(Namespace::patterns("nuget:acme").is_err());
        for (package, suggested) in [
            ("maven:com.acme:kit", "maven:com.acme"),
            ("npm:@acme/ui", "npm:@acme"),
            ("pypi:requests", "pypi:requests"),
        ] {
            assert_eq!(Namespace::suggested_for(&id(package)), suggested);
        }
    }

    #[test]
    fn guessed_namespaces_also_contain_the_next_package() {
        for (package, guessed) in [
            ("pypi:Acme.Shop-cart", "pypi:acme-*"),
            ("pypi:requests", "pypi:requests"),
            ("gem:acme_kit", "gem:acme_*"),
            ("go:example.com/acme/web/v2", "go:example.com/acme"),
            ("go:go.example.com/kit", "go:go.example.com"),
            ("maven:com.acme:shop-cart", "maven:com.acme"),
            ("npm:@acme/shop-cart", "npm:@acme"),
        ] {
            assert_eq!(Namespace::guessed_for(&id(package)), guessed);
        }
    }

    #[test]
    fn the_most_specific_namespace_decides() {
        let mut access = Access::default();
        let claims = [
            ("pypi:acme-*", "company"),
            ("pypi:acme-utils", "public"),
            ("pypi:acme-shop-*", "team:shop"),
            ("maven:com.acme.*", "team:shop"),
            ("*", "team:rust"),
        ];
        for (pattern, owner) in claims {
            access.claim(
                Pattern::parse(pattern).unwrap(),
                NameOwner::parse(owner).unwrap(),
            );
        }
        let private = [
            "acme-*",
            "pypi:acme-utils",
            "pypi:acme-shop-cart",
            "gem:acme",
        ];
        let mut policy = Policy::default();
        policy.private_names = private.map(|it| Pattern::parse(it).unwrap()).into();
        let owner = |name| {
            let found = access.namespace_of(&id(name), &policy);
            found.map_or_else(String::new, |(_, owner)| owner.to_string())
        };
        for (name, expected) in [
            ("pypi:acme-kit", "company"),
            ("pypi:Acme.Utils", "public"),
            ("pypi:acme-shop-web", "team:shop"),
            ("pypi:acme-shop-cart", "company"),
            ("pypi:requests", ""),
            ("maven:COM.acme.web:kit", "team:shop"),
            ("maven:com.acme:kit", ""),
            ("gem:Acme", "company"),
            ("acme-tool", "company"),
            ("anvils", "team:rust"),
            ("go:example.com/acme", ""),
        ] {
            assert_eq!(owner(name), expected, "{name}");
        }
        let leaves = |name, is_published, is_available| {
            access.leaves_to_public(&id(name), &policy, is_published, is_available)
        };
        assert!(leaves("pypi:requests", false, false));
        assert!(!leaves("pypi:requests", true, false));
        assert!(!leaves("pypi:acme-kit", false, false));
        assert!(leaves("pypi:acme-utils", true, false));
        assert!(!leaves("pypi:acme-utils", true, true));
    }
}
