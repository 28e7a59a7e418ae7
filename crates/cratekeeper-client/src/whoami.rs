//! `cratekeeper whoami`: shows the account and the token with which commands call the registry.

use cratekeeper_api::Me;
use reqwest::Method;

use crate::Output;
use crate::client::Api;
use crate::print::{self, commas, harmless_line};

pub(crate) async fn run(api: &Api, output: Output) -> anyhow::Result<()> {
    let answer = api.at_root(Method::GET, &["me"]).header("accept", "application/json").await?;
    print::answer_as(output, &answer, |me| show(me, api.url()))
}

fn show(Me { account, token }: Me, registry: &str) {
    let row = |name: &str, value: &str| harmless_line(format!("{name:<9} {value}"));
    row("account", &account.login);
    row("registry", registry);
    row("role", &account.role);
    row("teams", &commas(&account.teams));

    let Some(token) = token else {
        return row("token", "that of a pipeline's job");
    };
    row("token", &format!("{} ({})", token.name, token.id));
    row("scopes", &commas(&token.scopes));
    if !token.crates.is_empty() {
        row("packages", &commas(&token.crates));
    }
    row("expires", &token.expires_at.map_or_else(|| "never".to_owned(), |time| time.to_string()));
}
