//! Keeps the dependencies of what stays: a version of a file package goes no earlier than the last one that needs it.

mod extracts;
mod graph;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use anyhow::Context;
use cratekeeper_domain::{Event, Format, PackageEvent, PackageId, StreamId};
use cratekeeper_formats::requirements::{Library, Offer, Outline};
use futures::future::BoxFuture;

use crate::app::App;
pub(super) use extracts::Dependencies;
use graph::Graph;

/// The day of a release that stays.
pub(super) const NEVER: u32 = u32::MAX;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Release {
    pub package: PackageId,
    pub version: String,
}

/// The versions of file packages that go. What is not listed stays.
pub(super) type Departures = BTreeMap<PackageId, Vec<Departure>>;
pub(super) type Outlines = BTreeMap<PackageId, Outline>;
type NewVersions = BTreeMap<PackageId, BTreeSet<String>>;

#[derive(Debug, Clone)]
pub(super) struct Departure {
    pub version: Box<str>,
    pub day: u32,
    /// The dependent that has postponed it. Its package may be hidden from a reader.
    pub held_by: Option<Arc<Release>>,
    /// Dependents have a lower one than their dependencies, except in cycles.
    pub order: u32,
}

impl Departure {
    pub(super) fn new(version: &str, day: u32) -> Departure {
        Departure { version: version.into(), day, held_by: None, order: 0 }
    }
}

/// What a pass knows about dependencies. The daily run keeps it up to date, because clients continue to work in the meantime.
#[derive(Default)]
pub(super) struct Protection {
    /// Sequence of the last event that was considered.
    sequence: u64,
    graphs: BTreeMap<Format, Graph>,
    /// Sentences about dependencies that are not known. They name hidden packages, too.
    pub problems: Vec<String>,
}

impl Protection {
    /// `sequence` is that of the newest event before the pass.
    pub(super) fn new(sequence: u64) -> Protection {
        Protection { sequence, ..Protection::default() }
    }

    /// Postpones each departure of a format until nothing needs it anymore. Blocks its thread.
    pub(super) async fn postpone(
        &mut self,
        app: &App,
        format: Format,
        seen: Outlines,
        all: &mut Departures,
    ) {
        if let Err(error) = self.try_postpone(app, format, seen, all).await {
            let own = all.iter_mut().filter(|(id, _)| id.format() == format);
            own.flat_map(|it| it.1).for_each(|it| it.day = NEVER);
            let noun = format.noun();
            self.problems.push(format!(
                "No {noun} loses a version while dependencies are unknown: {error:#}. If a file is lost, repair the blob storage, or remove that version."
            ));
        }
    }

    /// Like [`Protection::postpone`], but fails if dependencies are unknown.
    pub(super) async fn try_postpone(
        &mut self,
        app: &App,
        format: Format,
        seen: Outlines,
        all: &mut Departures,
    ) -> anyhow::Result<()> {
        let own = all.iter_mut().filter(|(id, it)| id.format() == format && !it.is_empty());
        let mut departures = Vec::from_iter(own);
        if format == Format::Image || departures.is_empty() {
            return Ok(());
        }

        let mut graph = Graph::with_capacity(departures.iter().map(|it| it.1.len()).sum());
        for (id, versions) in &departures {
            graph.add_departures(id, versions);
        }
        add_needs(app, format, &mut graph, seen, None).await?;

        graph.postpone(&mut departures);
        self.problems.extend(graph.problems());
        self.graphs.insert(format, graph);
        Ok(())
    }

    /// Returns whether a version must stay, although the pass may have planned to delete it.
    pub(super) fn covers(&self, id: &PackageId, version: &str) -> bool {
        let graph = self.graphs.get(&id.format());
        id.format() != Format::Image && graph.is_none_or(|it| it.stays(id, version))
    }

    /// Protects a version that stays after all, and all that it needs, directly or not.
    pub(super) fn hold(&mut self, id: &PackageId, version: &str) {
        if let Some(graph) = self.graphs.get_mut(&id.format()) {
            graph.hold(id, Some(version));
        }
    }

    /// Protects what the events since the pass need. After an error, the run must end.
    pub(super) async fn catch_up(&mut self, app: &App) -> anyhow::Result<()> {
        let mut new = NewVersions::new();
        // An inventory can include events that the node has written, but not announced yet.
        for read in app.cluster.events_in(self.sequence, u64::MAX) {
            let recorded = read?;
            self.sequence = recorded.sequence;
            if let StreamId::Package(id) = recorded.stream
                && let Event::Package(event) = recorded.event
                && let Some(graph) = self.graphs.get_mut(&id.format())
            {
                graph.follow(&id, &event);
                if let PackageEvent::FilesPublished { upload } = event {
                    new.entry(id).or_default().insert(upload.version);
                }
            }
        }

        for (format, graph) in &mut self.graphs {
            if new.keys().any(|id| id.format() == *format) {
                add_needs(app, *format, graph, Outlines::new(), Some(&new)).await?;
            }
        }
        Ok(())
    }
}

/// Adds what all versions of a format need, or `only` these. [`Protection::catch_up`] follows what has changed since a package was `seen`.
fn add_needs<'a>(
    app: &'a App,
    format: Format,
    graph: &'a mut Graph,
    seen: Outlines,
    only: Option<&'a NewVersions>,
) -> BoxFuture<'a, anyhow::Result<()>> {
    Box::pin(async move {
        let all = app.cluster.read().package_ids()?;
        let mut ids = all.context("this node still prepares its list of packages")?;
        ids.retain(|id| id.format() == format);
        let (mut library, known) = (Library::new(ids.clone()), &app.storage.retention.dependencies);

        for (index, id) in (0..).zip(&ids) {
            if only.is_some_and(|new| !new.contains_key(id)) {
                continue;
            }
            let (package, extract) = known.load(app, id, seen.get(id)).await?;
            let mut steps_left = library.begin(index, extract);
            for version in package.names() {
                if only.is_some_and(|new| !new[id].contains(version)) {
                    continue;
                }
                let needs = loop {
                    let other = match library.needs(index, version, &mut steps_left) {
                        Ok(needs) => break needs,
                        Err(missing) => missing.0,
                    };
                    let parent = &ids[other as usize];
                    library.insert(other, known.load(app, parent, seen.get(parent)).await?.1);
                };
                graph.add_needs(id, version, needs, &ids);
            }
        }

        for id in graph.required_packages() {
            let (package, extract) = known.load(app, &id, seen.get(&id)).await?;
            let mut offer = Offer::new(&id, &package, &extract);
            graph.resolve(&id, |requirement| offer.choose(requirement));
        }
        Ok(())
    })
}
