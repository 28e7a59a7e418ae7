//! What `--help` shows: the commands in groups, and for each command only options that it uses.

use clap::{Arg, Command, CommandFactory};

use super::Arguments;
use super::examples::with_examples;
use crate::node::{NO_NODE, Node, is_placeholder};
use crate::release::{VERSION, VERSION_WITHOUT_NODE};

/// Every command is in one group, or in [`OTHERS`].
const GROUPS: [(&str, &[&str]); 7] = [
    ("Set up a registry", &["dev", "serve", "config", "certs", "import"]),
    ("Connect a computer or a CI job", &["login", "setup", "whoami", "logout", "env"]),
    ("Publish and use crates", &["publish", "package", "docs", "audit", "verify"]),
    (
        "Manage people and access",
        &["account", "token", "team", "owner", "trust", "namespace", "limit"],
    ),
    ("Manage packages of all formats", &["file", "usage", "retention", "recall", "sbom"]),
    ("Mirror other registries", &["upstream", "policy"]),
    ("Operate a registry", &["cluster", "events", "webhook", "backup", "restore"]),
];
/// Commands that people rarely type. They share one line.
const OTHERS: [&str; 8] =
    ["smoke", "healthcheck", "drain", "rebuild", "metrics", "openapi", "completions", "man"];

const EXAMPLES: &str = "  cratekeeper login https://crates.example.com && cratekeeper setup
  cratekeeper publish --registry crates
  cratekeeper package list format:crate
  cratekeeper package yank acme-kit@0.1.0
  cratekeeper audit Cargo.lock --fail-on high
  cratekeeper recall crates-io/smallvec@1.6.0

`cratekeeper COMMAND --help` explains a command. The manual begins at docs/README.md, in the source code or in /usr/share/doc/cratekeeper.";

/// Commands for which the caller chooses no registry, and the options that they do not need.
const LOCAL: [&str; 12] = [
    "logout",
    "dev",
    "serve",
    "config",
    "certs",
    "healthcheck",
    "drain",
    "rebuild",
    "metrics",
    "openapi",
    "completions",
    "man",
];
const FOR_THE_API: [&str; 3] = ["server", "token_file", "ca_file"];

/// Returns the command line of the program, with or without a node.
pub fn command(node: Option<Node>) -> Command {
    let mut command = match node {
        Some(node) => node.complete(Arguments::command()).version(VERSION.as_str()),
        None => Arguments::command().version(VERSION_WITHOUT_NODE.as_str()),
    };
    let options = command.get_arguments();
    let ignored = options.filter(|option| FOR_THE_API.contains(&option.get_id().as_str()));
    // Scripts can still pass them.
    let ignored: Vec<Arg> = ignored.map(|option| option.clone().hide(true)).collect();
    for name in LOCAL {
        command = command.mut_subcommand(name, |local| local.args(ignored.clone()));
    }
    let overview = overview(&command);
    command.mut_subcommands(with_examples).help_template(format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{overview}{{options}}{{after-help}}"
    ))
}

fn overview(command: &Command) -> String {
    let styles = command.get_styles();
    let (heading, name) = (styles.get_header(), styles.get_literal());
    let is_missing = |listed| command.find_subcommand(listed).is_some_and(is_placeholder);
    let mark = |listed| if is_missing(listed) { "*" } else { "" };

    let mut text = String::new();
    for (group, commands) in GROUPS {
        text.push_str(&format!("{heading}{group}:{heading:#}\n"));
        for listed in commands {
            let found = command.find_subcommand(listed);
            let about =
                found.and_then(Command::get_about).map(ToString::to_string).unwrap_or_default();
            let end = about.find(": ").or_else(|| about.find(". "));
            let about = &about[..end.unwrap_or(about.len())];
            text.push_str(&format!("  {name}{listed:<11}{name:#}{:1} {about}\n", mark(*listed)));
        }
        text.push('\n');
    }

    let others = OTHERS.map(|listed| format!("{listed}{}", mark(listed))).join(", ");
    text.push_str(&format!("{heading}Other commands:{heading:#} {others}\n\n"));
    if command.get_subcommands().any(is_placeholder) {
        text.push_str(&format!("* Not available: {NO_NODE}.\n\n"));
    }
    text.push_str(&format!("{heading}Examples:{heading:#}\n{EXAMPLES}\n\n"));
    text.push_str(&format!("{heading}Options:{heading:#}\n"));
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_overview_shows_every_command_once() {
        let mut command = command(None);
        let help = command.render_help().to_string();
        let (overview, _) = help.split_once("Examples:").expect("examples");
        insta::assert_snapshot!(overview, @"
        A private registry, and mirrors of public ones, for Rust, JavaScript, Python, Java, Go, Ruby, container images and plain files

        Usage: cratekeeper [OPTIONS] <COMMAND>

        Set up a registry:
          dev        * Try Cratekeeper on this machine
          serve      * Run a node
          config     * Create, check and show the configuration of a node
          certs      * Issue certificates for nodes, if you have no other certificate authority
          import       Copy all packages of another registry, and prove that nothing is missing

        Connect a computer or a CI job:
          login        Store the URL of a registry and your token, for all other commands
          setup        Connect the clients on this computer to the registry
          whoami       Show your account, the registry, and what your token allows
          logout       Delete the stored login, and revoke its token
          env          Connect the package managers of a CI job or a shell

        Publish and use crates:
          publish      Publish all crates of a workspace in one step, or none
          package      Show, yank and remove crates, other packages and container images, and see who changed them
          docs         Publish and remove the documentation of crates
          audit        Show the vulnerabilities of a release, a lock file or a team
          verify       Prove that the packages in a lock file are exactly what was published

        Manage people and access:
          account      Manage the accounts of people and machines
          token        Manage the tokens of an account
          team         Manage teams, which own packages together
          owner        Manage the owners of a package
          trust        Let pipelines build and publish without a stored token
          namespace    Decide who can create packages whose names begin with your company's, and keep public names public
          limit        Limit who can read certain packages

        Manage packages of all formats:
          file         Upload plain files, such as firmware and installers
          usage        Show who uses the storage, how fast it grows, and what the retention rules would free
          retention    Show and change the rules that remove old versions and images
          recall       Find who has a bad version and which releases contain it, and withdraw them
          sbom         Store and get the SBOMs (software bills of materials) of releases

        Mirror other registries:
          upstream     Show and manage mirrors of other registries
          policy       Show and change the rules for mirrored packages

        Operate a registry:
          cluster      Show and manage the nodes of the cluster
          events       Show the audit log of the registry
          webhook      Test webhooks, see how far their receivers are, and send events again
          backup     * Create, verify and show backups of the event log
          restore    * Restore a backup to an empty data directory, as the first node of a new cluster

        Other commands: smoke, healthcheck, drain, rebuild*, metrics*, openapi*, completions, man

        * Not available: this program has no node; for the full one, install `cratekeeper-server` without `--no-default-features`, or use the container image.
        ");
        let mut listed: Vec<&str> = GROUPS.iter().flat_map(|(_, names)| *names).copied().collect();
        listed.extend(OTHERS);
        listed.sort_unstable();
        let mut names: Vec<&str> = command.get_subcommands().map(Command::get_name).collect();
        names.retain(|name| *name != "help");
        names.sort_unstable();
        assert_eq!(listed, names);
    }

    #[test]
    fn options_of_a_command_are_apart_from_those_that_choose_a_registry() {
        let help = |line: &[&str]| {
            let shown = command(None).try_get_matches_from(line).expect_err("help");
            shown.to_string()
        };
        let import = help(&["cratekeeper", "import", "--help"]);
        let (own, registry) = import.split_once("\nRegistry:").expect("a heading");
        assert!(own.contains("--from-token-file") && own.contains("--host"), "{own}");
        assert!(registry.contains("--server") && !registry.contains("--host"), "{registry}");
    }
}
