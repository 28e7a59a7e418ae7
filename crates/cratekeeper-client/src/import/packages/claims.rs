//! The commands after which an import copies the forks, and the packages without a namespace.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_domain::words::grouped;
use cratekeeper_domain::{Format, Namespace, PackageId};

use crate::print;

/// A prefix is proposed if so many names have it.
const PREFIX_NAMES_MIN: usize = 5;

#[derive(Default)]
pub(super) struct Claims {
    pub(super) commands: BTreeSet<String>,
    /// Number of names in each namespace that could replace their claims.
    prefixes: BTreeMap<String, usize>,
}

/// The namespaces that would contain a package of the old registry which the upstream has, too.
pub(super) struct PublicNames(BTreeSet<String>);

impl PublicNames {
    pub(super) fn new<'a>(ids: impl Iterator<Item = &'a PackageId>) -> PublicNames {
        let mut namespaces = BTreeSet::new();
        for id in ids {
            let namespace = Namespace::suggested_for(id);
            // The claim of a group also takes all groups below it.
            if id.format() == Format::Maven {
                let dots = namespace.match_indices('.');
                namespaces.extend(dots.map(|(end, _)| namespace[..end].to_owned()));
            }
            namespaces.extend(prefix(id));
            namespaces.insert(namespace);
        }
        PublicNames(namespaces)
    }

    /// Returns the commands that make a name ours. They leave all others to the mirror if its namespace has public packages.
    pub(super) fn commands(&self, id: &PackageId, namespace: &str) -> Vec<String> {
        let claim = |what: &str| format!("cratekeeper namespace claim {what}");
        if !self.0.contains(namespace) {
            return vec![claim(namespace)];
        }
        // One package would take the whole scope.
        let rest = id.npm_scope().map(|_| claim(&format!("{namespace} --public")));
        [claim(id.as_str())].into_iter().chain(rest).collect()
    }

    /// Returns a namespace with the beginning of this name, unless a public package is known to be in it.
    pub(super) fn free_prefix(&self, id: &PackageId) -> Option<String> {
        prefix(id).filter(|it| !self.0.contains(it))
    }
}

/// Returns `None` if the name has only one part, or is claimed with its scope or group.
fn prefix(id: &PackageId) -> Option<String> {
    let text = id.as_str();
    if id.format() == Format::Npm && id.npm_scope().is_none() {
        return text.find(['-', '_']).map(|at| format!("{}*", &text[..=at]));
    }
    Some(Namespace::guessed_for(id)).filter(|it| *it != Namespace::suggested_for(id))
}

impl Claims {
    pub(super) fn add(&mut self, commands: Vec<String>, prefix: Option<String>) {
        self.commands.extend(commands);
        if let Some(prefix) = prefix {
            *self.prefixes.entry(prefix).or_default() += 1;
        }
    }

    /// Prints all commands, because people must run each of them.
    pub(super) fn print(&self) {
        if self.commands.is_empty() {
            return;
        }
        print::line(
            "\nClaim the names that are yours, with `--team TEAM` if a team owns them. Then import again:\n",
        );
        for command in &self.commands {
            print::line(format!("  {command}"));
        }
        print::line(
            "\nA scope, a group or a prefix takes all of its names from the mirror. If others publish there, too, claim only your packages.",
        );
        let common = self.prefixes.iter();
        for (prefix, count) in common.filter(|(_, count)| PREFIX_NAMES_MIN <= **count) {
            print::line(format!(
                "`cratekeeper namespace claim '{prefix}'` would replace {} of these claims.",
                grouped(*count)
            ));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn claims_leave_the_neighbors_of_a_fork_to_the_mirror() {
        let id = |text| PackageId::parse(text).unwrap();
        let known = ["npm:@types/node", "npm:ms", "maven:org.example.io:core"].map(id);
        let public = PublicNames::new(known.iter());
        let ids = [
            "npm:@acme/ui",
            "npm:@types/ours",
            "npm:ms",
            "maven:com.acme:kit",
            "maven:org.example:kit",
        ];
        let commands = ids.map(id).map(|id| {
            let commands = public.commands(&id, &Namespace::suggested_for(&id));
            commands.join("; ")
        });
        insta::assert_snapshot!(commands.join("\n"), @r"
        cratekeeper namespace claim npm:@acme
        cratekeeper namespace claim npm:@types/ours; cratekeeper namespace claim npm:@types --public
        cratekeeper namespace claim npm:ms
        cratekeeper namespace claim maven:com.acme
        cratekeeper namespace claim maven:org.example:kit
        ");
    }
}
