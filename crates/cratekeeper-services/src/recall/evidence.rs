//! Reads from the records who had the versions of a recall, who had others since, and whose downloads are known at all.

use std::collections::{BTreeSet, HashMap};
use std::ops::ControlFlow;

use cratekeeper_cluster::DownloadersOfNodes;
use cratekeeper_domain::{
    Circumstances, Day, Format, KnownDownloads, Release, Suspect, Timestamp, start_of_day,
};
use cratekeeper_downloads::{
    Coverage, DownloadLogGap, Line, Numbering, Part, Scope, UNNAMED, UNRECORDED_PERSON,
};
use time::Date;

use super::former_upstreams::FormerUpstreams;
use super::lists::ListEvidence;
use super::targets::{Presence, Target, Targets};
use super::{RecallError, oldest_day, today};
use crate::app::App;

/// A project with a warm cache downloads little. So this many earlier days show whether it uses the registry.
pub(super) const EARLIER_DAYS: u32 = 7;

pub(super) struct Evidence {
    pub(super) downloads: KnownDownloads,
    pub(super) index: Index,
    pub(super) lists: ListEvidence,
    pub(super) coverage: Coverage,
    /// Upstreams that are no longer configured, and from which clients got a package with the name of a target.
    pub(super) former_upstreams: BTreeSet<String>,
    first_day: Day,
}

/// Finds the targets by the IDs of their packages.
#[derive(Default)]
pub(super) struct Index(HashMap<String, Wanted>);

/// The targets of one package, by their places.
#[derive(Default)]
struct Wanted {
    all_versions: Vec<usize>,
    by_version: HashMap<String, Vec<usize>>,
    /// Those that someone had so far. Other versions only matter after that.
    held: BTreeSet<usize>,
}

struct Search {
    downloads: KnownDownloads,
    index: Index,
    /// For each place that suspects come from, how its IDs begin. See [`origin`].
    sources: Vec<Vec<String>>,
    former: FormerUpstreams,
    numbers: HashMap<String, u32>,
    numbering: Numbering,
    /// Those of the current line, in order.
    clients: Vec<(u32, bool)>,
}

impl Evidence {
    pub(super) async fn read(
        app: &App,
        targets: &Targets,
        lists: ListEvidence,
        nodes: &DownloadersOfNodes,
        malware_since: Option<Day>,
    ) -> Result<Evidence, RecallError> {
        // A gap can also hide malware that is not among the targets.
        let searched_day = malware_since.unwrap_or_else(today);
        let since_day = searched_day.min(Timestamp(targets.exists_since_ms()).day());
        let first_day = oldest_day().max(since_day.minus(EARLIER_DAYS));
        let search = Search::new(app, targets, first_day);
        let of_targets = targets.0.iter().map(|target| Part::of(&target.about.id));
        let searched = malware_since.into_iter().flat_map(|_| Part::all_packages());
        let scope = Scope {
            first: first_day.into(),
            parts: of_targets.chain(searched).chain([Part::Sources]).collect(),
        };
        let scanning = app.downloaded_by.scan(scope, nodes, search, Search::visit);
        let (found, mut coverage) = scanning.await?;

        let is_audited = |target: &Target| target.format == Format::Npm;
        let audits_count = malware_since.is_some() || targets.0.iter().any(is_audited);
        coverage.gaps.retain(|(day, lack)| {
            since_day <= Day::from(*day) && (audits_count || *lack != DownloadLogGap::Audits)
        });
        Ok(Evidence {
            downloads: found.downloads,
            index: found.index,
            lists,
            coverage,
            former_upstreams: found.former.found,
            first_day,
        })
    }

    /// Returns the time before which the records show nothing.
    pub(super) fn recorded_since_ms(&self) -> u64 {
        if self.coverage.store_failed {
            return self.first_day.start().ms();
        }
        self.coverage.since.map_or(u64::MAX, |it| Timestamp::from(it).whole_seconds().ms())
    }

    pub(super) fn circumstances(&self) -> Circumstances {
        let recorded_since_ms = self.recorded_since_ms();
        let days = self.coverage.gaps.iter().map(|it| Day::from(it.0));
        let since = days.filter(|day| Timestamp(recorded_since_ms).day() <= *day);
        let mut gaps_ms: BTreeSet<u64> = since.map(|day| day.start().ms()).collect();
        for until in self.coverage.silent.values() {
            let from_ms = until
                .map_or(self.first_day.start().ms(), |it| Timestamp::from(it).whole_seconds().ms());
            let later_days = Timestamp(from_ms).day().plus(1).0..=today().0;
            gaps_ms.extend(later_days.map(start_of_day).chain([from_ms]));
        }
        Circumstances { recorded_since_ms, gaps_ms }
    }
}

impl Index {
    fn add(&mut self, place: usize, target: &Target) {
        let wanted = self.0.entry(target.about.id.clone()).or_default();
        if target.versions.is_none() {
            wanted.all_versions.push(place);
        }
        for version in target.versions.iter().flatten() {
            let key = without_build(&target.about.id, version).to_owned();
            wanted.by_version.entry(key).or_default().push(place);
        }
    }

    /// Returns the place of the target that a release is itself.
    pub(super) fn recalled(&self, release: &Release) -> Option<usize> {
        let id = release.package.as_str();
        self.0.get(id)?.places(id, release.version).next()
    }
}

impl Wanted {
    fn places(&self, id: &str, version: &str) -> impl Iterator<Item = usize> {
        let exact = self.by_version.get(without_build(id, version));
        let all = exact.into_iter().flatten().chain(&self.all_versions);
        all.copied()
    }
}

impl Search {
    fn new(app: &App, targets: &Targets, first_day: Day) -> Search {
        let (mut index, mut sources, mut suspects) = (Index::default(), Vec::new(), Vec::new());
        for (place, target) in targets.0.iter().enumerate() {
            let origins = origins(app, target);
            let known = sources.iter().position(|other| *other == origins);
            let source = known.unwrap_or_else(|| {
                sources.push(origins);
                sources.len() - 1
            });
            index.add(place, target);
            suspects.push(Suspect {
                source,
                exists_since_ms: target.exists_since_ms(),
                is_known: target.presence != Presence::NeverSeen
                    && (target.about.known || !target.is_own),
                first: target.first,
                uses_ms: target.uses_ms.clone(),
            });
        }

        let without_name = [
            (UNNAMED.to_owned(), KnownDownloads::UNNAMED),
            (UNRECORDED_PERSON.to_owned(), KnownDownloads::UNRECORDED_PERSON),
        ];
        Search {
            downloads: KnownDownloads::new(suspects, first_day.0.into()),
            index,
            sources,
            former: FormerUpstreams::new(app, targets),
            numbers: without_name.into(),
            numbering: Numbering::default(),
            clients: Vec::new(),
        }
    }

    fn visit(&mut self, date: Date, line: Line<'_>) -> ControlFlow<()> {
        let ((id, version), day) = (line.package_and_version(), u64::from(Day::from(date).0));
        if let Some(source) = line.source() {
            self.visit_source(origin(source), day, line);
        }

        if self.index.0.contains_key(id) {
            self.visit_version(id, day, line);
        }
        for current in self.former.current_ids(id) {
            // The history has this download under the former name.
            for suspect in self.index.0[&current].places(&current, version) {
                self.downloads.doubt_first_download(suspect, day);
            }
            self.visit_version(&current, day, line);
        }
        ControlFlow::Continue(())
    }

    fn visit_source(&mut self, origin: &str, day: u64, line: Line<'_>) {
        for source in 0..self.sources.len() {
            if self.sources[source].iter().any(|other| other == origin) {
                self.read_clients(line);
                for (client, _) in &self.clients {
                    self.downloads.add_source(*client, source, day);
                }
            }
        }
    }

    fn visit_version(&mut self, id: &str, day: u64, line: Line<'_>) {
        let Some(wanted) = self.index.0.get_mut(id) else {
            return;
        };
        let suspects = Vec::from_iter(wanted.places(id, line.package_and_version().1));
        wanted.held.extend(&suspects);
        if wanted.held.is_empty() {
            return;
        }

        self.read_clients(line);
        self.clients.sort_unstable();
        for suspect in &suspects {
            self.downloads.add(*suspect, day, &self.clients);
        }
        if suspects.is_empty() {
            for suspect in &self.index.0[id].held {
                self.downloads.add_other(*suspect, day, &self.clients);
            }
        }
    }

    fn read_clients(&mut self, line: Line<'_>) {
        let number_of = |name: &str| match self.numbers.get(name) {
            Some(number) => *number,
            None => {
                let number = self.downloads.add_client(name);
                self.numbers.insert(name.to_owned(), number);
                number
            }
        };
        let clients = self.numbering.clients(line, number_of);
        self.clients.clear();
        self.clients.extend(
            clients.map(|(client, how)| (client, how == cratekeeper_downloads::Evidence::Download)),
        );
    }
}

/// Returns the origins of the downloads which show that a client would get the target here, and with its name. A client can get our own
/// packages here, but public ones elsewhere.
fn origins(app: &App, target: &Target) -> Vec<String> {
    let mut origins = vec![origin(&target.about.id).to_owned()];
    if target.is_own && target.format == Format::Crate {
        origins.extend(app.mirrors.all().map(|it| format!("{}/", it.name)));
    } else if target.is_own && !target.format.facts().mirrors_paths {
        let all = app.mirrors.all_public();
        let public = all.filter(|it| it.upstream.format() == target.format);
        origins.extend(public.map(|it| format!("{}/", it.name)));
    }
    origins
}

/// Returns how an ID begins: `npm/` for an upstream, `npm:` for a format of ours, and nothing for our crates.
fn origin(id: &str) -> &str {
    id.find([':', '/']).map_or("", |end| &id[..=end])
}

/// Clients can leave out the build metadata when they download one of our crates.
fn without_build<'a>(id: &str, version: &'a str) -> &'a str {
    match version.split_once('+') {
        Some((numbers, _)) if origin(id).is_empty() => numbers,
        _ => version,
    }
}
