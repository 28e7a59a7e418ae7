//! What a `go.mod` states for retention. `go` loads each version that it names, also those that are marked as indirect.

use super::go_mod::unquoted;
use crate::requirements::{Role, Statements};

pub(crate) fn read(go_mod: &str, to: &mut Statements) -> Option<()> {
    let mut block: Option<String> = None;
    for line in go_mod.lines() {
        let code = line.split("//").next().unwrap_or_default();
        let spaced = code.replace('(', " ( ").replace(')', " ) ");
        let words = Vec::from_iter(spaced.split_whitespace().map(unquoted));
        let (verb, arguments) = match (&block, &words[..]) {
            (_, []) => continue,
            (Some(_), [")"]) => {
                block = None;
                continue;
            }
            (None, [verb, "("]) => {
                block = Some((*verb).to_owned());
                continue;
            }
            (Some(verb), arguments) => (verb.as_str(), arguments),
            (None, [verb, arguments @ ..]) => (*verb, arguments),
        };
        match (verb, arguments) {
            (_, ["(", ")"]) => {}
            ("require", [module, version]) | ("replace", [.., "=>", module, version]) => {
                to.add(Role::Dependency, module, version);
            }
            ("require", _) => return None,
            _ => {}
        }
    }
    Some(())
}
