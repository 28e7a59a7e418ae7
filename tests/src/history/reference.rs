//! For tests of the checkers: an in-memory registry, small enough to be obviously correct, and histories created with it.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use cratekeeper_domain::{Checksum, CrateName, TokenId, Version, VersionFacts, render_index_line};
use serde_json::{Value, json};

use super::events::digest_of;
use super::journal::digest;
use super::last::{Final, LastFile};
use super::record::{Actor, Call, History, Operation, Outcome, Reply, canonical};
use crate::PUBLISHER_SCOPES;

pub(super) const BEGAN_MS: u64 = 1_795_262_400_000;

#[derive(Debug, Default)]
pub(super) struct Reference {
    pub(super) events: Vec<Value>,
    positions: BTreeMap<String, u64>,
    krates: BTreeMap<String, Krate>,
    /// The login, and whether the token was revoked, by token ID.
    tokens: BTreeMap<String, (String, bool)>,
    requests: u64,
}

#[derive(Debug, Default, Clone)]
struct Krate {
    name: String,
    owners: BTreeSet<String>,
    /// In the order of publication: version, checksum, yanked, time.
    versions: Vec<(String, String, bool, u64)>,
    /// Every index file so far: sequence, ETag, bytes.
    files: Vec<(u64, String, Bytes)>,
    owner_sets: Vec<(u64, BTreeSet<String>)>,
}

/// The ID of the token that each account has from the beginning.
pub(super) fn token_of(login: &str) -> String {
    let hash = Checksum::of(login.as_bytes()).0;
    let id = TokenId::from_random(*hash.first_chunk().expect("a hash has more than 8 bytes"));
    id.as_str().to_owned()
}

pub(super) fn actor(login: &str) -> Actor {
    Actor { login: login.to_owned(), token: token_of(login) }
}

impl Reference {
    /// Creates a registry with these publishers.
    pub(super) fn with(logins: &[&str]) -> Reference {
        let mut reference = Reference::default();
        let request = "00".repeat(16);
        for login in logins {
            let stream = format!("account:{login}");
            let created = json!({"login": login, "name": null, "role": "publisher"});
            reference.record(&stream, None, &request, "account_created", created);
            reference.issue(login, &token_of(login), "lasting", None, &request);
        }
        reference
    }

    fn issue(&mut self, login: &str, id: &str, name: &str, by: Option<&Actor>, request: &str) {
        let content = json!({"token": id, "name": name, "scopes": PUBLISHER_SCOPES, "crates": [], "expires_at": null});
        self.record(&format!("account:{login}"), by, request, "token_issued", content);
        self.tokens.insert(id.to_owned(), (login.to_owned(), false));
    }

    /// Appends an event. Returns its sequence and position.
    fn record(
        &mut self,
        stream: &str,
        by: Option<&Actor>,
        request: &str,
        kind: &str,
        content: Value,
    ) -> (u64, u64) {
        let sequence = self.events.len() as u64 + 1;
        let position = self.positions.entry(stream.to_owned()).or_default();
        *position += 1;
        self.events.push(json!({
            "sequence": sequence, "stream": stream, "position": *position, "time": time(sequence),
            "actor": {"login": by.map(|by| &by.login), "token": by.map(|by| &by.token)},
            "request": request, "type": kind, "content": content,
        }));
        (sequence, *position)
    }

    /// Answers a call now. A plain read sees only the events up to `visible`.
    pub(super) fn answer(&mut self, by: Option<&Actor>, call: &Call, visible: u64) -> Answered {
        self.requests += 1;
        let request = format!("{:032x}", self.requests);
        let (outcome, file) = match by {
            Some(by) if self.tokens.get(&by.token).is_none_or(|known| known.1) => {
                (refuse(401), None)
            }
            Some(by) if call.mutates() => (self.change(by, call, &request), None),
            _ => self.read(call, visible),
        };
        Answered { request, outcome, file }
    }

    fn change(&mut self, by: &Actor, call: &Call, request: &str) -> Outcome {
        if let Some(name) = call.krate() {
            return self.change_krate(by, call, name, request);
        }
        match call {
            Call::IssueToken { login, name } => {
                let hash = Checksum::of(request.as_bytes()).0;
                let id = TokenId::from_random(*hash.first_chunk().expect("more than 8 bytes"));
                self.issue(login, id.as_str(), name, Some(by), request);
                Outcome::Ok(Reply::Token { id: id.as_str().to_owned() })
            }
            Call::RevokeToken { token } => {
                let Some((login, revoked)) = self.tokens.get_mut(token) else {
                    return refuse(404);
                };
                if !std::mem::replace(revoked, true) {
                    let stream = format!("account:{login}");
                    let content = json!({"token": token});
                    self.record(&stream, Some(by), request, "token_revoked", content);
                }
                Outcome::Ok(Reply::Done)
            }
            other => unreachable!("{other:?} changes nothing"),
        }
    }

    fn change_krate(&mut self, by: &Actor, call: &Call, name: &str, request: &str) -> Outcome {
        let stream = format!("crate:{}", canonical(name));
        let mut krate = self.krates.remove(&canonical(name)).unwrap_or_default();
        let new = krate.name.is_empty();
        let owns = krate.owners.contains(&by.login);
        let mut tell =
            |kind: &str, content: Value| self.record(&stream, Some(by), request, kind, content);
        let find = |krate: &Krate, version: &str| {
            krate.versions.iter().position(|known| known.0 == version)
        };
        let done = Outcome::Ok(Reply::Done);
        let outcome = match call {
            _ if !new && !owns => refuse(403),
            Call::Publish { version, checksum, .. } => match find(&krate, version) {
                _ if !new && krate.name != name => refuse(409),
                Some(place) if krate.versions[place].1 == *checksum => done,
                Some(_) => refuse(409),
                None => {
                    if new {
                        tell("crate_created", json!({"name": name}));
                        let (sequence, _) = tell("owner_added", json!({"login": by.login}));
                        krate.name = name.to_owned();
                        krate.own(sequence, &by.login, true);
                    }
                    let content = json!({"version": version, "checksum": checksum,
                        "tarball_bytes": 1, "facts": facts_json(name)});
                    let (sequence, position) = tell("version_published", content);
                    let at = BEGAN_MS + sequence;
                    krate.versions.push((version.clone(), checksum.clone(), false, at));
                    krate.render(sequence, position);
                    done
                }
            },
            _ if new => refuse(404),
            Call::Yank { version, .. } | Call::Unyank { version, .. } => {
                let yanks = matches!(call, Call::Yank { .. });
                match find(&krate, version) {
                    None => refuse(404),
                    Some(place) if krate.versions[place].2 == yanks => done,
                    Some(place) => {
                        let kind = if yanks { "version_yanked" } else { "version_unyanked" };
                        let (sequence, position) = tell(kind, json!({"version": version}));
                        krate.versions[place].2 = yanks;
                        krate.render(sequence, position);
                        done
                    }
                }
            }
            Call::AddOwner { login, .. } if krate.owners.contains(login) => done,
            Call::AddOwner { login, .. } => {
                let (sequence, _) = tell("owner_added", json!({"login": login}));
                krate.own(sequence, login, true);
                done
            }
            Call::RemoveOwner { login, .. } => {
                if !krate.owners.contains(login) || krate.owners.len() == 1 {
                    refuse(400)
                } else {
                    let (sequence, _) = tell("owner_removed", json!({"login": login}));
                    krate.own(sequence, login, false);
                    done
                }
            }
            other => unreachable!("{other:?} changes no crate"),
        };
        if !krate.name.is_empty() {
            self.krates.insert(canonical(name), krate);
        }
        outcome
    }

    fn read(&mut self, call: &Call, visible: u64) -> (Outcome, Option<Bytes>) {
        let krate = call.krate().and_then(|name| self.krates.get(&canonical(name)));
        let up_to = |sequence: &u64| *sequence <= visible;
        let reply = match call {
            Call::ReadIndex { etag: sent, .. } => {
                let files = krate.map_or(&[][..], |krate| &krate.files);
                let known = files.iter().find(|file| Some(&file.1) == sent.as_ref());
                let known = known.map_or(0, |file| file.0);
                let seen = files.iter().rfind(|file| up_to(&file.0) || file.0 <= known);
                match seen {
                    None => Reply::NoFile,
                    Some((_, etag, _)) if Some(etag) == sent.as_ref() => {
                        Reply::Unchanged { etag: etag.clone() }
                    }
                    Some((_, etag, bytes)) => {
                        let file = Reply::File { etag: etag.clone(), body: digest(bytes) };
                        return (Outcome::Ok(file), Some(bytes.clone()));
                    }
                }
            }
            Call::Download { version, .. } => {
                let known =
                    krate.and_then(|krate| krate.versions.iter().find(|known| known.0 == *version));
                let Some((_, checksum, ..)) = known else {
                    return (refuse(404), None);
                };
                Reply::Tarball { checksum: checksum.clone() }
            }
            Call::ListOwners { .. } => {
                let sets = krate.map_or(&[][..], |krate| &krate.owner_sets);
                let Some((_, logins)) = sets.iter().rfind(|set| up_to(&set.0)) else {
                    return (refuse(404), None);
                };
                Reply::Owners { logins: logins.clone() }
            }
            Call::ReadHistory { after } => {
                let to = visible.max(*after).min(self.events.len() as u64);
                let range = *after as usize..to as usize;
                let events = self.events.get(range).unwrap_or_default();
                Reply::Events { count: events.len() as u64, last: to, digest: digest_of(events) }
            }
            _ => Reply::Done,
        };
        (Outcome::Ok(reply), None)
    }

    pub(super) fn krate_files(&self, krate: &str) -> Vec<(String, Bytes)> {
        let files = self.krates.get(&canonical(krate)).map(|krate| &krate.files);
        let files = files.map_or(&[][..], Vec::as_slice);
        files.iter().map(|file| (file.1.clone(), file.2.clone())).collect()
    }

    pub(super) fn last(&self) -> Final {
        let mut last = Final::new(self.events.clone());
        for (name, krate) in &self.krates {
            let file = krate
                .files
                .last()
                .map(|(_, etag, bytes)| LastFile { etag: etag.clone(), bytes: bytes.clone() });
            for node in ["node-1", "node-2"] {
                last.file(node, name, file.clone());
            }
        }
        last
    }
}

pub(super) struct Answered {
    pub(super) request: String,
    pub(super) outcome: Outcome,
    pub(super) file: Option<Bytes>,
}

impl Krate {
    fn own(&mut self, sequence: u64, login: &str, owns: bool) {
        if owns {
            self.owners.insert(login.to_owned());
        } else {
            self.owners.remove(login);
        }
        self.owner_sets.push((sequence, self.owners.clone()));
    }

    fn render(&mut self, sequence: u64, position: u64) {
        let mut bytes = Vec::new();
        for (version, checksum, yanked, at) in &self.versions {
            let facts = facts(&self.name, version);
            let sum = Checksum::parse(checksum).expect("a checksum");
            bytes.extend(render_index_line(&facts, &sum, *yanked, *at));
        }
        let etag = format!("\"{position}-{sequence:016x}\"");
        self.files.push((sequence, etag, Bytes::from(bytes)));
    }
}

fn refuse(status: u16) -> Outcome {
    Outcome::Refused { status, detail: "the crate is owned by others".to_owned() }
}

/// The time of an event. Each event is one millisecond later than the one before it.
pub(super) fn time(sequence: u64) -> String {
    cratekeeper_domain::Timestamp(BEGAN_MS + sequence).to_string()
}

fn facts(name: &str, version: &str) -> VersionFacts {
    let version = Version::parse(version).expect("a version");
    VersionFacts::new(CrateName::parse(name).expect("a name"), version)
}

fn facts_json(name: &str) -> Value {
    json!({"name": name, "description": null, "homepage": null, "documentation": null,
        "repository": null, "license": null, "license_file": null, "keywords": [], "categories": [],
        "features": {}, "links": null, "rust_version": null, "dependencies": []})
}

/// A history that is written one call at a time. Each call takes one millisecond, and the next one starts a millisecond later.
pub(super) struct Story {
    pub(super) registry: Reference,
    pub(super) history: History,
    now_ms: u64,
}

impl Story {
    pub(super) fn of(logins: &[&str]) -> Story {
        Story { registry: Reference::with(logins), history: History::default(), now_ms: 0 }
    }

    /// Makes the call and returns the index of the operation in the history.
    pub(super) fn tell(&mut self, by: Option<Actor>, call: Call) -> usize {
        let visible = self.registry.events.len() as u64;
        let answered = self.registry.answer(by.as_ref(), &call, visible);
        if let (Some(file), Outcome::Ok(Reply::File { body, .. })) =
            (answered.file, &answered.outcome)
        {
            self.history.bodies.insert(body.clone(), file);
        }
        self.history.operations.push(Operation {
            process: 0,
            actor: by,
            at: "node-1".to_owned(),
            call,
            invoked_ns: (self.now_ms + 1) * 1_000_000,
            returned_ns: Some((self.now_ms + 2) * 1_000_000),
            request: Some(answered.request),
            outcome: answered.outcome,
        });
        self.now_ms += 2;
        self.history.operations.len() - 1
    }

    pub(super) fn publish(&mut self, by: &str, krate: &str, version: &str) -> usize {
        let content = format!("{krate} {version} {}", self.history.operations.len());
        self.publish_content(by, krate, version, &content)
    }

    pub(super) fn publish_content(
        &mut self,
        by: &str,
        krate: &str,
        version: &str,
        content: &str,
    ) -> usize {
        let call = Call::Publish {
            krate: krate.to_owned(),
            version: version.to_owned(),
            checksum: Checksum::of(content.as_bytes()).to_string(),
        };
        self.tell(Some(actor(by)), call)
    }

    pub(super) fn yank(&mut self, by: &str, krate: &str, version: &str) -> usize {
        let (krate, version) = (krate.to_owned(), version.to_owned());
        self.tell(Some(actor(by)), Call::Yank { krate, version })
    }

    pub(super) fn unyank(&mut self, by: &str, krate: &str, version: &str) -> usize {
        let (krate, version) = (krate.to_owned(), version.to_owned());
        self.tell(Some(actor(by)), Call::Unyank { krate, version })
    }

    pub(super) fn read(&mut self, krate: &str, etag: Option<String>) -> usize {
        let krate = krate.to_owned();
        self.tell(None, Call::ReadIndex { krate, etag })
    }

    /// Records a call and its outcome without sending it to the registry.
    pub(super) fn claim(&mut self, by: Option<Actor>, call: Call, outcome: Outcome) -> usize {
        let place = self.tell(None, Call::ReadHistory { after: 0 });
        let operation = &mut self.history.operations[place];
        (operation.actor, operation.call, operation.outcome) = (by, call, outcome);
        operation.request = None;
        place
    }

    /// Advances the clock.
    pub(super) fn wait_ms(&mut self, ms: u64) {
        self.now_ms += ms;
    }
}
