//! Generates a registry that no one has ever cleaned: images, npm packages and Maven artifacts with 100 versions each, and their downloads.
//!
//! Each package needs three others of its format. Only its newest versions and one old one are downloaded, so most of the others can go.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::path::Path;

use anyhow::Context;
use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::{
    AccessEvent, Checksum, ContentDigest, Event, Format, ObjectId, Owner, OwnershipEvent,
    PackageEvent, PackageFile, PackageId, StreamId, Tag, TeamName, Upload,
};
use fastrand::Rng;
use serde_json::json;
use time::{Date, Duration};

use super::company::random;
use super::pushes::push;
use super::{History, SEED, store_object};

pub const VERSIONS: usize = 100;
/// The last version was published this long ago. The others came before it, at intervals of two days.
pub const NEWEST_DAYS_AGO: i64 = 108;
/// The path of a file that stays.
pub const DOWNLOAD: &str = "/npm/@acme/package-0/-/package-0-1.9.9.tgz";
/// They match all packages.
pub const RULES: &str = r#"rule = [
  { name = "commits", packages = ["image:*"], tags = "git-*", keep = 20, unused = "30d" },
  { name = "old builds", packages = ["npm:*", "maven:*"], versions = "all", keep = 10, unused = "90d" },
]"#;

const LAYER_BYTES: u64 = 25_000_000;
const TEAMS: usize = 50;
/// The Maven artifact from which all others inherit 200 properties.
const PARENT: usize = 8;
const TARBALL: [u8; 1024] = [b't'; 1024];
/// The versions of each package that someone downloads every day.
const IN_USE: [usize; 3] = [45, VERSIONS - 2, VERSIONS - 1];

type Events = Vec<(StreamId, Event)>;

pub struct Backlog<'a> {
    /// A multiple of ten.
    pub packages: usize,
    /// A store that is a directory. Only POMs and [`DOWNLOAD`] are really in it.
    pub store: &'a Path,
    pub today: Date,
}

impl Backlog<'_> {
    /// Writes the backup into `directory`, which must be empty.
    pub fn write_history(&self, directory: &Path) -> anyhow::Result<()> {
        let (mut history, mut rng) = (History::new(directory)?, Rng::with_seed(SEED));
        history.found()?;
        for number in 0..TEAMS {
            let team = team(number)?;
            history.append(vec![AccessEvent::TeamCreated { team }.in_stream()])?;
        }

        let newest = self.today - Duration::days(NEWEST_DAYS_AGO);
        let newest_ms = u64::try_from(newest.midnight().assume_utc().unix_timestamp())? * 1000;
        for nth in 0..VERSIONS {
            history.time_ms = Some(newest_ms - 2 * DAY_MS * (VERSIONS - 1 - nth) as u64);
            for number in 0..self.packages {
                history.append(self.publish(number, nth, &mut rng)?)?;
            }
        }
        history.finish(0, 0).map(drop)
    }

    /// Writes the record of downloads of a day, as a single node would have.
    pub fn write_downloads(&self, day: Date) -> anyhow::Result<()> {
        let mut lines = BTreeMap::<String, String>::new();
        for number in 0..self.packages {
            let id = id(number)?;
            let line = lines.entry(id.to_string()).or_default();
            for nth in IN_USE {
                match id.format() {
                    Format::Image => write!(line, " {}=9/9", digest(number, nth))?,
                    _ => write!(line, " {}=9/9", version(nth))?,
                }
            }
        }

        let end_ms = (day.midnight().assume_utc().unix_timestamp() + 86_399) * 1000;
        let mut text = format!("{day} 1={end_ms}");
        for (id, versions) in lines {
            write!(text, "\n{id}{versions}")?;
        }
        let record = zstd::bulk::compress(text.as_bytes(), 1)?;
        let path = format!("downloads/{:02}", day.to_julian_day() % 90);
        Ok(std::fs::write(self.store.join(path), record)?)
    }

    fn publish(&self, number: usize, nth: usize, rng: &mut Rng) -> anyhow::Result<Events> {
        let (id, mut events) = (id(number)?, Vec::new());
        if nth == 0 {
            let owner = Owner::Team(team(number)?);
            events.push(PackageEvent::PackageCreated.in_stream(&id));
            events.push(OwnershipEvent::OwnerAdded { owner }.in_stream(&id));
        }

        let uploads = match id.format() {
            Format::Npm => vec![self.npm(number, nth, rng)?],
            Format::Maven => self.maven(number, nth, rng)?,
            _ => {
                let image = id.image().context("an image")?;
                let name = (Tag::parse(&format!("git-{nth:07x}"))?, digest(number, nth));
                events.extend(push(&image, name, nth == 0, LAYER_BYTES, rng));
                Vec::new()
            }
        };
        let published = |upload| PackageEvent::FilesPublished { upload }.in_stream(&id);
        events.extend(uploads.into_iter().map(Box::new).map(published));
        Ok(events)
    }

    /// Returns the packages that one needs. They come before it, and end with the same digit, so they have its format.
    fn needs(number: usize) -> impl Iterator<Item = usize> {
        let distances = [10, 70, 330].into_iter();
        distances.filter_map(move |distance| number.checked_sub(distance))
    }

    fn npm(&self, number: usize, nth: usize, rng: &mut Rng) -> anyhow::Result<Upload> {
        let public = (0..15).map(|other| (format!("public-{other}"), format!("^{}.0.0", nth / 25)));
        let own = Self::needs(number)
            .map(|other| (format!("@acme/package-{other}"), format!("~1.{}.0", nth / 10)));
        let dependencies = BTreeMap::from_iter(public.chain(own));
        let facts = json!({ "install": { "dependencies": dependencies }, "more": {} });

        let name = format!("package-{number}-{}.tgz", version(nth));
        let file = match (number, nth + 1) {
            (0, VERSIONS) => self.stored_file(name, &TARBALL)?,
            _ => missing_file(name, rng),
        };
        Ok(upload(nth, file, facts.to_string().into_bytes()))
    }

    /// Ten versions share a POM, so that the store has fewer files.
    fn maven(&self, number: usize, nth: usize, rng: &mut Rng) -> anyhow::Result<Vec<Upload>> {
        let public = (0..15).map(|other| ("org.example", other, format!("{}.0", nth / 25)));
        let own = Self::needs(number).map(|other| ("com.acme", other, version(nth / 10 * 10)));
        let mut pom = format!(
            "<project><groupId>com.acme</groupId><artifactId>package-{number}</artifactId>"
        );
        if number == PARENT {
            let properties = (0..200).map(|it| format!("<v{it}>{it}.0</v{it}>"));
            write!(pom, "<properties>{}</properties>", String::from_iter(properties))?;
        } else {
            let parent = version(nth / 10 * 10);
            write!(
                pom,
                "<parent><groupId>com.acme</groupId><artifactId>package-{PARENT}</artifactId><version>{parent}</version></parent>"
            )?;
        }
        pom.push_str("<dependencies>");
        for (group, other, needed) in public.chain(own) {
            write!(
                pom,
                "<dependency><groupId>{group}</groupId><artifactId>package-{other}</artifactId><version>{needed}</version></dependency>"
            )?;
        }
        pom.push_str("</dependencies></project>");

        let stem = format!("package-{number}-{}", version(nth));
        let files = [
            missing_file(format!("{stem}.jar"), rng),
            self.stored_file(format!("{stem}.pom"), pom.as_bytes())?,
        ];
        Ok(files.map(|file| upload(nth, file, Vec::new())).into())
    }

    fn stored_file(&self, name: String, content: &[u8]) -> anyhow::Result<PackageFile> {
        let checksum = Checksum::of(content);
        let object = ObjectId(checksum.0[..16].try_into()?);
        store_object(self.store, object, content)?;
        Ok(PackageFile {
            name,
            checksum,
            bytes: content.len() as u64,
            hashes: None,
            object: Some(object),
        })
    }
}

/// Half are npm packages, three in ten images, and the others Maven artifacts.
fn id(number: usize) -> anyhow::Result<PackageId> {
    let prefix = match number % 10 {
        0..5 => "npm:@acme/",
        5..8 => "image:acme/",
        _ => "maven:com.acme:",
    };
    Ok(PackageId::parse(&format!("{prefix}package-{number}"))?)
}

fn team(number: usize) -> anyhow::Result<TeamName> {
    Ok(TeamName::parse(&format!("team-{}", number % TEAMS))?)
}

fn version(nth: usize) -> String {
    format!("1.{}.{}", nth / 10, nth % 10)
}

fn digest(number: usize, nth: usize) -> ContentDigest {
    ContentDigest::Sha256(Checksum::of(format!("{number} {nth}").as_bytes()).0)
}

fn missing_file(name: String, rng: &mut Rng) -> PackageFile {
    PackageFile {
        name,
        checksum: Checksum(random(rng)),
        bytes: rng.u64(10_000..2_000_000),
        hashes: None,
        object: Some(ObjectId(random(rng))),
    }
}

fn upload(nth: usize, file: PackageFile, facts: Vec<u8>) -> Upload {
    Upload {
        version: version(nth),
        files: vec![file],
        description: String::new(),
        facts,
        build: String::new(),
        imported: [].into(),
    }
}
