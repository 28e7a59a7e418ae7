//! Finds downloads from an upstream that was renamed or removed. The records have them under its former name, which no question can use.

use std::collections::{BTreeSet, HashMap, HashSet};

use cratekeeper_cluster::Cluster;
use cratekeeper_domain::{Format, split_at_upstream};

use super::targets::Targets;
use crate::app::App;

pub(super) struct FormerUpstreams {
    cluster: Cluster,
    configured: HashSet<String>,
    /// The IDs of the mirrored packages in the question, with their formats, by their names.
    ids: HashMap<String, HashMap<String, Format>>,
    /// Of the former upstreams so far. Empty if the history does not show one.
    formats: HashMap<String, HashSet<Format>>,
    pub(super) found: BTreeSet<String>,
}

impl FormerUpstreams {
    pub(super) fn new(app: &App, targets: &Targets) -> FormerUpstreams {
        let of_crates = app.mirrors.all().map(|it| it.name.to_string());
        let public = app.mirrors.all_public().map(|it| it.name.to_string());
        let mut ids: HashMap<String, HashMap<String, Format>> = HashMap::new();
        for mirrored in targets.0.iter().filter(|target| !target.is_own) {
            if let Some((_upstream, name)) = split_at_upstream(&mirrored.about.id) {
                let namesakes = ids.entry(name.to_owned()).or_default();
                namesakes.insert(mirrored.about.id.clone(), mirrored.format);
            }
        }
        FormerUpstreams {
            cluster: app.cluster.clone(),
            configured: of_crates.chain(public).collect(),
            ids,
            formats: HashMap::new(),
            found: BTreeSet::new(),
        }
    }

    /// Returns the packages in the question that an ID from a record can mean, if its upstream is no longer configured. Can block for a moment.
    pub(super) fn current_ids(&mut self, id: &str) -> Vec<String> {
        let Some((upstream, name)) = split_at_upstream(id) else {
            return Vec::new();
        };
        let is_former = |_: &_| !self.configured.contains(upstream);
        let Some(namesakes) = self.ids.get(name).filter(is_former) else {
            return Vec::new();
        };

        let known = self.formats.entry(upstream.to_owned());
        let formats = known.or_insert_with(|| formats_of(&self.cluster, upstream));
        let all = namesakes.iter();
        let fitting = all.filter(|(_, format)| formats.is_empty() || formats.contains(*format));
        let current = Vec::from_iter(fitting.map(|(id, _)| id.clone()));
        if !current.is_empty() {
            self.found.insert(upstream.to_owned());
        }
        current
    }
}

fn formats_of(cluster: &Cluster, upstream: &str) -> HashSet<Format> {
    let public = cluster.read().public_packages().into_iter().flatten();
    let own = public.filter(|id| id.upstream().as_str() == upstream);
    let mut crates = cluster.read().used_crates().into_iter().flatten();
    let has_crates = crates.any(|id| id.upstream().as_str() == upstream);
    let formats = own.map(|id| id.format());
    formats.chain(has_crates.then_some(Format::Crate)).collect()
}
