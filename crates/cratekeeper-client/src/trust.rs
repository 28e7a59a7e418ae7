//! `cratekeeper trust …`.

mod advice;
mod issuer;

use std::io::{IsTerminal, Read};

use anyhow::{Context, ensure};
use clap::{Args, Subcommand};
use cratekeeper_api::{
    CrateSettings, CreatedTrust, Explanation, IdentityToken, Issuer, NewSettings, NewTrust,
    PackageSettings, TrustList,
};
use cratekeeper_domain::{Claims, Login, pipeline};
use reqwest::Method;
use serde_json::json;

use super::Output;
use super::package::{call_about, is_crate};
use super::print::{self, commas, line, note, or_dash, table};
use super::typed;
use crate::client::Api;

#[derive(Debug, Subcommand)]
pub(super) enum TrustCommand {
    /// Trust a workflow on GitHub.
    Github {
        /// The repository, such as `acme/anvils`.
        repository: String,
        /// File in `.github/workflows`, such as `release.yml`.
        #[arg(long, value_name = "FILE")]
        workflow: String,
        /// Trust only jobs that use this environment of the repository.
        #[arg(long, value_name = "NAME")]
        environment: Option<String>,
        #[command(flatten)]
        rights: Rights,
    },
    /// Trust a pipeline on GitLab.
    Gitlab {
        /// The project, such as `acme/anvils`.
        project: String,
        /// File that defines the pipeline.
        #[arg(long, default_value = ".gitlab-ci.yml")]
        file: String,
        /// Trust only jobs for protected branches and tags. Default: true, unless the jobs can only read.
        #[arg(long, conflicts_with = "any_branch")]
        protected: bool,
        #[command(flatten)]
        branches: Branches,
        #[command(flatten)]
        rights: Rights,
    },
    /// Trust pods with a service account in Kubernetes.
    Kubernetes {
        /// Namespace and name, such as `ci/release`.
        service_account: String,
        #[command(flatten)]
        rights: Rights,
    },
    /// Trust a job on Jenkins.
    Jenkins {
        /// URL of the job, such as `https://jenkins.example.com/job/release/`.
        url: String,
        #[command(flatten)]
        rights: Rights,
    },
    /// Trust jobs whose OIDC tokens contain certain claims, for example all jobs of a group.
    Claims {
        /// Claim that must match exactly, or up to a final `*`; may be repeated.
        #[arg(long = "claim", value_name = "NAME=VALUE", required = true, value_parser = claim)]
        claims: Vec<(String, String)>,
        #[command(flatten)]
        branches: Branches,
        #[command(flatten)]
        rights: Rights,
    },
    /// Show the pipelines that you trust, or all trusted pipelines with an admin token.
    List {
        /// Show the pipelines of this package instead, no matter who trusts them. Only its owners can see them.
        package: Option<String>,
    },
    /// Stop trusting a pipeline. Its jobs can no longer use the registry, even if they are already running.
    Remove {
        /// ID of the pipeline, as shown by `cratekeeper trust list`.
        #[arg(value_name = "ID")]
        trust: String,
    },
    /// Explain what the registry does with an OIDC token, which this command reads from standard input.
    Explain,
    /// Let only pipelines publish a package, and no one with a token. Only administrators can then add pipelines to it.
    Require {
        /// Name of a crate, or the ID of another package, such as `image:platform/api`.
        package: String,
        /// Allow tokens again. Needs an admin token.
        #[arg(long)]
        off: bool,
    },
}

#[derive(Debug, Default, Args)]
pub(super) struct Branches {
    /// Let GitLab's jobs for unprotected branches and tags publish, too. Everyone who can push a branch can then publish.
    #[arg(long)]
    any_branch: bool,
}

/// What the jobs may do.
#[derive(Debug, Args)]
pub(super) struct Rights {
    /// A crate that the jobs may change, another package such as `image:platform/api`, or a prefix with `*`; may be repeated. Default: every crate,
    /// which needs an admin token.
    #[arg(long = "package", value_name = "PATTERN", value_delimiter = ',')]
    crates: Vec<String>,
    /// publish-new, publish-update, yank, change-owners, read, or read-matching to read only the packages above; may be repeated. A pipeline that you
    /// have trusted before also gets those that it lacks. Default: read and publish-update.
    #[arg(long = "scope", value_name = "SCOPE", value_delimiter = ',')]
    scopes: Vec<String>,
    /// Account as which the jobs act. If it does not exist, it is created. Default: a name such as `github.acme.anvils`.
    #[arg(long = "as", value_name = "LOGIN", value_parser = typed::name())]
    login: Option<String>,
    /// Name of the issuer in the registry's configuration. Default: the only one that fits.
    #[arg(long, value_name = "NAME")]
    issuer: Option<String>,
}

fn claim(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((name, value)) => Ok((name.to_owned(), value.to_owned())),
        None => Err("expected something like `namespace_path=acme`".to_owned()),
    }
}

pub(super) async fn run(command: TrustCommand, api: &Api, output: Output) -> anyhow::Result<()> {
    match command {
        TrustCommand::Github { repository, workflow, environment, rights } => {
            let issuer = rights.issuer(api, "github").await?;
            let claims = pipeline::github(&repository, &workflow, environment.as_deref())?;
            create(&claims, &issuer, Branches::default(), rights, api, output).await
        }
        TrustCommand::Gitlab { project, file, protected, branches, rights } => {
            let issuer = rights.issuer(api, "gitlab").await?;
            let claims = pipeline::gitlab(&issuer.url, &project, &file, protected)?;
            create(&claims, &issuer, branches, rights, api, output).await
        }
        TrustCommand::Kubernetes { service_account, rights } => {
            let issuer = rights.issuer(api, "kubernetes").await?;
            let claims = pipeline::kubernetes(&service_account)?;
            create(&claims, &issuer, Branches::default(), rights, api, output).await
        }
        TrustCommand::Jenkins { url, rights } => {
            let issuer = rights.issuer(api, "jenkins").await?;
            create(&pipeline::jenkins(&url)?, &issuer, Branches::default(), rights, api, output)
                .await
        }
        TrustCommand::Claims { claims, branches, rights } => {
            let issuer = rights.issuer(api, "").await?;
            let claims = claims.into_iter().collect();
            create(&claims, &issuer, branches, rights, api, output).await
        }
        TrustCommand::List { package } => {
            let trusts = api.get(&["trusts"]).query_if_some("package", package).await?;
            print::answer_as(output, &trusts, list)
        }
        TrustCommand::Remove { trust } => {
            let answer = api.delete(&["trusts", &trust]).await?;
            print::answer(output, &answer, || line(format!("removed {trust}")));
            Ok(())
        }
        TrustCommand::Explain => explain(api, output).await,
        TrustCommand::Require { package, off } => require(&package, !off, api, output).await,
    }
}

impl Rights {
    /// Returns the issuer that the caller has chosen, or else the only one that belongs to a CI system.
    async fn issuer(&self, api: &Api, system: &str) -> anyhow::Result<Issuer> {
        let TrustList { issuers, .. } = api.get(&["trusts"]).json().await?;
        issuer::choose(issuers, system, self.issuer.as_deref())
    }
}

async fn create(
    claims: &Claims,
    issuer: &Issuer,
    branches: Branches,
    rights: Rights,
    api: &Api,
    output: Output,
) -> anyhow::Result<()> {
    let login = match &rights.login {
        Some(login) => login.clone(),
        None => Login::of_jobs(&issuer.name, claims)?.to_string(),
    };
    let new = NewTrust {
        login,
        issuer: issuer.name.clone(),
        claims: claims.clone(),
        scopes: rights.scopes.clone(),
        crates: rights.crates.clone(),
        any_branch: branches.any_branch,
    };
    let answer = api.post(&["trusts"]).body(&new).await?;
    print::answer_as(output, &answer, |mut created: CreatedTrust| {
        // Nodes of release 0.7.0 store the claims as they are, and do not return them.
        if created.claims.is_empty() {
            created.claims.clone_from(claims);
        }
        let (id, login) = (&created.id, &created.login);
        let issuer = &issuer.name;
        line(format!(
            "trusted pipeline {id}: jobs of {issuer} with these claims can act as {login}"
        ));
        for claim in arguments(&created.claims) {
            line(format!("  {claim}"));
        }
        if !created.owned_crates.is_empty() {
            let owned = commas(&created.owned_crates);
            line(format!("{login} owns {owned}"));
        }
        let typed = std::env::args().skip(1);
        for advice in advice::about(&created, &rights.crates, &rights.scopes, typed) {
            note(advice);
        }
    })
}

fn list(list: TrustList) {
    table(
        ["ID", "LOGIN", "ISSUER", "CLAIMS", "SCOPES", "CRATES", "BY"],
        list.trusts.into_iter().map(|trust| {
            let mark = if trust.any_branch { " (any branch)" } else { "" };
            [
                trust.id,
                trust.login,
                trust.issuer,
                commas(&arguments(&trust.claims)) + mark,
                commas(&trust.scopes),
                commas(&trust.crates),
                or_dash(trust.created_by),
            ]
        }),
    );
}

/// Formats claims as the command line accepts them.
fn arguments(claims: &Claims) -> Vec<String> {
    let claims = claims.iter().map(|(name, value)| format!("{name}={value}"));
    claims.collect()
}

async fn explain(api: &Api, output: Output) -> anyhow::Result<()> {
    let mut input = std::io::stdin();
    if input.is_terminal() {
        note("Paste the OIDC token of a job, and press Enter and Ctrl-D.");
    }
    let mut jwt = String::new();
    input.read_to_string(&mut jwt).context("cannot read the OIDC token from standard input")?;
    let jwt = jwt.trim().to_owned();
    ensure!(
        !jwt.is_empty(),
        "standard input contains no OIDC token. Run something like `cratekeeper trust explain < FILE`"
    );
    let answer = api.post(&["trusts", "explain"]).body(&IdentityToken { jwt }).await?;
    print::answer_as(output, &answer, |explanation: Explanation| {
        line(format!("issuer: {}", explanation.issuer));
        for claim in arguments(&explanation.claims) {
            line(format!("  {claim}"));
        }
        line(explanation.problem.unwrap_or_else(|| {
            format!(
                "the job matches the trusted pipeline {}, so it can act as {}",
                or_dash(explanation.trust),
                or_dash(explanation.login),
            )
        }));
    })
}

async fn require(package: &str, on: bool, api: &Api, output: Output) -> anyhow::Result<()> {
    let new = if is_crate(package) {
        let krate = CrateSettings { trustpub_only: on };
        json!(NewSettings { krate })
    } else {
        json!(PackageSettings { trustpub_only: on })
    };
    let answer = call_about(package, Method::PATCH, &[], api).body(&new).await?;
    print::answer(output, &answer, || {
        line(if on {
            format!("only pipelines can publish {package}")
        } else {
            format!("tokens can publish {package} again")
        });
    });
    Ok(())
}
