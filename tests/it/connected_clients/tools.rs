//! With the manual's settings, cargo-audit and cargo-deny find yanked crates behind a mirror that needs a token.

use cratekeeper_domain::{CRATES_IO, Checksum};
use cratekeeper_tests::{ClientNetwork, Company, Package, PackageUser, require_tools, workspace};

use super::{ENV, SETUP, user_of, write_crate};

/// Without the setting, cargo-audit retries an untrusted certificate forever.
const AUDIT: &str = "timeout 30 cargo audit --url https://advisories.invalid/db --deny yanked";

#[tokio::test(flavor = "multi_thread")]
async fn documented_settings_find_yanked_crates_behind_the_mirror() {
    let company = Company::start().await;
    let Some(empty) = ClientNetwork::new(&company.cluster.scratch, &["cargo"]).await else {
        return;
    };
    if !require_tools(&["cargo-audit", "cargo-deny", "git"]) {
        return;
    }
    let network = empty.with(&company.proxy.url);
    let checksum = Checksum::of(&company.crates_io.add(&Package::new("old", "1.0.0")));
    let yanked = company.crates_io.file("old").replace(r#""yanked":false"#, r#""yanked":true"#);
    company.crates_io.write_file("old", &yanked);

    let mut computers = Vec::new();
    for (name, connect) in [("job", ENV.to_owned()), ("laptop", format!("{SETUP} cargo"))] {
        let plain =
            user_of(&network, name, &company.cluster).with("CRATEKEEPER_SERVER", Company::URL);
        let user =
            company.variables().iter().fold(plain, |user, (name, value)| user.with(name, value));
        write_project(&user, checksum).await;

        let prepare = format!("cd app; {connect}\n{}", first_block("sh"));
        user.refused(&format!("{prepare}{AUDIT}"), &["old 1.0.0", "1 denied warning"]).await;
        computers.push((user, prepare));
    }

    // cargo's cache still has this version as usable.
    company.cli("policy deny crates-io/hex@0.4.3 --reason A-1").ok().await;
    for (user, prepare) in computers {
        user.refused(&format!("{prepare}{AUDIT}"), &["hex 0.4.3", "2 denied warnings"]).await;
        let deny = format!("{prepare}cargo deny check advisories");
        user.refused(&deny, &["cargo update -p hex", "cargo update -p old"]).await;
    }
    assert_eq!(company.proxy.blocked_hosts(), [""; 0]);
}

fn first_block(language: &str) -> String {
    let page = std::fs::read_to_string(workspace().join("docs/cargo/tools.md")).expect("the page");
    page.split("```").find_map(|block| block.strip_prefix(language)).expect("a block").to_owned()
}

/// Writes a project that has locked the yanked crate, and an empty advisory database.
async fn write_project(user: &PackageUser, checksum: Checksum) {
    write_crate(user, "app", "old = '1'\nhex = '0.4'");
    user.write(
        "app/Cargo.lock",
        format!(
            "version = 3\n[[package]]\nname = 'app'\nversion = '1.0.0'\ndependencies = ['old']\n\
        [[package]]\nname = 'old'\nversion = '1.0.0'\nsource = 'registry+{CRATES_IO}'\nchecksum = '{checksum}'\n"
        ),
    );
    user.write("app/.cargo/audit.toml", first_block("toml"));
    user.write("app/deny.toml", "[advisories]\nyanked = 'deny'\ndb-urls = ['https://advisories.invalid/db']\ngit-fetch-with-cli = true\n");
    user.ok("git init --quiet db; mkdir db/crates; touch db/crates/.keep; git -C db add .
        git -C db -c user.name=test -c user.email=test@example.com commit --message empty
        git config --global url.$HOME/.insteadOf https://advisories.invalid/")
        .await;
}
