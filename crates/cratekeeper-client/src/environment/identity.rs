//! The token of a job. GitLab and Kubernetes pass it like any other, but a job on GitHub must ask for it.

use std::env;

use anyhow::{Context, bail};
use cratekeeper_api::{ExchangedToken, IdentityToken};
use cratekeeper_domain::EXCHANGED_PREFIX;
use serde::Deserialize;
use url::Url;

use crate::client::{Api, CallerToken, http_client_trusting, not_reached, parse, status};

pub(super) const ADVICE: &str = "On GitHub, give the job the permission `id-token: write`. Elsewhere, pass its OIDC token in CRATEKEEPER_TOKEN or CRATEKEEPER_TOKEN_FILE";

#[derive(Deserialize)]
struct GitHubAnswer {
    value: String,
}

/// Returns a client that acts as the job. A token that the caller has passed wins over GitHub's.
pub(super) async fn as_job(api: Api) -> anyhow::Result<Api> {
    match api.token_source() {
        CallerToken::EmptyFile(file) => bail!("the token file {} is empty", file.display()),
        // That of an earlier step may expire soon.
        CallerToken::Passed(token) if !is_exchanged(token) => return Ok(api),
        _ => {}
    }
    let variable = |name| env::var(name).ok().filter(|value| !value.is_empty());
    let Some((service, password)) =
        variable("ACTIONS_ID_TOKEN_REQUEST_URL").zip(variable("ACTIONS_ID_TOKEN_REQUEST_TOKEN"))
    else {
        return Ok(api);
    };

    let requested = request(&service, &password, &api).await;
    let jwt = requested.context("cannot get the OIDC token of this job from GitHub")?;
    let visitor = api.with_token(CallerToken::Missing);
    let exchange = visitor.post(&["trusted_publishing", "tokens"]).body(&IdentityToken { jwt });
    let answer = match exchange.await {
        Err(error) if status(&error).is_some() => {
            // The advice about other tokens would mislead.
            let advice = format!(" ({})", CallerToken::Missing.advice(&visitor.index_url()));
            let reason = error.to_string().replace(&advice, "");
            bail!("the registry rejects the OIDC token of this job: {reason}");
        }
        answer => answer?,
    };
    let ExchangedToken { token, .. } = parse(&answer)?;
    Ok(visitor.with_token(CallerToken::Passed(token)))
}

pub(super) fn is_exchanged(token: &str) -> bool {
    token.starts_with(EXCHANGED_PREFIX)
}

/// Returns whether a token expires with its job: an exchanged one, or an identity token, which has three parts.
pub(super) fn is_of_job(token: &str) -> bool {
    is_exchanged(token) || token.split('.').count() == 3
}

/// The audience is the URL that the user gave. If the registry chose it, it could get a token for the company's cloud.
async fn request(service: &str, password: &str, api: &Api) -> anyhow::Result<String> {
    let mut url = Url::parse(service).context("ACTIONS_ID_TOKEN_REQUEST_URL is not a URL")?;
    url.query_pairs_mut().append_pair("audience", api.url());

    // GitHub Enterprise Server often has the same private CA as the registry.
    let client = http_client_trusting(&url, api.ca_certificates())?;
    let sent = client.get(url.clone()).bearer_auth(password).send().await;
    let answer = sent.map_err(|error| not_reached(error, &url))?;
    let reading = async { answer.error_for_status()?.json::<GitHubAnswer>().await };
    Ok(reading.await.map_err(reqwest::Error::without_url)?.value)
}
