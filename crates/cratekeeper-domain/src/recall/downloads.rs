//! What the records show about the versions of a recall: who had them on which days. Days count from 1970.

use std::collections::BTreeMap;

use crate::limits::DAY_MS;

/// Maximum number of pairs of a client and a version. They need about 130 MB.
const PAIRS_MAX: usize = 3_000_000;

/// A bad version, or all versions of a package.
#[derive(Debug, Clone, Default)]
pub struct Suspect {
    /// Equal for all suspects that come from the same place, such as an upstream.
    pub source: usize,
    /// No one can have had it before, not even from elsewhere.
    pub exists_since_ms: u64,
    /// False if the registry has never seen it, and so cannot have served it.
    pub is_known: bool,
    /// `None` if it has never come through this registry, as far as the history shows.
    pub first: Option<FirstDownload>,
    /// Times of downloads in the history. The records must have each of them.
    pub uses_ms: Vec<u64>,
}

/// The time before which no client got a version from this registry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct FirstDownload {
    pub time_ms: u64,
    /// The download can be this much older, because the history learns of it later.
    pub lag_ms: u64,
}

/// When a client had any of the versions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UsePeriod {
    pub first_day: u64,
    pub last_day: u64,
    /// False if only audits have named them.
    pub downloaded: bool,
}

/// Clients by their numbers, each with true for a download and false for an audit.
type Mentions = [(u32, bool)];

/// Some of 96 days. The lowest bit is the first day of the records.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Days([u32; 3]);

/// The days on which a client had a suspect.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Holding {
    pub(super) client: u32,
    pub(super) had: Days,
    /// The days with other versions of the package.
    pub(super) others: Days,
    /// True if it has downloaded the suspect on the day of the first download in the history.
    pub(super) is_among_first: bool,
}

/// What is known about one suspect.
#[derive(Debug, Clone, Default)]
pub(super) struct Trace {
    /// Sorted by client. A line of a record is about one version, so this keeps its changes close together.
    pub(super) holdings: Vec<Holding>,
    had: Days,
    /// Without the days that only audits show.
    downloaded: Days,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Client {
    /// The first day with any download or audit, by source.
    pub(super) sources: BTreeMap<usize, u64>,
    possession: Option<UsePeriod>,
}

#[derive(Debug)]
pub struct KnownDownloads {
    pub(super) suspects: Vec<Suspect>,
    /// By suspect.
    pub(super) traces: Vec<Trace>,
    /// By project or login.
    pub(super) numbers: BTreeMap<String, u32>,
    /// By number.
    pub(super) clients: Vec<Client>,
    /// The first day with a pair for which there was no space.
    pub(super) overflow_day: Option<u64>,
    /// The day of the lowest bit in [`Days`].
    pub(super) base_day: u64,
    pairs: usize,
}

impl KnownDownloads {
    /// The number of all clients without a valid token. Any job can be among them.
    pub const UNNAMED: u32 = 0;
    /// The number of all people and stored tokens whose names were not recorded.
    pub const UNRECORDED_PERSON: u32 = 1;

    /// No later call may name a day before `first_day`, or more than 95 days after it.
    pub fn new(suspects: Vec<Suspect>, first_day: u64) -> KnownDownloads {
        KnownDownloads {
            traces: vec![Trace::default(); suspects.len()],
            suspects,
            numbers: BTreeMap::new(),
            clients: vec![Client::default(); 2],
            overflow_day: None,
            base_day: first_day,
            pairs: 0,
        }
    }

    /// Returns the number of a project or a login that has none yet.
    pub fn add_client(&mut self, name: &str) -> u32 {
        let number = u32::try_from(self.clients.len()).unwrap_or(KnownDownloads::UNNAMED);
        self.clients.push(Client::default());
        self.numbers.insert(name.to_owned(), number);
        number
    }

    /// Notes that clients had a suspect. They must be sorted, and differ.
    pub fn add(&mut self, suspect: usize, day: u64, clients: &Mentions) {
        let (bit, trace) = (day.saturating_sub(self.base_day), &mut self.traces[suspect]);
        let first = self.suspects[suspect].first;
        let is_first_day = first.is_some_and(|first| first.time_ms / DAY_MS == day);

        let (known, mut place) = (trace.holdings.len(), 0);
        for &(client, is_download) in clients {
            self.clients[client as usize].possess(day, is_download);
            trace.had.add(bit);
            if is_download {
                trace.downloaded.add(bit);
            }

            place = seek(&trace.holdings[..known], place, client);
            let holding = if place < known && trace.holdings[place].client == client {
                &mut trace.holdings[place]
            } else if self.pairs < PAIRS_MAX {
                self.pairs += 1;
                let new = trace.holdings.len();
                trace.holdings.push(Holding { client, ..Holding::default() });
                &mut trace.holdings[new]
            } else {
                self.overflow_day = self.overflow_day.into_iter().chain([day]).min();
                continue;
            };
            holding.had.add(bit);
            holding.is_among_first |= is_download && is_first_day;
        }

        if known < trace.holdings.len() {
            trace.holdings.sort_by_key(|holding| holding.client);
            trace.holdings.shrink_to_fit();
        }
    }

    /// Notes that clients had a version of a suspect's package that is no suspect. They must be sorted. That only matters after they had the
    /// suspect, so older days must come first.
    pub fn add_other(&mut self, suspect: usize, day: u64, clients: &Mentions) {
        let (holdings, mut place) = (&mut self.traces[suspect].holdings, 0);
        for (client, _) in clients {
            place = seek(holdings, place, *client);
            match holdings.get_mut(place) {
                Some(holding) if holding.client == *client => {
                    holding.others.add(day.saturating_sub(self.base_day));
                }
                Some(_) => {}
                None => return,
            }
        }
    }

    /// Notes that a client had anything from a source.
    pub fn add_source(&mut self, client: u32, source: usize, day: u64) {
        let sources = &mut self.clients[client as usize].sources;
        let first = sources.entry(source).or_insert(day);
        *first = day.min(*first);
    }

    /// Notes that the history may lack the first download of a suspect.
    pub fn doubt_first_download(&mut self, suspect: usize, day: u64) {
        let first = &mut self.suspects[suspect].first;
        first.take_if(|first| day <= first.time_ms / DAY_MS);
    }

    /// Returns whether a client had anything from the source of a suspect.
    pub fn uses_a_source(&self, client: u32) -> bool {
        !self.clients[client as usize].sources.is_empty()
    }

    /// Returns everyone who had a suspect, in order. Clients without a name come last.
    pub fn holders(&self) -> impl Iterator<Item = (Option<&str>, UsePeriod)> {
        let possession = |client: u32| self.clients[client as usize].possession;
        let unnamed = [KnownDownloads::UNNAMED, KnownDownloads::UNRECORDED_PERSON];
        let of_unnamed = unnamed.into_iter().filter_map(possession).reduce(UsePeriod::and);
        let named = self.numbers.iter();
        let of_named = named.filter_map(move |(name, it)| Some((Some(&**name), possession(*it)?)));
        of_named.chain(of_unnamed.map(|possession| (None, possession)))
    }

    /// Returns the first day on which anyone had a suspect.
    pub fn first_day(&self, suspect: usize) -> Option<u64> {
        Some(self.base_day + self.traces[suspect].had.first()?)
    }

    /// Returns the first day on which a client had a suspect.
    pub(super) fn first_day_of(&self, client: u32, suspect: usize) -> Option<u64> {
        let holdings = &self.traces[suspect].holdings;
        let place = holdings.binary_search_by_key(&client, |it| it.client).ok()?;
        Some(self.base_day + holdings[place].had.first()?)
    }

    /// Returns true if there was no space for some downloads.
    pub fn is_incomplete(&self) -> bool {
        self.overflow_day.is_some()
    }

    /// Returns the first download of a suspect since this time that the history has, but no record.
    pub fn unrecorded_use_ms(&self, suspect: usize, since_ms: u64) -> Option<u64> {
        /// A download before midnight can get into the history after it.
        const DELAY_MS: u64 = 60 * 60 * 1000;
        let days = self.traces[suspect].downloaded;
        let has_day = |ms: u64| {
            let bit = (ms / DAY_MS).checked_sub(self.base_day);
            bit.is_some_and(|bit| days.last_until(bit) == Some(bit))
        };
        let is_recorded = |ms: u64| has_day(ms) || has_day(ms.saturating_sub(DELAY_MS));
        let uses = self.suspects[suspect].uses_ms.iter().copied();
        uses.filter(|ms| since_ms <= *ms && !is_recorded(*ms)).min()
    }
}

/// Returns the first place from `start` on whose client is not lower. On most days, the same clients return, so it is usually the next one.
fn seek(holdings: &[Holding], start: usize, client: u32) -> usize {
    let mut steps = 1;
    while holdings.get(start + steps).is_some_and(|it| it.client < client) {
        steps *= 2;
    }
    let near = &holdings[start..holdings.len().min(start + steps)];
    start + near.partition_point(|holding| holding.client < client)
}

impl UsePeriod {
    fn and(self, other: UsePeriod) -> UsePeriod {
        UsePeriod {
            first_day: self.first_day.min(other.first_day),
            last_day: self.last_day.max(other.last_day),
            downloaded: self.downloaded || other.downloaded,
        }
    }
}

impl Client {
    fn possess(&mut self, day: u64, downloaded: bool) {
        let new = UsePeriod { first_day: day, last_day: day, downloaded };
        self.possession = Some(self.possession.map_or(new, |known| known.and(new)));
    }
}

impl Days {
    const LAST: u64 = 95;

    fn add(&mut self, bit: u64) {
        let place = bit.min(Days::LAST);
        self.0[place as usize / 32] |= 1 << (place % 32);
    }

    fn all(self) -> u128 {
        let [low, middle, high] = self.0.map(u128::from);
        high << 64 | middle << 32 | low
    }

    pub(super) fn first(self) -> Option<u64> {
        (self.all() != 0).then(|| self.all().trailing_zeros().into())
    }

    /// Returns the last of these days that is not after `bit`.
    pub(super) fn last_until(self, bit: u64) -> Option<u64> {
        let until = u128::MAX >> (127 - bit.min(Days::LAST));
        (self.all() & until).checked_ilog2().map(u64::from)
    }
}
