//! Advice for a command that users know from cargo, or that lacks its first word. clap only suggests similar spellings.

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Command, Error};

/// Replaces the suggestion for an unknown first word, if there is a better one.
pub(crate) fn with_advice(mut error: Error, program: Command) -> Error {
    if error.kind() != ErrorKind::InvalidSubcommand {
        return error;
    }

    // This still fails if a later word is the unknown one.
    let lenient = program.clone().allow_external_subcommands(true).try_get_matches().ok();
    let word = lenient.as_ref().and_then(|matches| matches.subcommand_name());
    let commands = word.map(|word| commands_for(word, &program)).unwrap_or_default();

    if !commands.is_empty() {
        let tips = commands.iter().map(|command| format!("try `{command}`").into());
        error.remove(ContextKind::SuggestedSubcommand);
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(tips.collect()));
    }
    error
}

fn commands_for(word: &str, program: &Command) -> Vec<String> {
    let command = match word {
        "yank" | "unyank" | "remove" => format!("cratekeeper package {word} NAME@VERSION"),
        "unpublish" | "delete" => "cratekeeper package remove NAME@VERSION".to_owned(),
        "list" | "search" | "crate" | "crates" => {
            "cratekeeper package list format:crate".to_owned()
        }
        "show" | "info" | "view" | "versions" => "cratekeeper package show NAME".to_owned(),
        "add" | "install" => format!("cargo {word} --registry REGISTRY NAME"),
        "mirror" | "mirrors" => "cratekeeper upstream list".to_owned(),
        "me" => "cratekeeper whoami".to_owned(),
        _ => {
            let parents = program.get_subcommands().filter(|it| it.find_subcommand(word).is_some());
            return parents.map(|it| format!("cratekeeper {} {word}", it.get_name())).collect();
        }
    };
    vec![command]
}
