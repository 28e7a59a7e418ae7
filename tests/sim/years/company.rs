//! What the company does each day, and what it may expect: nothing is marked or deleted that it has used lately, and nothing is gone before its day.

use std::collections::BTreeMap;

use cratekeeper_domain::{Event, ImageEvent, PackageEvent, RecordedEvent, StreamId};

use super::catalog::{self, Build};
use super::incident::Incident;
use super::script::{Script, Step};
use super::today;
use crate::dice::Dice;
use crate::stage::Stage;
use crate::wire::call;

/// A build that is in use is downloaded up to this many times, always on the last workday on which it must not be marked.
const USES: u32 = 3;

pub(super) struct Company {
    dice: Dice,
    /// Days from one workday to the next.
    interval: u32,
    /// By package and release. Those that are deleted are missing.
    builds: BTreeMap<(String, String), PublishedBuild>,
    published: u64,
    /// Of the last event that was checked.
    sequence: u64,
}

struct PublishedBuild {
    build: Build,
    uses_left: u32,
    /// The last use that no crash can forget.
    used_on: u32,
    /// Later uses, each with the node that has seen it.
    unshared: Vec<(u32, usize)>,
    /// While a rule has marked it.
    delete_on: Option<u32>,
}

impl Company {
    pub(super) fn new(seed: u64, interval: u32) -> Company {
        Company {
            dice: Dice::new(seed, "company"),
            interval,
            builds: BTreeMap::new(),
            published: 0,
            sequence: 0,
        }
    }

    pub(super) fn published(&self) -> u64 {
        self.published
    }

    /// Plans the downloads, restores and publishes of the day with this number.
    pub(super) fn work(&mut self, stage: &Stage, number: u32, incident: &Incident) -> Script {
        let mut nodes = stage.running();
        nodes.retain(|one| Some(*one) != incident.away());
        let (mut script, day) = (Script::default(), today(stage));

        for known in self.builds.values_mut() {
            let node = *self.dice.pick(&nodes);
            let ends_now = |last_day: u32| (day..day + self.interval).contains(&last_day);
            let is_last_chance = known.delete_on.is_some_and(|it| ends_now(it - 1));
            if is_last_chance && self.dice.chance(0.07) {
                script.add(stage.name(node), known.restore(stage));
            } else if is_last_chance && self.dice.chance(0.07) {
                stage.board.count("uses of marked releases");
                known.download(stage, &mut script, node, incident.silent());
            } else if known.uses_left > 0 && ends_now(known.needed_until()) {
                known.uses_left -= 1;
                known.download(stage, &mut script, node, incident.silent());
            }
        }

        nodes.retain(|one| !incident.refuses_uploads(*one));
        for (build, requests) in catalog::builds(stage, number) {
            let node = *self.dice.pick(&nodes);
            script.add(stage.name(node), requests.into_iter().map(Step::Send));
            let key = (build.package.clone(), build.release.clone());
            let known = PublishedBuild {
                build,
                uses_left: if self.dice.chance(0.2) { USES } else { 0 },
                used_on: day,
                unshared: Vec::new(),
                delete_on: None,
            };
            self.builds.insert(key, known);
            self.published += 1;
        }
        script
    }

    /// Called after a daily run, before which all nodes have shared their downloads.
    pub(super) fn confirm_uses(&mut self) {
        for known in self.builds.values_mut() {
            known.used_on = known.last_use();
            known.unshared.clear();
        }
    }

    pub(super) fn forget_uses_at(&mut self, crashed: &[usize]) {
        for known in self.builds.values_mut() {
            known.unshared.retain(|(_, node)| !crashed.contains(node));
        }
    }

    /// Checks the new events.
    pub(super) fn follow(&mut self, stage: &Stage) {
        let Some(cluster) = stage.leader().and_then(|one| stage.cluster(one)) else {
            return;
        };
        loop {
            let events = match cluster.events(self.sequence, 1000) {
                Ok(events) if events.is_empty() => return,
                Ok(events) => events,
                Err(error) => return stage.board.violation(format!("the history: {error}")),
            };
            for recorded in &events {
                self.sequence = recorded.sequence;
                self.check(stage, recorded);
            }
        }
    }

    fn check(&mut self, stage: &Stage, recorded: &RecordedEvent) {
        let package = match &recorded.stream {
            StreamId::Package(id) => id.to_string(),
            StreamId::Image(image) => image.id().to_string(),
            _ => return,
        };
        let (releases, delete_on) = match &recorded.event {
            Event::Package(PackageEvent::DeletionScheduled { releases, deletion }) => {
                (releases, Some(deletion.delete_on))
            }
            Event::Package(PackageEvent::DeletionCanceled { releases }) => (releases, None),
            Event::Package(PackageEvent::VersionRetired { version, .. }) => {
                return self.check_deletion(stage, &(package, version.clone()));
            }
            Event::Image(ImageEvent::ManifestRetired { digest, .. }) => {
                return self.check_deletion(stage, &(package, digest.to_string()));
            }
            _ => return,
        };

        for release in releases {
            if let Some(known) = self.builds.get_mut(&(package.clone(), release.clone())) {
                known.delete_on = delete_on;
                if delete_on.is_some() {
                    known.must_be_unused(stage, "marked");
                }
            }
        }
    }

    fn check_deletion(&mut self, stage: &Stage, key: &(String, String)) {
        // Platforms and signatures are checked when their image is downloaded.
        let Some(known) = self.builds.remove(key) else {
            return;
        };
        stage.board.count(&format!("{} removed", key.0));
        known.must_be_unused(stage, "deleted");
        if known.delete_on.is_none_or(|day| today(stage) < day) {
            let what = format!("retention: {key:?} is gone for good before its deadline");
            stage.board.violation(what);
        }
    }
}

impl PublishedBuild {
    fn last_use(&self) -> u32 {
        let days = self.unshared.iter().map(|(day, _)| *day);
        days.fold(self.used_on, u32::max)
    }

    /// The last day on which it must exist.
    fn needed_until(&self) -> u32 {
        self.last_use() + self.build.unused_days
    }

    fn must_be_unused(&self, stage: &Stage, change: &str) {
        let (day, until) = (today(stage), self.needed_until());
        if day <= until {
            let Build { package, release, .. } = &self.build;
            stage.board.violation(format!(
                "retention: {package} {release} is {change} on day {day}, but needed until day {until}"
            ));
        }
    }

    fn downloads(&self) -> impl Iterator<Item = Step> {
        self.build.downloads.iter().cloned().map(Step::Download)
    }

    /// If a node cannot reach the store, only that one learns about the use of a file package.
    fn download(&mut self, stage: &Stage, script: &mut Script, node: usize, silent: Option<usize>) {
        let witness = silent.filter(|_| !self.build.package.starts_with("image:"));
        if let Some(silent) = witness {
            let files = self.build.downloads.iter();
            let requests = files.map(|file| call("HEAD", file.path.clone(), "", None));
            script.add(stage.name(silent), requests.map(Step::Send));
            stage.board.count("uses that only a silent node has seen");
        } else {
            script.add(stage.name(node), self.downloads());
        }

        stage.board.count("uses on the last day");
        self.unshared.push((today(stage), witness.unwrap_or(node)));
    }

    fn restore(&mut self, stage: &Stage) -> Vec<Step> {
        let Build { package, release, .. } = &self.build;
        let path = format!("/api/v1/package/restore?id={package}&version={release}");
        let request = call("POST", path, &stage.traffic.packages.admin_token.lock(), None);

        stage.board.count("restores on the last day");
        (self.used_on, self.delete_on) = (today(stage), None);
        [Step::Send(request)].into_iter().chain(self.downloads()).collect()
    }
}
