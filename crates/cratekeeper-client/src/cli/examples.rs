//! The examples at the end of the main commands' help.

use clap::Command;

use crate::node::is_placeholder;

/// Each example belongs to the command with which it begins.
const EXAMPLES: &str = "\
dev --nodes 3
serve --config /etc/cratekeeper/cratekeeper.toml
config init --public-url https://crates.example.com
config check --config /etc/cratekeeper/cratekeeper.toml
certs new --dir certs --host crates.example.com
import nexus+https://old.example.com --from-token-file old-token --dry-run
login https://crates.example.com
setup
setup --undo
account create alice --role publisher
token list
token create ci --name pipeline --scope read --expires 90d
team create platform
team add platform alice
owner add acme-kit team:platform
trust github acme/kit --workflow release.yml --package acme-kit
namespace claim 'acme-*' npm:@acme maven:com.acme
limit 'secret-*' --to team:crypto
publish --registry crates
verify Cargo.lock
package list format:crate
package show acme-kit
package yank acme-kit@0.1.0
package show npm:@acme/ui@2.0.0
file upload firmware/pump@2.1.0 pump.bin
usage 'acme-*'
usage 'image:shop/*'
retention apply rules.toml --dry-run
audit acme-kit@0.1.0
audit Cargo.lock package-lock.json
audit image:shop/api@1.4 --fail-on high
audit --team shop
audit dismiss CVE-2026-1234 'image:shop/*' --reason unreachable --for 90d
recall crates-io/smallvec@1.6.0
recall CVE-2026-1234
recall --file versions.txt --upstream npm
recall --malware --since 2026-11-01
recall npm/debug@4.4.2 --yank --block --reason SEC-77
recall --undo recall-npm-debug-4.4.2.jsonl
sbom upload image:shop/api@1.4 Cargo.lock package-lock.json
docs publish acme-kit@0.1.0
upstream prefetch Cargo.lock
policy explain crates-io/smallvec@1.6.0
policy deny npm/debug@4.4.2 --reason SEC-77
cluster status
events tail
webhook test chat
backup create --to /srv/backup
backup verify /srv/backup
restore --from /srv/backup --config /etc/cratekeeper/cratekeeper.toml
restore --packages-only --from s3://crates-backup/registry";

pub(super) fn with_examples(command: Command) -> Command {
    let own = EXAMPLES.lines().filter(|line| line.split(' ').next() == Some(command.get_name()));
    let own = Vec::from_iter(own.map(|line| format!("  cratekeeper {line}")));
    if own.is_empty() || is_placeholder(&command) {
        return command;
    }

    let heading = *command.get_styles().get_header();
    command.after_help(format!("{heading}Examples:{heading:#}\n{}", own.join("\n")))
}
