//! Answers a recall: who has some versions, which releases contain them, and what is not known. This collects the facts from the history, the
//! records of downloads, the lists of contents and the other nodes. [`judge_releases`] draws the conclusions.

mod advisories;
mod answer;
mod asker;
mod blind_spots;
mod evidence;
mod former_upstreams;
mod json;
mod listing;
mod lists;
mod malware;
mod other_names;
mod pulls;
mod question;
mod releases;
mod sentences;
mod spread;
mod targets;
mod warnings;

use std::collections::HashSet;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use answer::Answer;
pub use asker::RecallScope;
pub use blind_spots::blind_spots;
use bytes::Bytes;
use cratekeeper_api::{Recall, RecallQuestion, RecallWarning};
use cratekeeper_cluster::{DownloadersOfNodes, ReadError};
use cratekeeper_domain::{Day, Finding, Rejection, Releases, add_listed, judge_releases};
use cratekeeper_downloads::RECORDED_DAYS;
use evidence::Evidence;
use futures::Stream;
pub use listing::Limits;
use listing::Listing;
use lists::ListEvidence;
pub use malware::MalwareInUse;
use question::Question;
pub use question::{Package, is_path};
use releases::releases_since;
use sentences::Warning;
pub use spread::{Spread, spreads};
use targets::Targets;
use time::OffsetDateTime;
use tokio::sync::mpsc;
use tokio::task::JoinError;
use tokio::time::Instant;

use crate::app::App;
use crate::audit::sboms::Verdicts;

/// Time for the leader and the other nodes, and for the survey. After it, the answer names what is missing.
const NODES_TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Debug, thiserror::Error)]
pub enum RecallError {
    #[error(transparent)]
    Rejected(#[from] Rejection),
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error("too many recalls are waiting on this node; try again in a minute")]
    Busy,
    #[error("cannot read the records of downloads at the moment; try again")]
    NoStore,
    #[error("the recall ended unexpectedly")]
    Failed(#[from] JoinError),
}

/// Answers with the default limits.
pub async fn answer(
    app: &Arc<App>,
    question: &RecallQuestion,
    asker: RecallScope,
) -> Result<Recall, RecallError> {
    let examining = examine(
        Arc::clone(app),
        Question::parse(app, question, &asker)?,
        asker.clone(),
        Limits::DEFAULT,
    );
    let work = async move { examining.await?.in_one_part().await };
    asker.in_turn(Box::pin(work)).await
}

/// Returns the pieces of the JSON of an answer, once the first one is ready.
pub async fn answer_as_json(
    app: &Arc<App>,
    question: &RecallQuestion,
    asker: RecallScope,
    limits: Limits,
) -> Result<impl Stream<Item = io::Result<Bytes>> + use<>, RecallError> {
    let asked = Question::parse(app, question, &asker)?;
    let examining = examine(Arc::clone(app), asked, asker.clone(), limits);
    let (sender, mut pieces) = mpsc::channel(1);
    let work = async move {
        let written = json::write(examining.await?, sender).await;
        written.inspect_err(|error| tracing::warn!(%error, "cannot list the releases of a recall"))
    };
    let first = tokio::select! {
        Some(piece) = pieces.recv() => piece,
        Err(error) = asker.in_turn(Box::pin(work)) => return Err(error),
    };
    Ok(json::text(first, pieces))
}

async fn examine(
    shared: Arc<App>,
    mut asked: Question,
    asker: RecallScope,
    limits: Limits,
) -> Result<Answer, RecallError> {
    let app = &shared;
    let (nodes, is_current) = ask_nodes(app).await?;
    let lists_revision = app.cluster.read().sboms_revision()?;
    app.audit.sboms.wait_for_lists(lists_revision).await;
    let mut more_warnings = Vec::from_iter((!is_current).then_some(Warning::NoMajority));
    let mut verdicts = None;
    if let (Some(since), Some(visibility)) = (asked.malware_since, asker.visibility()) {
        let survey = verdicts.insert(Verdicts::fresh(app, visibility.clone()).await);
        more_warnings.extend(survey.lacks_versions().then_some(Warning::UnreadDependencies));
        more_warnings.extend(malware::add(app, since, &nodes, &asker, &mut asked).await?);
    } else if let Some(visibility) = asker.visibility().filter(|_| !asked.advisories.is_empty()) {
        let (found, is_exact) =
            Verdicts::within(app, visibility.clone(), Some(NODES_TIMEOUT)).await;
        more_warnings.extend((!is_exact).then_some(Warning::UnreadDependencies));
        verdicts = Some(found);
    }
    let (malware_since, own) = (asked.malware_since, asker.clone());
    let naming = move |app: &App| -> Result<_, RecallError> {
        let mut warnings = advisories::add_downloaded(app, &own, &mut asked)?;
        other_names::add_go_spellings(&app.cluster, &own, &mut asked)?;
        other_names::add_folders(&app.cluster, &own, &mut asked)?;
        warnings.extend(other_names::about(app, &own, &asked)?);
        Ok((warnings, asked))
    };
    let (about_names, complete) = app.compute(naming).await?;
    more_warnings.extend(about_names);

    let (mut targets, reader) = (Targets::find(app, complete, &asker).await?, asker.clone());
    if targets.can_be_crates() {
        app.audit.sboms.wait_for_crates(&app.cluster).await;
    }
    let searching = move |app: &App| -> Result<_, RecallError> {
        let wants_malware = malware_since.is_some();
        let found =
            ListEvidence::find(app, &reader, &mut targets, verdicts.as_ref(), wants_malware)?;
        Ok((found, targets))
    };
    let (lists, searched) = app.compute(searching).await?;
    let evidence = Evidence::read(app, &searched, lists, &nodes, malware_since).await?;
    let mut listing = Listing::new(Arc::clone(app), asker, searched, evidence);

    // One task builds and frees the table of releases, so it ends with this step.
    app.compute(move |app| {
        let (releases, cut_ms) = releases_since(app, listing.since_ms(), &listing.evidence.lists)?;
        more_warnings.extend(cut_ms.map(Warning::TooManyReleases));
        let findings = judge(app, &releases, &listing.evidence);
        let mut rest = listing.choose(&releases, &findings, limits)?;

        let (asker, targets) = (&listing.asker, &listing.targets);
        let found = warnings::about(app, asker, targets, &listing.evidence, &rest.versions);
        let all = more_warnings.into_iter().chain(found);
        rest.warnings = all.map(RecallWarning::from).collect();
        // Mirrors and lists can lack the same advisories.
        let mut seen = HashSet::new();
        rest.warnings.retain(|it| seen.insert(it.text.clone()));
        Ok(Answer::new(listing, nodes, rest))
    })
    .await
}

fn judge(app: &App, releases: &Releases, evidence: &Evidence) -> Vec<Option<Finding>> {
    let issuers = &app.settings.domain.issuers;
    let mut findings = judge_releases(
        releases,
        &evidence.downloads,
        &evidence.circumstances(),
        |release| evidence.index.recalled(release),
        |name| issuers.values().any(|it| it == name),
    );
    if !evidence.lists.releases.is_empty() {
        add_listed(releases, &mut findings, |it| Some(evidence.lists.of(it)?.target));
    }
    findings
}

/// Returns the downloads that the nodes have not written yet, and whether this node has all acknowledged releases.
async fn ask_nodes(app: &App) -> Result<(DownloadersOfNodes, bool), ReadError> {
    let deadline = Instant::now() + NODES_TIMEOUT;
    let cluster = &app.cluster;
    let (nodes, barrier) =
        tokio::join!(cluster.new_downloaders(deadline), cluster.barrier(deadline));
    Ok((nodes?, barrier.is_ok()))
}

fn today() -> Day {
    OffsetDateTime::now_utc().date().into()
}

/// Returns the first day that can have a record.
fn oldest_day() -> Day {
    today().minus(RECORDED_DAYS)
}
