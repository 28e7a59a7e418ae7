//! Answers a recall: who has some versions, which releases contain them, and what is not known. This collects the facts from the history, the
//! records of downloads and the other nodes. [`judge_releases`] draws the conclusions.

mod asker;
mod blind_spots;
mod days;
mod evidence;
mod former_upstreams;
mod listing;
mod malware;
mod other_names;
mod pulls;
mod question;
mod sentences;
mod targets;
mod warnings;

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_api::{Recall, RecallQuestion, RecallWarning};
use cratekeeper_base::spawn_blocking;
use cratekeeper_cluster::{DownloadersOfNodes, ReadError};
use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::{Rejection, Release, judge_releases};
use tokio::task::JoinError;
use tokio::time::Instant;

use crate::app::App;
use crate::downloads::Downloader;
pub(crate) use asker::Asker;
pub(crate) use blind_spots::{BlindSpot, blind_spots};
use evidence::Evidence;
use listing::Listing;
use question::Question;
use sentences::Warning;
use targets::Targets;

/// Time for the leader and the other nodes. After it, the answer names what is missing.
const NODES_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum number of releases that a recall looks at. They need about 15 MB.
const RELEASES_MAX: usize = 50_000;

#[derive(Debug, thiserror::Error)]
pub(crate) enum RecallError {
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

pub(crate) async fn answer(
    app: &Arc<App>,
    question: &RecallQuestion,
    asker: Asker,
) -> Result<Recall, RecallError> {
    let asked = Question::parse(app, question, &asker)?;
    let (shared, own) = (Arc::clone(app), asker.clone());
    let work = async move { examine(&shared, asked, own).await };
    asker.in_turn(Box::pin(work)).await
}

async fn examine(app: &Arc<App>, mut asked: Question, asker: Asker) -> Result<Recall, RecallError> {
    let (nodes, is_current) = ask_nodes(app).await?;
    let mut more_warnings = Vec::from_iter((!is_current).then_some(Warning::NoMajority));
    if let Some(since) = asked.malware_since {
        more_warnings.extend(malware::add(app, since, &nodes, &asker, &mut asked).await?);
    }
    let (malware_since, own) = (asked.malware_since, asker.clone());
    let naming = move |app: &App| {
        other_names::add_go_spellings(&app.cluster, &own, &mut asked)?;
        Ok((other_names::about(app, &own, &asked)?, asked))
    };
    let (about_names, complete) = blocking(app, naming).await?;
    more_warnings.extend(about_names);
    let (targets, releases) = Targets::find(app, complete, &asker).await?;
    if releases.len() == RELEASES_MAX {
        more_warnings.push(Warning::TooManyReleases(releases[0].published_ms));
    }
    let evidence = Evidence::read(app, &targets, &releases, &nodes, malware_since).await?;
    let (since_day, sees_people) = (targets.exists_since_ms() / DAY_MS, asker.sees_people());
    let mut recall = blocking(app, move |app| {
        let recalled = |release: &Release| evidence.index.recalled(release);
        let circumstances = evidence.circumstances(app);
        let findings = judge_releases(&releases, &evidence.downloads, &circumstances, recalled);
        let listing = Listing::new(app, &asker, &targets, &releases, &evidence);
        let mut recall = listing.recall(&findings)?;
        let found = warnings::about(app, &asker, &targets, &evidence, &recall.versions);
        let all = more_warnings.into_iter().chain(found);
        recall.warnings = all.map(RecallWarning::from).collect();
        recall.summary = sentences::summary(&recall, asker.is_owner());
        Ok(recall)
    })
    .await?;
    pulls::add(app, &nodes, since_day, sees_people, &mut recall).await?;
    Ok(recall)
}

/// Returns the downloads that the nodes have not written yet, and whether this node has all acknowledged releases.
async fn ask_nodes(app: &App) -> Result<(DownloadersOfNodes, bool), ReadError> {
    let deadline = Instant::now() + NODES_TIMEOUT;
    let cluster = &app.cluster;
    let (nodes, barrier) =
        tokio::join!(cluster.new_downloaders(deadline), cluster.barrier(deadline));
    Ok((nodes?, barrier.is_ok()))
}

/// Returns the releases since a time, each with the name that its downloads have in the records.
fn releases_since(app: &App, since_ms: u64) -> Result<Vec<Release>, ReadError> {
    app.cluster.releases(since_ms, RELEASES_MAX, |url, source| {
        let issuer = app.settings.domain.issuers.get(url)?;
        Some(Downloader::project(issuer, source).as_str().to_owned())
    })
}

/// Runs work that reads the state on another thread.
async fn blocking<T: Send + 'static>(
    app: &Arc<App>,
    work: impl FnOnce(&App) -> Result<T, ReadError> + Send + 'static,
) -> Result<T, RecallError> {
    let shared = Arc::clone(app);
    Ok(spawn_blocking(move || work(&shared)).await??)
}
