//! Who needs whom in one format. Releases lead to their requirements, and these to the releases that they choose. Only releases that go can be
//! chosen here, because nothing can change for the others.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;
use std::sync::Arc;

use cratekeeper_domain::{PackageEvent, PackageId};
use cratekeeper_formats::requirements::Needs;

use super::{Departure, NEVER, Release};

/// Maximum number of different requirements on a package. Further ones are unclear.
const REQUIREMENTS_MAX: usize = 60_000;
/// Maximum number of sentences of each kind.
const SENTENCES_MAX: usize = 5;

/// There can be millions, so it only has places in the lists of the graph.
struct Vertex {
    package: u32,
    /// Empty for a requirement.
    version: Range<u32>,
    edges: Range<u32>,
    /// The day until which it is needed, or on which it would go.
    day: u32,
    /// The release that has set this day. At first, the vertex itself.
    holder: u32,
}

struct PackageVertices {
    id: PackageId,
    /// What an unclear requirement leads to. Its edges are all releases that go, sorted by their text.
    everything: u32,
    /// Those that are not resolved yet.
    requirements: BTreeMap<String, u32>,
}

#[derive(Default)]
pub(super) struct Graph {
    vertices: Vec<Vertex>,
    edges: Vec<u32>,
    versions: String,
    packages: Vec<PackageVertices>,
    by_name: HashMap<String, u32>,
    /// A sentence for some packages whose requirements are incomplete.
    doubts: BTreeMap<PackageId, String>,
    /// The unclear requirements that have postponed something.
    unclear: BTreeSet<u32>,
}

impl Graph {
    /// Leaves space for requirements, because growing would need the memory twice.
    pub(super) fn with_capacity(departures: usize) -> Graph {
        Graph { vertices: Vec::with_capacity(departures + departures / 2), ..Graph::default() }
    }

    /// Adds a package, and returns its number. All departures must be known before the first needs.
    pub(super) fn add_departures(&mut self, id: &PackageId, departures: &[Departure]) -> u32 {
        let (package, mut sorted) = (self.packages.len() as u32, Vec::from_iter(departures));
        sorted.sort_unstable_by(|one, other| one.version.cmp(&other.version));
        let all = Vec::from_iter(sorted.iter().map(|it| self.push(package, &it.version, it.day)));
        let everything = self.push(package, "", 0);
        self.connect(everything, &all);

        let requirements = BTreeMap::new();
        self.packages.push(PackageVertices { id: id.clone(), everything, requirements });
        self.by_name.insert(id.name().to_owned(), package);
        package
    }

    /// Connects a release with its requirements, which name packages by their index in `ids`.
    pub(super) fn add_needs(
        &mut self,
        id: &PackageId,
        version: &str,
        needs: Needs,
        ids: &[PackageId],
    ) {
        if let Some(reason) = needs.doubt.filter(|_| self.doubts.len() < SENTENCES_MAX) {
            let sentence = format!(
                "The dependencies of `{id}` {version} are not known completely: {reason}. It keeps all versions of the packages that it may need."
            );
            self.doubts.insert(id.clone(), sentence);
        }

        let mut list = Vec::new();
        for need in needs.packages {
            list.extend(self.requirement(&ids[need.package as usize], need.requirement));
        }
        // One release that stays is enough to hold a requirement, so most of them need no vertex.
        list.retain(|at| self.vertex(*at).day != NEVER);
        list.sort_unstable();
        list.dedup();
        if list.is_empty() {
            return;
        }

        let at = self.find(id, Some(version)).unwrap_or_else(|| {
            let known = self.by_name.get(id.name()).copied();
            let package = known.unwrap_or_else(|| self.add_departures(id, &[]));
            self.push(package, version, NEVER)
        });
        self.connect(at, &list);
    }

    /// Returns `None` if nothing of the package goes.
    fn requirement(&mut self, id: &PackageId, clear: Option<String>) -> Option<u32> {
        let everything = self.find(id, None).filter(|at| !self.edges_of(*at).is_empty())?;
        let (package, next) = (self.vertex(everything).package, self.vertices.len() as u32);
        let known = &mut self.packages[package as usize].requirements;
        let text = clear.filter(|it| known.len() < REQUIREMENTS_MAX || known.contains_key(it));
        let at = text.map_or(everything, |it| *known.entry(it).or_insert(next));
        Some(if at == next { self.push(package, "", 0) } else { at })
    }

    /// Returns the packages for which [`Graph::resolve`] must be called.
    pub(super) fn required_packages(&self) -> Vec<PackageId> {
        let required = self.packages.iter().filter(|it| !it.requirements.is_empty());
        required.map(|it| it.id.clone()).collect()
    }

    /// Connects each requirement on a package with the versions that `choose` returns for it, or with all if it is unclear.
    pub(super) fn resolve<'a>(
        &mut self,
        id: &PackageId,
        mut choose: impl FnMut(&str) -> Option<Vec<&'a str>>,
    ) {
        let package = &mut self.packages[self.by_name[id.name()] as usize];
        let everything = package.everything;
        // The work for a package is limited, so each pass must ask in the same order.
        for (text, at) in std::mem::take(&mut package.requirements) {
            let list = choose(&text).map_or(vec![everything], |versions| {
                versions.into_iter().filter_map(|it| self.find(id, Some(it))).collect()
            });
            self.connect(at, &list);
        }
    }

    /// Gives each departure the latest day of the releases that lead to it, and its order.
    pub(super) fn postpone(&mut self, departures: &mut [(&PackageId, &mut Vec<Departure>)]) {
        // The latest ones come first, so no day changes twice.
        let mut all = Vec::from_iter(0..self.vertices.len() as u32);
        all.sort_by_key(|at| Reverse(self.vertex(*at).day));
        for at in &all {
            self.spread(*at);
        }

        let (orders, mut holders) = (self.orders(&all), HashMap::new());
        for (id, versions) in departures {
            for departure in versions.iter_mut() {
                let Some(at) = self.find(id, Some(&departure.version)) else {
                    continue;
                };
                let Vertex { day, holder, .. } = *self.vertex(at);
                (departure.day, departure.order) = (day, orders[at as usize]);
                if holder != at {
                    let named =
                        holders.entry(holder).or_insert_with(|| Arc::new(self.release(holder)));
                    departure.held_by = Some(Arc::clone(named));
                }
            }
        }
    }

    /// Lets a release stay with all that it needs. Without a version, all releases of the package stay.
    pub(super) fn hold(&mut self, id: &PackageId, version: Option<&str>) {
        if let Some(at) = self.find(id, version) {
            self.vertices[at as usize].day = NEVER;
            self.spread(at);
        }
    }

    /// Holds what stays because of an event after the pass. In a cycle, the next plan of its own package would find that too late.
    pub(super) fn follow(&mut self, id: &PackageId, event: &PackageEvent) {
        match event {
            PackageEvent::FilesPublished { upload } => self.hold(id, Some(&upload.version)),
            PackageEvent::KeepSet { release: version, .. }
            | PackageEvent::VersionRestored { version }
            | PackageEvent::DistTagSet { version: Some(version), .. } => {
                self.hold(id, Some(version))
            }
            // After a yank or a removal, requirements can resolve to other versions.
            PackageEvent::VersionMarked { .. } => self.hold(id, None),
            _ => {}
        }
    }

    pub(super) fn stays(&self, id: &PackageId, version: &str) -> bool {
        self.find(id, Some(version)).is_none_or(|at| self.vertex(at).day == NEVER)
    }

    /// Returns sentences about releases that keep all versions of others.
    pub(super) fn problems(&self) -> impl Iterator<Item = String> {
        let unclear = self.unclear.iter().take(SENTENCES_MAX).map(|at| {
            let Release { package, version } = self.release(self.vertex(*at).holder);
            let held = &self.package(*at).id;
            format!("`{package}` {version} keeps all versions of `{held}`, because it is unclear which one it needs.")
        });
        self.doubts.values().cloned().chain(unclear)
    }

    /// Postpones all that a vertex leads to until its own day.
    fn spread(&mut self, start: u32) {
        let (day, mut open) = (self.vertex(start).day, vec![start]);
        while let Some(from) = open.pop() {
            let holder =
                if self.version(from).is_empty() { self.vertex(from).holder } else { from };
            let is_unclear = self.package(from).everything == from;
            for edge in self.vertex(from).edges.clone() {
                let at = self.edges[edge as usize];
                let needed = &mut self.vertices[at as usize];
                if needed.day < day {
                    (needed.day, needed.holder) = (day, holder);
                    self.unclear.extend(is_unclear.then_some(from));
                    open.push(at);
                }
            }
        }
    }

    /// Returns the length of the longest chain of dependents that go before each vertex.
    fn orders(&self, all: &[u32]) -> Vec<u32> {
        // A depth-first search finishes each vertex after those that it leads to, except in cycles.
        let (mut is_open, mut finished) = (vec![false; all.len()], Vec::<u32>::new());
        let mut path = vec![(None::<u32>, all.iter())];
        while let Some((at, edges)) = path.last_mut() {
            let next = edges.find(|it| !is_open[**it as usize] && self.vertex(**it).day != NEVER);
            if let Some(next) = next {
                is_open[*next as usize] = true;
                path.push((Some(*next), self.edges_of(*next).iter()));
            } else {
                finished.extend(*at);
                path.pop();
            }
        }

        let mut orders = vec![0_u32; all.len()];
        for at in finished.into_iter().rev() {
            is_open[at as usize] = false;
            let next = orders[at as usize] + u32::from(!self.version(at).is_empty());
            for needed in self.edges_of(at).iter().filter(|it| is_open[**it as usize]) {
                orders[*needed as usize] = next.max(orders[*needed as usize]);
            }
        }
        orders
    }

    fn push(&mut self, package: u32, text: &str, day: u32) -> u32 {
        let (at, start) = (self.vertices.len() as u32, self.versions.len() as u32);
        self.versions.push_str(text);
        let version = start..self.versions.len() as u32;
        self.vertices.push(Vertex { package, version, edges: 0..0, day, holder: at });
        at
    }

    fn connect(&mut self, at: u32, list: &[u32]) {
        // Most versions need the same as the one before them.
        if !self.edges.ends_with(list) {
            self.edges.extend_from_slice(list);
        }
        let end = self.edges.len() as u32;
        self.vertices[at as usize].edges = end - list.len() as u32..end;
        if self.vertex(at).day == NEVER {
            self.spread(at);
        }
    }

    /// Returns the vertex of a departure. Without a version, returns the one that leads to all departures of the package.
    fn find(&self, id: &PackageId, version: Option<&str>) -> Option<u32> {
        let everything = self.packages[*self.by_name.get(id.name())? as usize].everything;
        let all = self.edges_of(everything);
        version.map_or(Some(everything), |text| {
            Some(all[all.binary_search_by_key(&text, |at| self.version(*at)).ok()?])
        })
    }

    fn vertex(&self, at: u32) -> &Vertex {
        &self.vertices[at as usize]
    }

    fn package(&self, at: u32) -> &PackageVertices {
        &self.packages[self.vertex(at).package as usize]
    }

    fn edges_of(&self, at: u32) -> &[u32] {
        let Range { start, end } = self.vertex(at).edges;
        &self.edges[start as usize..end as usize]
    }

    fn version(&self, at: u32) -> &str {
        let Range { start, end } = self.vertex(at).version;
        &self.versions[start as usize..end as usize]
    }

    fn release(&self, at: u32) -> Release {
        Release { package: self.package(at).id.clone(), version: self.version(at).to_owned() }
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_formats::requirements::Need;

    use super::super::Departures;
    use super::*;

    /// A release such as `a1`, its day, and the releases that it needs. `b?` is an unclear requirement.
    type Case = (&'static str, u32, &'static str);

    fn id(release: &str) -> PackageId {
        PackageId::parse(&format!("npm:{}", &release[..1])).unwrap()
    }

    fn publish(graph: &mut Graph, releases: &[Case]) {
        for (release, _, needed) in releases {
            let ids = Vec::from_iter(needed.split_whitespace().map(id));
            let packages = (0..).zip(needed.split_whitespace());
            let all = packages.map(|(package, it)| Need { package, requirement: Some(it.into()) });
            let needs = Needs { packages: all.collect(), doubt: None };
            graph.add_needs(&id(release), release, needs, &ids);
        }
        for package in graph.required_packages() {
            graph.resolve(&package, |text| {
                let mut named = releases.iter().flat_map(|it| it.2.split(' '));
                named.find(|it| *it == text && !it.ends_with('?')).map(|it| vec![it])
            });
        }
    }

    fn plan(releases: &[Case]) -> (Graph, Vec<String>) {
        let (mut graph, mut departures) = (Graph::default(), Departures::new());
        for (release, day, _) in releases.iter().filter(|it| it.1 != NEVER) {
            departures.entry(id(release)).or_default().push(Departure::new(release, *day));
        }
        for (package, versions) in &departures {
            graph.add_departures(package, versions);
        }
        publish(&mut graph, releases);
        graph.postpone(&mut Vec::from_iter(&mut departures));

        let shown = departures.values().flatten().map(|it| {
            let holder = it.held_by.as_ref().map_or("-", |it| &it.version);
            match it.day {
                NEVER => format!("{} stays by {holder}", it.version),
                day => format!("{} on {day} by {holder}, {}", it.version, it.order),
            }
        });
        (graph, shown.collect())
    }

    #[test]
    fn a_dependency_goes_after_the_last_release_that_needs_it() {
        let (graph, days) = plan(&[
            ("a1", 12, "b1 c1"),
            ("a2", NEVER, "b2 e?"),
            ("b1", 10, "c1"),
            ("b2", 10, "c2"),
            ("c1", 20, ""),
            ("c2", 10, "b2"),
            ("d1", 10, "d2"),
            ("d2", 11, "d1"),
            ("e1", 10, ""),
        ]);
        let expected = [
            "a1 on 12 by -, 0",
            "b1 on 12 by a1, 1",
            "b2 stays by a2",
            "c1 on 20 by -, 2",
            "c2 stays by b2",
            "d1 on 11 by d2, 1",
            "d2 on 11 by -, 0",
            "e1 stays by a2",
        ];
        assert_eq!(days, expected);
        let sentence =
            "`npm:a` a2 keeps all versions of `npm:e`, because it is unclear which one it needs.";
        assert_eq!(Vec::from_iter(graph.problems()), [sentence]);
    }

    #[test]
    fn a_keep_a_restore_or_a_tag_after_the_pass_holds_a_whole_cycle() {
        for event in [
            PackageEvent::KeepSet { release: "b1".into(), reason: Some("in use".into()) },
            PackageEvent::VersionRestored { version: "b1".into() },
            PackageEvent::DistTagSet { tag: "next".into(), version: Some("b1".into()) },
        ] {
            let (mut graph, _) = plan(&[("a1", 10, "b1"), ("a2", 10, ""), ("b1", 10, "a1")]);
            graph.follow(&id("b"), &event);
            assert_eq!(["a1", "a2"].map(|it| graph.stays(&id(it), it)), [true, false], "{event:?}");
        }
    }

    #[test]
    fn a_publish_a_use_or_a_yank_after_the_pass_holds_indirect_needs() {
        let releases = [
            ("a2", 10, "b2"),
            ("a1", 10, "b1"),
            ("b1", 10, "c1"),
            ("b2", 10, "c2"),
            ("b3", 10, "c3"),
            ("c1", 10, ""),
            ("c2", 10, ""),
            ("c3", 10, ""),
            ("c4", 10, ""),
        ];
        let going = |graph: &Graph| {
            let names = releases.iter().map(|it| it.0);
            Vec::from_iter(names.filter(|it| !graph.stays(&id(it), it))).join(" ")
        };
        let (mut graph, _) = plan(&releases);

        publish(&mut graph, &[("n1", NEVER, "a1")]);
        assert_eq!(going(&graph), "a2 b2 b3 c2 c3 c4");
        graph.hold(&id("a"), Some("a2"));
        assert_eq!(going(&graph), "b3 c3 c4");
        graph.hold(&id("b"), None);
        assert_eq!(going(&graph), "c4");
    }
}
