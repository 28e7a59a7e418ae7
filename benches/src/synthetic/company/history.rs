//! Writes the history of a company: its people, the first download of each public version, and the uploads of its jobs.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::{
    AccountEvent, Actor, Checksum, ContentDigest, Event, FetchedFile, Job, Login, ObjectId,
    OwnershipEvent, PackageEvent, PackageFile, PackageId, PublicEvent, PublicId, Role, Scope,
    SessionEvent, SessionId, StreamId, Tag, TokenHash, TokenId, TrustId, Upload,
};
use fastrand::Rng;

use super::{Company, DAYS, Dependency, client_name, is_project, random, repository, token_of};
use crate::synthetic::pushes::push;
use crate::synthetic::{History, SEED, store_object};

/// Content of all public files, and the one object that has it.
const TARBALL: [u8; 1024] = [b't'; 1024];
const OBJECT: ObjectId = ObjectId([1; 16]);
const MAVEN_ENDINGS: [&str; 4] = [".jar", ".pom", "-sources.jar", "-javadoc.jar"];

type Events = Vec<(StreamId, Event)>;

/// Returns the ID and the version that a job publishes.
pub(super) fn release(project: usize, days_ago: u32, nth: usize) -> (String, String) {
    let id = if nth.is_multiple_of(2) {
        format!("image:{}", repository(project))
    } else {
        format!("maven:com.acme:project-{project:04}")
    };
    (id, format!("1.{}.{nth}", DAYS - days_ago))
}

impl Company {
    /// Writes the backup into `directory`, which must be empty.
    pub fn write_history(&self, directory: &Path) -> anyhow::Result<()> {
        let mut history = History::new(directory)?;
        let mut rng = Rng::with_seed(SEED);
        history.found()?;
        for person in (0..self.size.clients).filter(|client| !is_project(*client)) {
            history.append(account(person, &mut rng)?)?;
        }

        let (mut first_uses, mut created) = (self.first_uses(), BTreeSet::new());
        for days_ago in (0..=DAYS + 1).rev() {
            let midnight = self.day(days_ago).midnight().assume_utc();
            let midnight_ms = u64::try_from(midnight.unix_timestamp())? * 1000;
            (history.time_ms, history.actor) = (Some(midnight_ms + 1), Actor::default());
            for version in first_uses.remove(&days_ago).unwrap_or_default() {
                history.append(vec![first_use(version)?])?;
            }

            let jobs = self.jobs.get(days_ago as usize).into_iter().flatten();
            let pause_ms = DAY_MS / (self.size.jobs_a_day as u64 + 1);
            for (nth, project) in jobs.copied().enumerate() {
                history.time_ms = Some(midnight_ms + (nth as u64 + 1) * pause_ms);
                let (id, version) = release(project, days_ago, nth);
                let (package, is_first) = (PackageId::parse(&id)?, created.insert(id));
                history.run_job(project, &package, &version, is_first, &mut rng)?;
            }
        }
        history.finish(0, 0).map(drop)
    }

    /// Puts the file of all public versions into a store that is a directory.
    pub fn store_tarball(store: &Path) -> anyhow::Result<()> {
        store_object(store, OBJECT, &TARBALL)
    }

    /// Returns the versions by the day of their first download. For older ones, that is the day before the records begin.
    fn first_uses(&self) -> BTreeMap<u32, Vec<Dependency>> {
        let mut by_day: BTreeMap<u32, Vec<Dependency>> = BTreeMap::new();
        for (package, about) in self.packages.iter().enumerate() {
            let [.., oldest] = about.versions(DAYS);
            for behind in 0..=oldest {
                let day = by_day.entry(about.days_since(behind).min(DAYS + 1));
                day.or_default().push(Dependency { package, behind });
            }
        }
        by_day
    }
}

impl History {
    pub(super) fn run_job(
        &mut self,
        project: usize,
        package: &PackageId,
        version: &str,
        is_first: bool,
        rng: &mut Rng,
    ) -> anyhow::Result<()> {
        let (login, session) = (Login::parse("admin")?, SessionId::from_random(random(rng)));
        let begun = SessionEvent::SessionBegun {
            hash: TokenHash(random(rng)),
            expires_at_ms: 0,
            job: Some(Job {
                trust: TrustId::from_random([7; 8]),
                source: Some(repository(project)),
                commit: None,
                run: None,
            }),
        };
        let mut events = vec![begun.in_stream(&login, &session)];
        if is_first {
            let owner = login.clone().into();
            events.push(PackageEvent::PackageCreated.in_stream(package));
            events.push(OwnershipEvent::OwnerAdded { owner }.in_stream(package));
        }

        match package.image() {
            Some(image) => {
                let name = (Tag::parse(version)?, ContentDigest::Sha256(random(rng)));
                events.extend(push(&image, name, is_first, 1, rng));
            }
            None => events.extend(deploy(package, project, version, rng)),
        }
        self.actor = Actor { login: Some(login), token: None, session: Some(session) };
        self.append(events)
    }
}

pub(super) fn account(person: usize, rng: &mut Rng) -> anyhow::Result<Events> {
    let login = Login::parse(&client_name(person))?;
    let created =
        AccountEvent::AccountCreated { login: login.clone(), name: None, role: Role::Publisher };
    let issued = AccountEvent::TokenIssued {
        token: TokenId::from_random(random(rng)),
        name: "laptop".to_owned(),
        hash: token_of(person).hash(),
        scopes: vec![Scope::Read],
        crates: Vec::new(),
        expires_at_ms: None,
    };
    Ok(vec![created.in_stream(&login), issued.in_stream(&login)])
}

fn first_use(version: Dependency) -> anyhow::Result<(StreamId, Event)> {
    let file = FetchedFile {
        name: version.file(),
        version: version.version(),
        checksum: Checksum::of(&TARBALL),
        bytes: TARBALL.len() as u64,
        license: String::new(),
        object: Some(OBJECT),
    };
    let id = PublicId::parse_stored(&format!("npm/npm:{}", version.name()))?;
    Ok(PublicEvent::PublicFileUsed { file }.in_stream(&id))
}

/// Maven uploads each file on its own.
fn deploy(package: &PackageId, project: usize, version: &str, rng: &mut Rng) -> Events {
    let upload = |ending: &str| {
        let file = PackageFile {
            name: format!("project-{project:04}-{version}{ending}"),
            checksum: Checksum(random(rng)),
            bytes: 1,
            hashes: None,
            object: Some(ObjectId(random(rng))),
        };
        let upload = Box::new(Upload {
            version: version.to_owned(),
            files: vec![file],
            description: String::new(),
            facts: Vec::new(),
            build: String::new(),
            imported: [].into(),
        });
        PackageEvent::FilesPublished { upload }.in_stream(package)
    };
    MAVEN_ENDINGS.map(upload).into()
}
