//! Adds who has pulled the images of an answer. Only the findings show which these are, so this reads the records again.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};
use std::ops::ControlFlow;

use cratekeeper_api::Recall;
use cratekeeper_cluster::DownloadersOfNodes;
use cratekeeper_domain::{Day, UsePeriod};
use cratekeeper_downloads::{DownloadLogGap, Line, Part, Scope, is_project};
use time::Date;

use super::listing::user_to_api;
use super::sentences::Warning;
use super::{RecallError, oldest_day};
use crate::app::App;

/// Maximum number of pairs of an image and a client in an answer.
const PULLS_MAX: usize = 20_000;

#[derive(Default)]
struct Pulls {
    /// Places of the releases, by image and digest with a space between them.
    places: HashMap<String, usize>,
    /// Number of releases before the unknown ones.
    named: usize,
    found: BTreeMap<(usize, Option<String>), UsePeriod>,
    with_people: bool,
    lacks_some: bool,
}

/// No affected release is older than `since_day`.
pub(super) async fn add(
    app: &App,
    nodes: &DownloadersOfNodes,
    since_day: Day,
    with_people: bool,
    recall: &mut Recall,
) -> Result<(), RecallError> {
    let releases = recall.releases.iter().chain(&recall.unknown).enumerate();
    let places = releases
        .filter_map(|(place, it)| Some((format!("{} {}", it.id, it.digest.as_ref()?), place)));
    let wanted = Pulls {
        places: places.collect(),
        named: recall.releases.len(),
        with_people,
        ..Pulls::default()
    };
    if wanted.places.is_empty() {
        return Ok(());
    }
    let scope = Scope { first: since_day.max(oldest_day()).into(), parts: [Part::Images].into() };
    let scanning = app.downloaded_by.scan(scope, nodes, wanted, Pulls::visit);
    let (pulls, coverage) = scanning.await?;
    let mut found = Vec::from_iter(pulls.found);
    found.sort_by_key(|(_, possession)| Reverse(possession.last_day));
    let mut all = Vec::from_iter(recall.releases.iter_mut().chain(&mut recall.unknown));
    for ((place, name), possession) in found {
        let user = user_to_api(name.as_deref(), possession);
        all[place].pulled_by.push(user);
    }
    let lacks_part = coverage.gaps.iter().any(|(_, lack)| *lack == DownloadLogGap::Downloads);
    if pulls.lacks_some || lacks_part || coverage.store_failed {
        recall.warnings.push(Warning::MissingPulls.into());
    }
    Ok(())
}

impl Pulls {
    fn visit(&mut self, date: Date, line: Line<'_>) -> ControlFlow<()> {
        if line.subject >= "image;" {
            return ControlFlow::Break(());
        }
        let Some(place) = self.places.get(line.subject).copied() else {
            return ControlFlow::Continue(());
        };
        // Unknown images must not use all the space.
        let share = if place < self.named { 1 } else { 4 };
        let day = u64::from(Day::from(date).0);
        for (name, _) in line.clients() {
            if !self.with_people && !name.is_some_and(is_project) {
                continue;
            }
            let key = (place, name.map(str::to_owned));
            if let Some(known) = self.found.get_mut(&key) {
                known.last_day = known.last_day.max(day);
            } else if self.found.len() < PULLS_MAX / share {
                let possession = UsePeriod { first_day: day, last_day: day, downloaded: true };
                self.found.insert(key, possession);
            } else {
                self.lacks_some = true;
            }
        }
        ControlFlow::Continue(())
    }
}
