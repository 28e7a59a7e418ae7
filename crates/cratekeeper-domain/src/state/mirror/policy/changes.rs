//! Compares new rules with the denials of a policy. Only the difference is sent to the leader, because all denials do not fit into a message.

use std::collections::BTreeSet;

use super::Policy;
use crate::limits::{DENIALS_MAX, DENIALS_PER_COMMAND_MAX};
use crate::mirror::{Denials, Rule, check_numbers};
use crate::name::Pattern;
use crate::rejection::{Rejection, invalid};

impl Policy {
    /// Returns the names of the denials that `rules` lacks.
    pub fn denials_missing_in(&self, rules: &[Rule]) -> Result<Vec<String>, Rejection> {
        let names = BTreeSet::from_iter(rules.iter().map(|rule| &rule.name));
        let all = self.denials.all().map(|denial| &denial.name);
        let missing = BTreeSet::from_iter(all.filter(|name| !names.contains(name)));
        if missing.len() > DENIALS_PER_COMMAND_MAX {
            return invalid(format!(
                "the new policy would end too many denials: {}, maximum {DENIALS_PER_COMMAND_MAX}. Set `keeps_denials` to keep them, or end them with `cratekeeper policy deny --undo --file`",
                missing.len(),
            ));
        }
        Ok(missing.into_iter().cloned().collect())
    }

    /// Leaves out the denials that this policy already has.
    pub fn without_known_denials(&self, mut rules: Vec<Rule>) -> Result<Vec<Rule>, Rejection> {
        rules.retain(|rule| self.denials.get(&rule.name) != Some(rule));
        let added = rules.iter().filter(|rule| Denials::accepts(rule)).count();
        if added > DENIALS_PER_COMMAND_MAX {
            return invalid(format!(
                "the new policy has too many new or changed denials: {added}, maximum {DENIALS_PER_COMMAND_MAX}. Add them with `cratekeeper policy deny --file`"
            ));
        }
        Ok(rules)
    }

    /// Returns the policy that a dry run tries. New and changed denials stay among its rules, where a replay of the past looks for them.
    #[must_use]
    pub fn proposed(
        &self,
        private_names: Vec<Pattern>,
        rules: Vec<Rule>,
        removed_denials: &[String],
    ) -> Policy {
        let mut proposed = self.clone();
        for name in rules.iter().map(|it| &it.name).chain(removed_denials) {
            proposed.denials.remove(name);
        }
        proposed.private_names = private_names;
        proposed.rules = rules.into_iter().map(|it| (it.name.clone(), it)).collect();
        proposed
    }

    /// Returns the denials with this name, and those that deny the same as `denial` in another spelling.
    pub fn same_denials(&self, name: &str, denial: Option<&Rule>) -> Vec<&Rule> {
        let mut same = Vec::from_iter(self.rule(name).filter(|it| it.is_denial()));
        if let Some(denial) = denial {
            let others = self.rules.values().filter(|it| it.is_denial());
            let similar = others.chain(self.denials.similar_to(denial));
            same.extend(similar.filter(|it| it.name != name && it.is_same_denial(denial)));
        }
        same
    }

    /// Rejects a policy with too many rules, exceptions or denials.
    pub fn check_size(&self) -> Result<(), Rejection> {
        check_numbers(self.rules.values())?;
        let proposed = self.rules.values().filter(|rule| Denials::accepts(rule));
        let denials = self.denials.count() + proposed.count();
        if denials > DENIALS_MAX {
            return invalid(format!(
                "too many denials: {denials}, maximum {DENIALS_MAX}; end those that advisories now cover with `cratekeeper policy deny --undo`"
            ));
        }
        Ok(())
    }
}
