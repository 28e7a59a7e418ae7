//! `cratekeeper publish` sends crates only to the registry that was named, and verifies the code that it sends.

use cratekeeper_tests::{ClientNetwork, Company, Package, PackageUser, Scratch, Setup};
use insta::assert_snapshot;

use super::company::{employee, employee_with_ca, lines_with, start};
use super::{SETUP, cargo_registry};

const PUBLISH: &str = "cd ~/shop; $PROGRAM publish --allow-dirty";

/// Writes a crate of the workspace `shop`. `rest` continues the table `[package]`.
fn write_member(user: &PackageUser, name: &str, rest: &str, code: &str) {
    user.write("shop/Cargo.toml", "[workspace]\nresolver = '2'\nmembers = ['crates/*']");
    let manifest =
        format!("[package]\nname = '{name}'\nversion = '1.0.0'\nedition = '2021'\n{rest}");
    user.write(&format!("shop/crates/{name}/Cargo.toml"), manifest);
    user.write(&format!("shop/crates/{name}/src/lib.rs"), code);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_crate_goes_only_to_the_registry_that_was_named() {
    let Some((company, network)) = start().await else { return };
    let user = employee(&company, &network, "alice").await;
    user.write(".cargo/config.toml", cargo_registry("staging", "https://staging.invalid"));
    write_member(&user, "any", "", "");
    write_member(&user, "early", "publish = ['staging']", "");
    write_member(&user, "never", "publish = false", "");
    write_member(&user, "open", "publish = ['crates-io']", "");

    let mut errors = String::new();
    for options in [
        "--registry staging",
        "--registry crates-io",
        "--registry typo",
        "-p early",
        "-p early --registry crates",
        "-p never",
    ] {
        errors += &user.refused(&format!("{PUBLISH} {options}"), &[]).await.stderr;
    }
    let by_default = format!("export CARGO_REGISTRY_DEFAULT=staging; {PUBLISH} -p any");
    errors += &user.refused(&by_default, &[]).await.stderr;
    assert_snapshot!(errors, @"
    error: cannot publish: `staging` is sparse+https://staging.invalid/index/, but this command calls https://crates.example.com. Choose the registry with `--server` or `cratekeeper login`
    error: cannot publish: `crates-io` is crates.io, which needs `cargo publish`
    error: cannot publish: `typo` is not in cargo's configuration. The name of https://crates.example.com is `crates`
    error: cannot publish early 1.0.0: its registry `staging` is sparse+https://staging.invalid/index/, but this command calls https://crates.example.com. Choose the registry with `--server` or `cratekeeper login`
    error: cannot publish early 1.0.0: `publish` in its Cargo.toml does not allow it
    error: cannot publish never 1.0.0: `publish` in its Cargo.toml does not allow it
    error: cannot publish any 1.0.0: cargo's default registry `staging` is sparse+https://staging.invalid/index/, but this command calls https://crates.example.com. Choose the registry with `--server` or `cratekeeper login`. To publish here, add `--registry crates`
    ");
    user.refused(&format!("{PUBLISH} -- --registry staging"), &["`staging` is"]).await;
    user.refused(
        &format!("{PUBLISH} -- --index=sparse+https://staging.invalid/"),
        &["`--index` is"],
    )
    .await;
    user.ok(&format!("{by_default} --dry-run --no-verify -- --index {}", Company::INDEX)).await;

    write_member(&user, "lost", "publish = ['acme']", "");
    let unclear = user.refused(PUBLISH, &[]).await;
    assert_snapshot!(lines_with(&unclear, "error"), @"error: cannot publish lost 1.0.0: its registry `acme` is not in cargo's configuration. The name of https://crates.example.com is `crates`. Define its registry, or add `--exclude lost`");
    user.ok("rm -r shop/crates/lost").await;

    // The login is enough for the mirror, and its token is not for build scripts.
    write_member(&user, "any", "[dependencies]\nhex = '0.4'", "");
    let script = r#"fn main() { assert!(std::env::vars().all(|it| !it.1.starts_with("ck_"))) }"#;
    user.write("shop/crates/any/build.rs", script);
    assert_snapshot!(user.ok(&format!("unset TOKEN; {PUBLISH}")).await.stdout, @"
    Registry: https://crates.example.com
    Published any 1.0.0
    ");

    // As behind a port forward, cargo knows only the public address: from `--index`, and then from its settings.
    let direct = format!("https://{}", company.cluster.nodes[0].http);
    let _network = network.with(&direct);
    let publish =
        format!("export CRATEKEEPER_TOKEN=$TOKEN; {PUBLISH} --server {direct} --ca-file $CA");
    let needs = "[dependencies]\nbase = { path = '../base', version = '1', registry = 'crates' }";
    write_member(&user, "base", "", "");
    write_member(&user, "top", needs, "");
    user.ok(&format!("{publish} --no-verify -- --index {}", Company::INDEX)).await;
    user.ok(&format!("{SETUP} cargo; {publish} -- --registry crates")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_release_after_a_dry_run_is_verified_with_its_own_code() {
    let Some((company, network)) = start().await else { return };
    let user = employee_with_ca(&company, &network, "alice").await;
    let publish = format!("{PUBLISH} --registry crates");
    let needs = "[dependencies]\nbase = { path = '../base', version = '1', registry = 'crates' }";
    write_member(&user, "base", "", "pub fn old() {}");
    write_member(&user, "top", needs, "pub use base::old;");
    user.ok(&format!("{SETUP} cargo; {publish} --dry-run")).await;

    write_member(&user, "base", "", "pub fn new() {}");
    user.refused(&publish, &["unresolved import `base::old`"]).await;
    write_member(&user, "top", needs, "pub use base::new;");
    user.ok(&format!("{publish}; tar -tf target/package/top-1.0.0.crate | grep Cargo.lock")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_name_of_a_workspace_member_does_not_reach_crates_io() {
    let Some((company, network)) = start().await else { return };
    let user = employee_with_ca(&company, &network, "alice").await;
    write_member(&user, "secret", "", "");
    write_member(
        &user,
        "top",
        "[dependencies]\nsecret = { path = '../secret', version = '1' }",
        "",
    );

    let refused =
        user.refused(&format!("{SETUP} cargo > plan; {PUBLISH} --registry crates"), &[]).await;
    assert_snapshot!(lines_with(&refused, "registry"), @r#"
    error: cannot publish top 1.0.0: its dependency `secret` has no `registry`, so it would come from crates.io.
    Next to `path`, add `registry = "crates"`. If the dependency is public, write `publish = ["crates-io"]` in its own Cargo.toml
    "#);
    assert!(company.crates_io.requests().iter().all(|it| !it.path.contains("secret")));

    company.crates_io.add(&Package::new("open", "1.0.0"));
    let needs = "[dependencies]\nopen = { path = '../open', version = '1' }
        [dev-dependencies]\nsecret.path = '../secret'";
    write_member(&user, "top", needs, "");
    let only_top = format!("{PUBLISH} --no-verify --dry-run -p top");
    write_member(&user, "open", "", "");
    assert_snapshot!(lines_with(&user.ok(&only_top).await, "will take"), @r#"warning: top 1.0.0 will take `open` from crates.io. If that crate is private, add `registry = "crates"` next to `path`"#);
    write_member(&user, "open", "publish = ['crates-io']", "");
    assert_eq!(lines_with(&user.ok(&only_top).await, "will take"), "");

    user.ok(&format!("{PUBLISH} --no-verify -p secret")).await;
    write_member(
        &user,
        "top",
        "[dev-dependencies]\nsecret = { path = '../secret', version = '1' }",
        "",
    );
    assert_snapshot!(lines_with(&user.refused(&only_top, &[]).await, "error"), @"error: cannot publish top 1.0.0: its dependency `secret` has no `registry`, so it would come from crates.io. If you remove its `version`, cargo leaves it out.");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_release_keeps_the_aliases_credentials_and_cache_of_cargo() {
    let alias = "sparse+https://crates.example.com/old/crates/";
    let setup = Setup::nodes(1).set("registry.own_index_aliases", vec![alias]);
    let company = Company::start_in(Scratch::new(), setup, |_| {}).await;
    let Some(empty) = ClientNetwork::new(&company.cluster.scratch, &["cargo"]).await else {
        return;
    };
    let network = empty.with(&company.proxy.url);
    let user = employee_with_ca(&company, &network, "alice").await;

    user.write(
        ".cargo/config.toml",
        format!("[registries.old]\nindex = '{alias}'\ncredential-provider = 'cargo:token'"),
    );
    let needs = "[dependencies]\nbase = { path = '../base', version = '1', registry = 'old' }";
    write_member(&user, "base", "publish = ['old']", "");
    write_member(&user, "top", &format!("publish = ['old']\n{needs}"), "");
    // cbindgen also runs cargo from a build script.
    let script = r#"fn main() {
        let search = std::process::Command::new(env!("CARGO")).args(["search", "--registry=crates", "a"]).status();
        assert!(search.unwrap().success());
    }"#;
    user.write("shop/crates/top/build.rs", script);
    user.ok(&format!("{SETUP} cargo; echo $TOKEN | cargo login --registry old")).await;
    user.ok(&format!("{PUBLISH} --registry old --dry-run --no-verify")).await;
    assert_snapshot!(user.ok(PUBLISH).await.stdout, @"
    Registry: https://crates.example.com
    Published 2 versions in one step: base 1.0.0, top 1.0.0
    ");

    // The cache becomes that of a job which has fetched from crates.io itself.
    user.ok("cd app; cargo fetch; rm ~/.cargo/*.toml
        mirror=$(ls ~/.cargo/registry/cache/*/hex-* | xargs dirname | xargs basename)
        for part in ~/.cargo/registry/index ~/.cargo/registry/cache; do mv $part/$mirror $part/index.crates.io-1949cf8c6b5b557f; done
        $PROGRAM publish --allow-dirty --no-verify --dry-run -- --offline
        echo net.offline = true > ~/.cargo/config.toml
        $PROGRAM publish --allow-dirty --no-verify").await;
}
