//! Test helper: a registry in memory that executes commands and describes the results in words.

mod images;

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::{
    AccessEvent, AccountEvent, Actor, Checksum, Command, Condition, ContentDigest, CrateCommand,
    CrateEvent, CrateName, Dependency, DependencyKind, Effect, Event, FetchedFile, IdentityEvent,
    ImageEvent, Login, NameOwner, Namespace, NeighborSearch, Neighbors, PackageEvent, PackageId,
    Pattern, PolicyEvent, PublicEvent, Publish, RecordedEvent, ReleaseSboms, RequestId, Role, Rule,
    Scope, SessionEvent, SessionId, Settings, StreamId, StreamState, TeamName, TokenHash, TokenId,
    UpstreamEvent, UpstreamLine, UseEvent, Version, VersionFacts, View, decide,
};
use images::Images;

pub(crate) const NOW_MS: u64 = 1_763_700_000_000;

pub(crate) struct Registry {
    pub(crate) view: View,
    pub(crate) settings: Settings,
    pub(crate) now_ms: u64,
    pub(crate) history: Vec<Event>,
    positions: BTreeMap<StreamId, u64>,
    images: Images,
    sboms: BTreeMap<(PackageId, String), ReleaseSboms>,
}

impl Registry {
    /// Creates a registry with these accounts. Each has one token with every scope that its role allows.
    pub(crate) fn with(accounts: &[(&str, Role)]) -> Registry {
        let mut registry = Registry {
            view: View::default(),
            settings: Settings {
                issuers: BTreeMap::from([(
                    "https://gitlab.example.com".to_owned(),
                    "gitlab".to_owned(),
                )]),
                ..Settings::default()
            },
            now_ms: NOW_MS,
            history: Vec::new(),
            positions: BTreeMap::new(),
            images: Images::default(),
            sboms: BTreeMap::new(),
        };
        for (login, role) in accounts {
            let scopes = Scope::ALL.into_iter().filter(|scope| role.allows(*scope));
            registry.account(login, *role);
            registry.token(login, &format!("{login}'s token"), |token| {
                if let AccountEvent::TokenIssued { scopes: all, .. } = token {
                    *all = scopes.collect();
                }
            });
        }
        registry
    }

    pub(crate) fn with_three_accounts() -> Registry {
        Registry::with(&[
            ("alice", Role::Publisher),
            ("bob", Role::Publisher),
            ("root", Role::Admin),
        ])
    }

    /// Lets every publisher create packages in these namespaces. Writes no event.
    pub(crate) fn open_namespaces(&mut self, namespaces: &[&str]) {
        let mut access = self.view.access().clone();
        for pattern in namespaces.iter().flat_map(|it| Namespace::patterns(it).unwrap()) {
            access.claim(pattern, NameOwner::Company);
        }
        self.view.streams.insert(StreamId::Access, Arc::new(StreamState::Access(access.into())));
    }

    /// Adds an account without a token.
    pub(crate) fn account(&mut self, login: &str, role: Role) {
        let login = self::login(login);
        let created = AccountEvent::AccountCreated { login: login.clone(), name: None, role };
        self.happened(created.in_stream(&login), Actor::default());
    }

    /// Issues another token, modified by `change`.
    pub(crate) fn token(
        &mut self,
        login: &str,
        name: &str,
        change: impl FnOnce(&mut AccountEvent),
    ) {
        let mut issued = AccountEvent::TokenIssued {
            token: token(name),
            name: name.to_owned(),
            hash: TokenHash(Checksum::of(name.as_bytes()).0),
            scopes: vec![Scope::Read],
            crates: Vec::new(),
            expires_at_ms: None,
        };
        change(&mut issued);
        let by = Actor { login: Some(self::login("someone")), ..Actor::default() };
        self.happened(issued.in_stream(&self::login(login)), by);
    }

    /// Adds an event that no decision of this release returns.
    pub(crate) fn happened(&mut self, (stream, event): (StreamId, Event), actor: Actor) {
        self.history.push(event.clone());
        let position = self.positions.entry(stream.clone()).or_default();
        *position += 1;
        let recorded = RecordedEvent {
            sequence: self.history.len() as u64,
            stream: stream.clone(),
            position: *position,
            time_ms: self.now_ms,
            actor,
            request: RequestId::default(),
            event,
        };
        if let Event::Crate(CrateEvent::CrateCreated { name }) = &recorded.event {
            let known = &mut self.view.known_crates;
            known.insert(name.canonical(), name.clone());
        }
        self.images.fold(&recorded);
        if let (StreamId::Sbom(id), Event::Sbom(event)) = (&stream, &recorded.event) {
            let lists = self.sboms.entry((id.clone(), event.release().to_owned()));
            lists.or_default().fold(event, recorded.sequence, self.now_ms, None);
        }
        if let Some(ended) = recorded.event.ends_sboms(&stream) {
            self.sboms.remove(&ended);
        }
        let state = self.view.streams.entry(stream.clone());
        let state = state.or_insert_with(|| Arc::new(StreamState::new(&stream)));
        Arc::make_mut(state).fold(&recorded);
    }

    /// Executes a command for `login` with its first token, as a new request.
    pub(crate) fn ask(&mut self, login: &str, command: impl Into<Command>) -> String {
        self.ask_with(login, &format!("{login}'s token"), command)
    }

    pub(crate) fn ask_with(
        &mut self,
        login: &str,
        token: &str,
        command: impl Into<Command>,
    ) -> String {
        let actor = Actor {
            login: Some(self::login(login)),
            token: Some(self::token(token)),
            session: None,
        };
        self.execute(&actor, &command.into())
    }

    /// Executes a command for a person who has signed in, or for a job.
    pub(crate) fn ask_in_session(
        &mut self,
        login: &str,
        session: &SessionId,
        command: impl Into<Command>,
    ) -> String {
        let actor =
            Actor { login: Some(self::login(login)), token: None, session: Some(session.clone()) };
        self.execute(&actor, &command.into())
    }

    fn neighbors(&self, search: &NeighborSearch<'_>) -> Neighbors {
        let mut neighbors = Neighbors::default();
        for (stream, state) in &self.view.streams {
            if let (StreamId::Package(id), StreamState::Package(Some(package))) = (stream, &**state)
                && search.includes(id)
            {
                let (owners, available) = (&package.ownership.owners, package.available_versions());
                search.add(&mut neighbors, id.clone(), owners.clone(), available > 0);
            }
        }
        neighbors
    }

    /// Executes a command of the cluster itself.
    pub(crate) fn ask_itself(&mut self, command: impl Into<Command>) -> String {
        self.execute(&Actor::default(), &command.into())
    }

    fn execute(&mut self, actor: &Actor, command: &Command) -> String {
        // A decision may only see what the command declares as its reads.
        let reads = command.reads(actor);
        let mut view = self.view.clone();
        view.streams.retain(|stream, _| reads.contains(stream));
        let names = command.dependency_names();
        view.known_crates.retain(|name, _| names.contains(name));
        if let Command::Image(command) = command {
            view.image = self.images.view(&command.image, &command.needs());
        }
        if let Command::Release(command) = command
            && let Some(image) = command.package.image()
        {
            view.image = self.images.view(&image, &command.image_needs());
        }
        if let Command::Sbom(command) = command {
            if let Some(image) = command.package.image() {
                view.image = self.images.view(&image, &command.image_needs());
            }
            let lists = self.sboms.iter().filter(|((id, _), _)| *id == command.package);
            view.sboms = lists.map(|((_, it), lists)| (it.clone(), lists.clone())).collect();
        }
        let with_state = |it: StreamId| Some((it.clone(), self.view.streams.get(&it)?.clone()));
        let person = command.further_reads(actor, &view);
        view.streams.extend(person.and_then(with_state));
        let found = NeighborSearch::of(command, actor, &view).map(|it| self.neighbors(&it));
        view.neighbors = found.unwrap_or_default();
        let module = view.neighbors.further_read();
        view.streams.extend(module.and_then(with_state));
        let others = command.other_readings(&view.neighbors);
        view.streams.extend(others.iter().filter_map(|(id, _)| with_state(id.stream())));
        let now_ms = self.now_ms;
        match decide(command, actor, &view, &self.settings, now_ms) {
            Err(rejection) => format!("{:?}: {}", rejection.kind, rejection.sentence),
            Ok(events) if events.is_empty() => "nothing to do".to_owned(),
            Ok(events) => {
                let words: Vec<String> = events.iter().map(in_words).collect();
                for event in events {
                    assert!(reads.contains(&event.0), "writes only what it reads");
                    self.happened(event, actor.clone());
                }
                words.join("\n")
            }
        }
    }
}

fn in_words((stream, event): &(StreamId, Event)) -> String {
    match event {
        Event::Crate(CrateEvent::VersionPublished { facts, .. }) => {
            format!("{stream} VersionPublished {}", facts.version)
        }
        Event::Crate(CrateEvent::DocsStored { version, .. }) => {
            format!("{stream} DocsStored {version}")
        }
        Event::Account(AccountEvent::TokenIssued { name, scopes, crates, .. }) => {
            let scopes: Vec<&str> = scopes.iter().map(|scope| scope.as_str()).collect();
            let crates: Vec<&str> = crates.iter().map(|krate| krate.as_str()).collect();
            let (scopes, crates) = (scopes.join(" "), crates.join(" "));
            format!("{stream} TokenIssued `{name}` [{scopes}] [{crates}]")
        }
        Event::Account(AccountEvent::IdentityLinked { .. }) => format!("{stream} IdentityLinked"),
        Event::Crate(event) => format!("{stream} {event:?}"),
        Event::Account(event) => format!("{stream} {event:?}"),
        Event::Installation(event) => format!("{stream} {event:?}"),
        Event::Upstream(event) => format!("{stream} {}", upstream_in_words(event)),
        Event::Policy(event) => format!("{stream} {}", policy_in_words(event)),
        Event::Use(UseEvent::VersionUsed { version, .. }) => {
            format!("{stream} VersionUsed {version}")
        }
        Event::Access(AccessEvent::JobsTrusted { trust }) => {
            format!("{stream} JobsTrusted {} as {}", trust.id, trust.login)
        }
        Event::Access(event) => format!("{stream} {event:?}"),
        Event::Identity(IdentityEvent::AccountLinked { login }) => {
            // The whole hash would say nothing more.
            format!("{:.17} AccountLinked {login}", stream.to_string())
        }
        Event::Session(SessionEvent::SessionBegun { job: None, .. }) => {
            format!("{stream} SessionBegun")
        }
        Event::Session(SessionEvent::SessionBegun { job: Some(job), .. }) => {
            let source = job.source.as_deref().unwrap_or_default();
            format!("{stream} SessionBegun for a job of {source}")
        }
        Event::Session(event) => format!("{stream} {event:?}"),
        Event::Ownership(event) => format!("{stream} {event:?}"),
        Event::Public(event) => format!("{stream} {}", public_in_words(event)),
        Event::Package(PackageEvent::FilesPublished { upload }) => {
            let files: Vec<&str> = upload.files.iter().map(|file| file.name.as_str()).collect();
            format!("{stream} FilesPublished {} [{}]", upload.version, files.join(" "))
        }
        Event::Package(event) => format!("{stream} {event:?}"),
        Event::Image(event) => format!("{stream} {}", image_in_words(event)),
        Event::Sbom(crate::SbomEvent::Stored { release, origin, .. }) => {
            format!("{stream} Stored {release:.11} {}", origin.as_str())
        }
        Event::Sbom(crate::SbomEvent::Failed { release, reason }) => {
            format!("{stream} Failed {release:.11} {reason}")
        }
        Event::Audit(event) => format!("{stream} {}", name_of(event)),
        Event::Findings(_) => format!("{stream} FindingsReported"),
        Event::Storage(event) => format!("{stream} {}", name_of(event)),
    }
}

fn name_of(event: &impl std::fmt::Debug) -> String {
    format!("{event:?}").split(" {").next().unwrap().to_owned()
}

fn image_in_words(event: &ImageEvent) -> String {
    let listed =
        |tags: &[crate::Tag]| Vec::from_iter(tags.iter().map(crate::Tag::as_str)).join(" ");
    let start = |digest: &ContentDigest| hex::encode(&digest.as_bytes()[..2]);
    match event {
        ImageEvent::BlobAdded { digest, .. } => format!("BlobAdded {}", start(digest)),
        ImageEvent::ManifestPushed { manifest } => {
            format!("ManifestPushed {}", start(&manifest.digest))
        }
        ImageEvent::TagSet { tag, digest } => format!("TagSet {tag} {}", start(digest)),
        ImageEvent::TagRemoved { tag, digest } => format!("TagRemoved {tag} {}", start(digest)),
        ImageEvent::ManifestRemoved { digest } => format!("ManifestRemoved {}", start(digest)),
        ImageEvent::BlobsRemoved { digests } => {
            let digests: Vec<String> = digests.iter().map(start).collect();
            format!("BlobsRemoved {}", digests.join(" "))
        }
        ImageEvent::ManifestBlocked { digest, reason } => {
            format!("ManifestBlocked {} {reason}", start(digest))
        }
        ImageEvent::ManifestUnblocked { digest } => format!("ManifestUnblocked {}", start(digest)),
        ImageEvent::ManifestRetired { digest, tags, .. } => {
            format!("ManifestRetired {} [{}]", start(digest), listed(tags))
        }
        ImageEvent::ManifestRestored { digest, tags } => {
            format!("ManifestRestored {} [{}]", start(digest), listed(tags))
        }
        ImageEvent::ManifestExpired { digest } => format!("ManifestExpired {}", start(digest)),
    }
}

fn policy_in_words(event: &PolicyEvent) -> String {
    match event {
        PolicyEvent::RuleSet { rule } => format!("RuleSet {}", rule.name),
        PolicyEvent::RuleRemoved { name } => format!("RuleRemoved {name}"),
        PolicyEvent::ContactSet { contact } => format!("ContactSet {contact}"),
        PolicyEvent::PrivateNamesSet { patterns } => {
            let patterns: Vec<&str> = patterns.iter().map(|it| it.as_str()).collect();
            format!("PrivateNamesSet {}", patterns.join(" "))
        }
        PolicyEvent::AdvisoriesRead { changed, gone } => {
            let changed: Vec<&str> = changed.iter().map(|it| it.id.as_str()).collect();
            let (changed, gone) = (changed.join(" "), gone.join(" "));
            format!("AdvisoriesRead changed [{changed}] gone [{gone}]")
        }
        PolicyEvent::BundleImported { history, after, until } => {
            format!("BundleImported {history} after {after} until {until}")
        }
    }
}

fn public_in_words(event: &PublicEvent) -> String {
    let place = |file: &FetchedFile| match file.object {
        Some(object) => format!("{} in object {}", file.name, object.0[15]),
        None => format!("{} without an object", file.name),
    };
    match event {
        PublicEvent::PublicFileUsed { file } => format!("PublicFileUsed {}", place(file)),
        PublicEvent::PublicFileStored { file } => format!("PublicFileStored {}", place(file)),
        PublicEvent::PublicFileAccepted { file, .. } => format!("PublicFileAccepted {file}"),
        other => format!("{other:?}"),
    }
}

fn upstream_in_words(event: &UpstreamEvent) -> String {
    let start = |checksum: &Checksum| hex::encode(&checksum.0[..2]);
    match event {
        UpstreamEvent::IndexRead {
            lines,
            all,
            gone,
            etag,
            // These times have a test of their own.
            seen: _,
        } => {
            let line = |line: &UpstreamLine| {
                let yanked = if line.yanked { " yanked" } else { "" };
                format!("{} {}{yanked}", line.version, start(&line.checksum))
            };
            let lines: Vec<String> = lines.lines().iter().map(line).collect();
            let gone: Vec<String> = gone.iter().map(ToString::to_string).collect();
            let (lines, gone) = (lines.join(", "), gone.join(" "));
            let all = if *all { "all " } else { "" };
            format!("IndexRead {all}[{lines}] gone [{gone}] {etag:?}")
        }
        UpstreamEvent::ChecksumChanged { version, kept, received } => {
            let (kept, received) = (start(kept), start(received));
            format!("ChecksumChanged {version} kept {kept} received {received}")
        }
        UpstreamEvent::ChecksumAccepted { version, checksum } => {
            format!("ChecksumAccepted {version} {}", start(checksum))
        }
        UpstreamEvent::LicenseRead { version, checksum, license } => {
            format!("LicenseRead {version} {} {license}", start(checksum))
        }
    }
}

pub(crate) fn login(text: &str) -> Login {
    Login::parse(text).unwrap()
}

pub(crate) fn rule(name: &str, effect: Effect, conditions: &[Condition]) -> Rule {
    Rule {
        name: name.to_owned(),
        effect,
        conditions: conditions.to_vec(),
        watch: false,
        overrides: Vec::new(),
        reason: None,
        until_ms: None,
    }
}

/// A condition that matches these mirrored crates.
pub(crate) fn crate_condition(pattern: &str) -> Condition {
    Condition::Crate(Pattern::parse(pattern).unwrap())
}

pub(crate) fn team(text: &str) -> TeamName {
    TeamName::parse(text).unwrap()
}

pub(crate) fn krate(text: &str) -> CrateName {
    CrateName::parse(text).unwrap()
}

pub(crate) fn version(text: &str) -> Version {
    Version::parse(text).unwrap()
}

/// Returns the ID of the token with this name.
pub(crate) fn token(name: &str) -> TokenId {
    let hash = Checksum::of(name.as_bytes()).0;
    TokenId::from_random(*hash.first_chunk().unwrap())
}

pub(crate) fn facts(name: &str, version: &str) -> VersionFacts {
    VersionFacts::new(krate(name), self::version(version))
}

/// A dependency on a crate of this registry.
pub(crate) fn dependency(name: &str) -> Dependency {
    Dependency::new(name, "^1", DependencyKind::Normal)
}

/// Publishes a version whose tarball contains `content`.
pub(crate) fn publish(name: &str, version: &str, content: &str) -> Command {
    publish_facts(facts(name, version), content)
}

pub(crate) fn publish_facts(facts: VersionFacts, content: &str) -> Command {
    let publish = Publish {
        facts,
        checksum: Checksum::of(content.as_bytes()),
        tarball_bytes: content.len() as u64,
        imported: None,
    };
    CrateCommand::Publish(Box::new(publish)).into()
}

/// One raw tar entry. Accepts invalid values, for tests of bad input.
pub(crate) fn entry(kind: u8, path: &str, content: &[u8]) -> Vec<u8> {
    let mut header = tar::Header::new_gnu();
    header.set_entry_type(tar::EntryType::new(kind));
    header.set_mode(0o644);
    header.set_size(content.len() as u64);
    let name = &mut header.as_old_mut().name;
    let bytes = &path.as_bytes()[..path.len().min(name.len())];
    name[..bytes.len()].copy_from_slice(bytes);
    header.set_cksum();
    let mut entry = header.as_bytes().to_vec();
    entry.extend_from_slice(content);
    entry.resize(entry.len().next_multiple_of(512), 0);
    entry
}

/// An archive of these entries with a correct end.
pub(crate) fn archive(entries: &[Vec<u8>]) -> Vec<u8> {
    let mut archive = entries.concat();
    archive.resize(archive.len() + 1024, 0);
    archive
}

pub(crate) fn gzip(bytes: &[u8]) -> Vec<u8> {
    use std::io::Write;
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}
