//! Loads everything that a decision reads, and decides. The positions of the streams show later whether anything has changed since.

use std::collections::BTreeMap;
use std::sync::Arc;

use cratekeeper_domain::{
    Actor, CanonicalName, Command, CrateName, Credential, Event, ImageCommand, ImageView,
    NeighborSearch, PackageId, PackagePart, Rejection, ReleaseCommand, SbomCommand, StreamId, View,
    Visibility, decide,
};
use cratekeeper_state::{StorageError, image_blocks, image_queries, neighbors, queries, sbom_rows};

use crate::api::{ExecuteError, Request};
use crate::node::Node;

/// The state that a decision has read, with the position of each stream.
pub(crate) struct DecisionInput {
    pub(crate) view: View,
    /// The read set. Apply stores the events only if each of these streams still has its position.
    pub(crate) reads: Vec<(StreamId, u64)>,
    /// Sequence of the newest event in these streams.
    pub(crate) newest_sequence: u64,
    /// Feature level in force at that time.
    pub(crate) feature_level: u32,
}

impl DecisionInput {
    /// Adds a stream to the view, and its position to the read set.
    fn read(&mut self, node: &Node, stream: StreamId) -> Result<(), StorageError> {
        let folded = node.state.folded(&stream)?;
        self.reads.push((stream.clone(), folded.position));
        self.newest_sequence = self.newest_sequence.max(folded.sequence);
        self.view.streams.insert(stream, folded.state);
        Ok(())
    }

    pub(crate) fn decide(
        &self,
        node: &Node,
        request: &Request,
    ) -> Result<Vec<(StreamId, Event)>, Rejection> {
        decide(
            &request.command,
            &request.actor,
            &self.view,
            &node.options.settings,
            node.decision_time_ms(),
        )
    }
}

impl Node {
    /// Loads everything that the decision reads, as currently applied on this node.
    pub(crate) fn load_input(&self, request: &Request) -> Result<DecisionInput, ExecuteError> {
        let mut input = DecisionInput {
            view: View::default(),
            reads: Vec::new(),
            newest_sequence: 0,
            feature_level: self.feature_level()?,
        };

        // Positions come before rows. If a row changes in between, the position is outdated, and the leader decides again.
        self.add_streams(request, &mut input)?;
        self.add_rows(request, &mut input)?;
        self.add_neighbors(request, &mut input)?;
        Ok(input)
    }

    fn add_streams(
        &self,
        request: &Request,
        input: &mut DecisionInput,
    ) -> Result<(), StorageError> {
        for stream in request.command.reads(&request.actor) {
            input.read(self, stream)?;
        }

        let person = request.command.further_reads(&request.actor, &input.view);
        if let Some(person) = person.filter(|it| !input.view.streams.contains_key(it)) {
            input.read(self, person)?;
        }
        Ok(())
    }

    /// Adds what the decision needs of streams that are too large to fold, and the dependencies of a crate.
    fn add_rows(&self, request: &Request, input: &mut DecisionInput) -> Result<(), StorageError> {
        input.view.known_crates = self.known_crates(request)?;
        match &request.command {
            Command::Image(command) => {
                input.view.image = self.image_view(command, &request.actor)?;
            }
            Command::Package(command) => {
                self.add_package(&command.package, &command.needs(), &mut input.view)?;
            }
            Command::Release(command) => self.add_releases(command, input)?,
            Command::Sbom(command) => self.add_sboms(command, &mut input.view)?,
            _ => {}
        }
        Ok(())
    }

    /// Adds other packages whose names or paths can conflict with those in the command.
    fn add_neighbors(
        &self,
        request: &Request,
        input: &mut DecisionInput,
    ) -> Result<(), StorageError> {
        if let Some(search) = NeighborSearch::of(&request.command, &request.actor, &input.view) {
            let found = neighbors::find(&self.state, &search)?;
            if let Some(module) = found.further_read() {
                input.read(self, module)?;
            }
            input.view.neighbors = found;
        }

        for (id, path) in request.command.other_readings(&input.view.neighbors) {
            if !input.view.streams.contains_key(&id.stream()) {
                input.read(self, id.stream())?;
            }
            let part = path.as_ref().map_or(PackagePart::Everything, |it| it.part());
            self.add_package(&id, &[part], &mut input.view)?;
        }
        Ok(())
    }

    fn add_package(
        &self,
        id: &PackageId,
        parts: &[PackagePart<'_>],
        view: &mut View,
    ) -> Result<(), StorageError> {
        view.streams.insert(id.stream(), self.state.package(id, parts)?.state);
        Ok(())
    }

    /// Adds the rows that a command about releases reads. The positions of their streams must have been read before.
    fn add_releases(
        &self,
        command: &ReleaseCommand,
        input: &mut DecisionInput,
    ) -> Result<(), StorageError> {
        let id = &command.package;
        self.add_package(id, &command.needs(), &mut input.view)?;

        if let Some(image) = id.image() {
            input.view.image =
                image_queries::view(&self.state.live(), &image, &command.image_needs())?;
            let stream = StreamId::Image(image);
            let read = input.reads.iter().find(|(it, _)| *it == stream);
            input.view.image.position = read.map_or(0, |(_, position)| *position);
        }
        Ok(())
    }

    /// Like `add_releases`, for a command about SBOMs.
    fn add_sboms(&self, command: &SbomCommand, view: &mut View) -> Result<(), StorageError> {
        let id = &command.package;
        let live = self.state.live();
        self.add_package(id, &command.needs(), view)?;

        if let Some(image) = id.image() {
            view.image = image_queries::view(&live, &image, &command.image_needs())?;
        }
        for release in command.allowed() {
            view.sboms.insert(release.to_owned(), sbom_rows::of_release(&live, id, release)?);
        }
        Ok(())
    }

    /// Returns the dependencies that exist and that the author can see. A hidden one must look like one that does not exist.
    fn known_crates(
        &self,
        request: &Request,
    ) -> Result<BTreeMap<CanonicalName, CrateName>, StorageError> {
        let mut known = BTreeMap::new();
        let names = request.command.dependency_names();
        // Most commands have none, and need no look at the account.
        if names.is_empty() {
            return Ok(known);
        }

        let visibility = self.visibility(&request.actor)?;
        for name in names {
            if let Some(published) = queries::crate_name(&self.state.live(), &name)?
                && self.state.can_see(&visibility, &name)?
            {
                known.insert(name, published);
            }
        }
        Ok(known)
    }

    /// Returns what the decision reads of an image. Other images count only if the author can see them.
    fn image_view(&self, command: &ImageCommand, actor: &Actor) -> Result<ImageView, StorageError> {
        let live = self.state.live();
        let needs = command.needs();
        let mut view = image_queries::view(&live, &command.image, &needs)?;

        if let Some((from, digest)) = needs.mounted
            && self.state.can_see_package(&self.visibility(actor)?, &from.id())?
        {
            view.mounted = image_queries::blob(&live, from, digest)?;
        }
        if let Some(digest) = needs.pushed {
            view.blocked_copy = image_blocks::blocked_copy(&live, digest, |other| {
                self.state.can_see_package(&self.visibility(actor)?, &other.id())
            })?;
        }
        Ok(view)
    }

    /// Returns what the author can see with the token or session of this request.
    fn visibility(&self, actor: &Actor) -> Result<Visibility, StorageError> {
        let access = self.state.access();
        let Some(login) = &actor.login else {
            return Ok(Visibility::new(access, None));
        };

        let account = self.state.account(login)?;
        let visibility = Visibility::new(Arc::clone(&access), account.clone());
        let credential = match (&actor.token, &actor.session) {
            (Some(token), _) => Some(Credential::Token(token.clone())),
            (None, Some(session)) => self.state.session(login, session)?.map(Credential::Session),
            (None, None) => None,
        };
        let (Some(account), Some(credential)) = (account, credential) else {
            return Ok(visibility);
        };

        let settings = &self.options.settings;
        let now_ms = self.decision_time_ms();
        Ok(match credential.authenticate(&account, &access, &settings.sign_in, now_ms) {
            Ok(grant) => visibility.with(grant, settings.is_public),
            // The decision will reject the command.
            Err(_) => visibility,
        })
    }
}

impl From<StorageError> for ExecuteError {
    fn from(error: StorageError) -> ExecuteError {
        ExecuteError::Storage(Box::new(error))
    }
}
