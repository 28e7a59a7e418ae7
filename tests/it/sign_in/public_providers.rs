//! A node refuses a provider or an issuer at which everyone can create an account, unless claims keep strangers out.

use cratekeeper_tests::Cli;

const GITHUB: &str = "https://token.actions.githubusercontent.com";
const GITLAB: &str = "https://gitlab.com";
const GOOGLE: &str = "https://accounts.google.com";
const PERSONAL: &str = "9188040d-6c67-4c5b-b112-36a304b66dad";

/// Checks the configuration of a single node, which needs no `[peer]`. Without `--online`, that sends no requests.
fn check(settings: &[String]) -> Cli {
    let single = [
        "http.public_url=https://crates.example.com",
        "cluster.id=example",
        "tarballs.kind=disk",
        "tarballs.directory=/var/lib/cratekeeper/tarballs",
    ];
    let all = single.into_iter().chain(settings.iter().map(String::as_str));
    Cli::new("config check").args(all.flat_map(|setting| ["--set", setting]))
}

fn settings(section: &str, url: &str, claim: &str) -> Vec<String> {
    let mut settings = match section {
        "sign_in" => vec![format!("sign_in.issuer={url}"), "sign_in.client_id=a".to_owned()],
        _ => vec![format!("{section}.url={url}")],
    };
    settings.extend((!claim.is_empty()).then(|| format!("{section}.required_claims={claim}")));
    settings
}

#[tokio::test(flavor = "multi_thread")]
async fn a_single_node_needs_no_settings_for_peers() {
    check(&[]).ok().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn public_providers_need_claims_that_name_the_company() {
    let microsoft = |tenant: &str| format!("https://login.microsoftonline.com/{tenant}/v2.0");

    for (section, url, claim) in [
        ("sign_in", GOOGLE, ""),
        ("sign_in", GOOGLE, "email_verified=true"),
        ("sign_in", GOOGLE, "hd=example.com|*"),
        ("sign_in", "https://GitLab.com:443/", ""),
        ("sign_in", &microsoft("common"), ""),
        ("sign_in", &microsoft("organizations"), ""),
        ("sign_in", &microsoft(PERSONAL), &format!("tid={PERSONAL}")),
        ("issuer.ci", GITLAB, "ref_protected=true"),
        ("issuer.ci", GITLAB, "project_path=acme*"),
        ("issuer.ci", GITHUB, "sub=repo:*"),
        ("issuer.ci", GOOGLE, ""),
    ] {
        let refused = check(&settings(section, url, claim)).fails().await;
        let advice = format!("create an account at {url}. Set {section}.required_claims.");
        assert!(refused.contains(&advice), "{refused}");
    }

    for (section, url, claim) in [
        ("sign_in", GOOGLE, "hd=example.com|example.org"),
        ("sign_in", GITLAB, "groups_direct=acme|acme/*"),
        ("sign_in", &microsoft("00000000-0000-0000-0000-000000000000"), ""),
        ("issuer.ci", GITLAB, "project_path=acme/*|tools/*"),
        ("issuer.ci", GITHUB, "repository_owner=acme"),
        ("issuer.ci", &format!("{GITHUB}/acme"), ""),
        ("issuer.ci", "https://gitlab.example.com", ""),
    ] {
        check(&settings(section, url, claim)).ok().await;
    }
}
