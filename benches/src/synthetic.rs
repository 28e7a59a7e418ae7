//! Generates a synthetic registry with any number of crates, from a seed. It resembles the public one: most crates have few
//! versions, some have thousands, and their publications are interleaved. The history is written as a backup, with which a node
//! founds its cluster.

mod artifacts;
pub mod backlog;
pub mod company;
pub mod past;
mod pushes;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::Context;
use bytes::Bytes;
use cratekeeper_domain::{
    AccessEvent, AccountEvent, Actor, Checksum, Claims, CrateEvent, CrateName, Dependency,
    DependencyKind, Event, InstallationEvent, Login, NEWEST_LEVEL, ObjectId, OwnershipEvent,
    RequestId, Role, Scope, StreamId, TokenId, TokenText, TrustId, TrustedPipeline, Version,
    VersionFacts, index_path, render_index_line,
};
use cratekeeper_wire::backup::{MANIFEST, Manifest, SegmentBuilder};
use cratekeeper_wire::{Append, CHAIN_START, decode_append, encode_append, record_bytes};
use fastrand::Rng;
use time::OffsetDateTime;

pub const CLUSTER: &str = "bench";
/// URL of an issuer, and the subject of its jobs. They may read all crates.
pub const ISSUER: &str = "https://ci.example.com";
pub const JOB: &str = "a build";
const SEED: u64 = 1;
/// Time of the first event (2020-01-01). One event follows per minute.
const BEGIN_MS: u64 = 1_577_836_800_000;
/// Parameters of the number of versions per crate, a Pareto distribution. Half of all crates have fewer than four versions, and the
/// mean is ten.
const VERSIONS_LEAST: f64 = 2.2;
const VERSIONS_TAIL: f64 = -0.78;
pub const VERSIONS_MOST: usize = 5_000;
const SYLLABLES: [&str; 24] = [
    "ser", "tok", "io", "hy", "per", "rand", "log", "any", "how", "cl", "ap", "reg", "ex", "sys",
    "win", "wasm", "syn", "quo", "te", "lib", "core", "async", "net", "fs",
];

/// The token of the administrator, who owns every crate.
pub fn token() -> TokenText {
    TokenText::from_random([7; 32])
}

/// The size of the registry, and the path of its backup.
pub struct Synthetic {
    pub backup: PathBuf,
    pub crates: usize,
    pub versions: usize,
    pub events: u64,
    /// Total size of all index files.
    pub index_bytes: f64,
}

impl Synthetic {
    pub fn name(number: usize) -> String {
        let mut rng = Rng::with_seed(SEED ^ (number as u64 + 1));
        let syllable = |rng: &mut Rng| SYLLABLES[rng.usize(..SYLLABLES.len())];
        let (first, second) = (syllable(&mut rng), syllable(&mut rng));
        format!("{first}{second}-{number:x}")
    }

    /// The URL path of a crate's index file.
    pub fn path(number: usize) -> String {
        format!("/index/{}", index_path(&Synthetic::name(number)))
    }

    /// Writes the backup into `directory`, which must be empty. Crate 0 has the maximum number of versions.
    pub fn write(directory: &Path, crates: usize) -> anyhow::Result<Synthetic> {
        Synthetic::write_limited(directory, crates, VERSIONS_MOST)
    }

    /// Like `write`, but with at most `versions_most` versions per crate.
    pub fn write_limited(
        directory: &Path,
        crates: usize,
        versions_most: usize,
    ) -> anyhow::Result<Synthetic> {
        let mut rng = Rng::with_seed(SEED);
        let mut order = Vec::new();
        for number in 0..crates {
            let drawn = VERSIONS_LEAST * (1.0 - rng.f64()).powf(VERSIONS_TAIL);
            let versions = match number {
                0 => versions_most,
                #[expect(
                    clippy::cast_possible_truncation,
                    clippy::cast_sign_loss,
                    reason = "a small number above zero"
                )]
                _ => (drawn as usize).clamp(1, versions_most),
            };
            order.extend(std::iter::repeat_n(u32::try_from(number)?, versions));
        }
        rng.shuffle(&mut order);
        let mut history = History::new(directory)?;
        history.found()?;
        let mut published = vec![0_u32; crates];
        for number in &order {
            let of = usize::try_from(*number)?;
            published[of] += 1;
            history.publish(of, published[of], &mut rng)?;
        }
        history.finish(crates, order.len())
    }
}

struct History {
    directory: PathBuf,
    manifest: Manifest,
    segment: SegmentBuilder,
    positions: BTreeMap<String, u64>,
    actor: Actor,
    index_bytes: u64,
    /// Time of the next events. Without it, one follows per minute.
    time_ms: Option<u64>,
}

impl History {
    fn new(directory: &Path) -> anyhow::Result<History> {
        std::fs::create_dir_all(directory.join("segments"))?;
        Ok(History {
            directory: directory.to_owned(),
            manifest: Manifest::empty(env!("CARGO_PKG_VERSION"), OffsetDateTime::UNIX_EPOCH),
            segment: SegmentBuilder::new(0, CHAIN_START),
            positions: BTreeMap::new(),
            actor: Actor::default(),
            index_bytes: 0,
            time_ms: None,
        })
    }

    fn found(&mut self) -> anyhow::Result<()> {
        let admin = Login::parse("admin")?;
        let token_id = TokenId::from_random([7; 8]);
        let founded = InstallationEvent::ClusterFounded {
            cluster: CLUSTER.to_owned(),
            history: "synthetic".to_owned(),
        };
        let raised = InstallationEvent::FeatureLevelRaised { level: NEWEST_LEVEL };
        let created =
            AccountEvent::AccountCreated { login: admin.clone(), name: None, role: Role::Admin };
        let issued = AccountEvent::TokenIssued {
            token: token_id.clone(),
            name: "founding".to_owned(),
            hash: token().hash(),
            scopes: Scope::OF_ADMINISTRATORS.to_vec(),
            crates: Vec::new(),
            expires_at_ms: None,
        };
        let trust = TrustedPipeline {
            id: TrustId::from_random([7; 8]),
            login: admin.clone(),
            issuer: ISSUER.to_owned(),
            claims: Claims::from([("sub".to_owned(), JOB.to_owned())]),
            scopes: vec![Scope::Read],
            crates: Vec::new(),
        };
        self.append(vec![
            founded.in_stream(),
            raised.in_stream(),
            created.in_stream(&admin),
            issued.in_stream(&admin),
            AccessEvent::NamespacesRequired.in_stream(),
            AccessEvent::JobsTrusted { trust }.in_stream(),
        ])?;
        self.actor = Actor { login: Some(admin), token: Some(token_id), session: None };
        Ok(())
    }

    fn publish(&mut self, number: usize, nth: u32, rng: &mut Rng) -> anyhow::Result<()> {
        let name = CrateName::parse(&Synthetic::name(number))?;
        let facts = Box::new(facts(&name, nth)?);
        let mut checksum = Checksum([0; 32]);
        rng.fill(&mut checksum.0);
        self.index_bytes += render_index_line(&facts, &checksum, false, BEGIN_MS).len() as u64;
        let published = CrateEvent::VersionPublished {
            facts,
            checksum,
            tarball_bytes: rng.u64(1_000..200_000),
            published_at_ms: None,
        };
        let mut events = Vec::new();
        if nth == 1 {
            let owner = self.actor.login.clone().context("founded")?.into();
            let created = CrateEvent::CrateCreated { name: name.clone() };
            events.push(created.in_stream(&name));
            let added = OwnershipEvent::OwnerAdded { owner };
            events.push(added.in_stream(&name.id()));
        }
        events.push(published.in_stream(&name));
        self.append(events)
    }

    fn append(&mut self, events: Vec<(StreamId, Event)>) -> anyhow::Result<()> {
        let append = encode_append(&Append {
            read: Vec::new(),
            events,
            time_ms: (self.time_ms).unwrap_or(BEGIN_MS + self.segment.last() * 60_000),
            actor: self.actor.clone(),
            request: RequestId::default(),
            feature_level: NEWEST_LEVEL,
        });
        let append = decode_append(append)?;
        for event in &append.events {
            let position = self.positions.entry(event.stream.clone()).or_default();
            *position += 1;
            let record = record_bytes(self.segment.last() + 1, *position, &append, event);
            self.segment.push(&record)?;
        }
        if self.segment.is_full() {
            self.store()?;
        }
        Ok(())
    }

    fn store(&mut self) -> anyhow::Result<()> {
        let next = SegmentBuilder::new(self.segment.last(), self.segment.chain());
        let (entry, file) = std::mem::replace(&mut self.segment, next).finish()?;
        std::fs::write(self.directory.join(&entry.file), file)?;
        self.manifest.push(entry);
        Ok(())
    }

    fn finish(mut self, crates: usize, versions: usize) -> anyhow::Result<Synthetic> {
        if !self.segment.is_empty() {
            self.store()?;
        }
        std::fs::write(self.directory.join(MANIFEST), self.manifest.encode())?;
        #[expect(clippy::cast_precision_loss, reason = "far below 2^53")]
        let index_bytes = self.index_bytes as f64;
        Ok(Synthetic {
            backup: self.directory,
            crates,
            versions,
            events: self.manifest.last_sequence,
            index_bytes,
        })
    }
}

/// Puts an object into a store that is a directory.
fn store_object(store: &Path, object: ObjectId, bytes: &[u8]) -> anyhow::Result<()> {
    let id = object.to_string();
    let folder = store.join("images").join(&id[30..]);
    std::fs::create_dir_all(&folder)?;
    Ok(std::fs::write(folder.join(id), bytes)?)
}

/// Generates a version that is similar to the one before it, like in real crates: about six dependencies and a few features.
fn facts(name: &CrateName, nth: u32) -> anyhow::Result<VersionFacts> {
    let mut rng = Rng::with_seed(name.as_str().bytes().map(u64::from).sum());
    let dependencies = (0..rng.usize(..13)).map(|_| dependency(&mut rng)).collect();
    let features = (0..rng.usize(..6))
        .map(|number| {
            let needs = (0..rng.usize(..3)).map(|other| format!("dep:{}", SYLLABLES[other]));
            (format!("feature-{number}"), needs.collect())
        })
        .collect();
    Ok(VersionFacts {
        name: name.clone(),
        version: Version::parse(&format!("{}.{}.{}", nth / 400, nth / 20 % 20, nth % 20))?,
        dependencies,
        features,
        links: None,
        rust_version: Some("1.85".to_owned()),
        description: Some("A library of no use to anybody, with a sentence about it".to_owned()),
        homepage: None,
        documentation: None,
        repository: Some(format!("https://code.example.org/{name}")),
        license: Some("MIT OR Apache-2.0".to_owned()),
        license_file: None,
        keywords: vec!["synthetic".to_owned()],
        categories: Vec::new(),
    })
}

fn dependency(rng: &mut Rng) -> Dependency {
    Dependency {
        name: Synthetic::name(rng.usize(..1_000)),
        req: format!("^{}.{}", rng.u8(..4), rng.u8(..20)),
        features: if rng.u8(..4) == 0 { vec!["derive".to_owned()] } else { Vec::new() },
        optional: rng.u8(..4) == 0,
        default_features: rng.u8(..5) != 0,
        target: None,
        kind: if rng.u8(..4) == 0 { DependencyKind::Dev } else { DependencyKind::Normal },
        registry: None,
        package: None,
        public: None,
        artifact: None,
        bindep_target: None,
        lib: false,
    }
}

/// The facts about the `nth` version of a crate.
pub fn published(number: usize, nth: u32) -> anyhow::Result<VersionFacts> {
    facts(&CrateName::parse(&Synthetic::name(number))?, nth)
}

/// Random bytes, for requests that must have a certain size.
pub fn noise(rng: &mut Rng, bytes: usize) -> Bytes {
    let mut noise = vec![0; bytes];
    rng.fill(&mut noise);
    noise.into()
}
