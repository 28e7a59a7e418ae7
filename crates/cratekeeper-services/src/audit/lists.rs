//! How the lists of the worker and of the publisher complete each other. The audit of a release and the overview must agree on that.

use cratekeeper_formats::sbom::Sbom;

use super::gaps::Gap;

/// What the verdict needs of one list.
#[derive(Clone, Default)]
pub struct ListFacts {
    pub gaps: Vec<Gap>,
    pub knows_programs: bool,
    names_system: bool,
    explains_programs: bool,
    is_partial: bool,
}

/// The lists of a version, or of one platform of an image.
#[derive(Clone, Copy)]
pub struct ListPair<'a> {
    pub worker: Option<&'a ListFacts>,
    pub publisher: Option<&'a ListFacts>,
}

impl ListFacts {
    pub fn new(list: &Sbom, gaps: Vec<Gap>) -> ListFacts {
        ListFacts {
            gaps,
            knows_programs: list.programs().is_some(),
            names_system: !list.systems().is_empty(),
            explains_programs: list.explains_programs(),
            is_partial: list.is_partial(),
        }
    }

    pub fn from_unread(gap: Gap) -> ListFacts {
        ListFacts { gaps: vec![gap], ..ListFacts::default() }
    }
}

impl<'a> ListPair<'a> {
    /// Returns the gaps of both lists, except those that the publisher's `Cargo.lock` closes.
    pub fn gaps(self) -> impl Iterator<Item = &'a Gap> {
        let of = |list: Option<&'a ListFacts>| list.into_iter().flat_map(|it| &it.gaps);
        let is_open = move |gap: &&Gap| !(self.has_lock_file() && gap.needs_only_crates());
        of(self.worker).filter(is_open).chain(of(self.publisher))
    }

    /// Returns whether the publisher's `Cargo.lock` counts for Rust programs that the worker has found.
    pub fn explains_programs(self) -> bool {
        let is_program = |gap: &Gap| matches!(gap, Gap::RustPrograms(_));
        self.has_lock_file() && self.worker.is_some_and(|it| it.gaps.iter().any(is_program))
    }

    /// Returns whether indirect dependencies can be missing. The worker lists those that are installed.
    pub fn is_partial(self) -> bool {
        self.worker.is_none() && self.publisher.is_some_and(|it| it.is_partial)
    }

    pub fn names_system(self) -> bool {
        self.publisher.is_some_and(|it| it.names_system)
    }

    fn has_lock_file(self) -> bool {
        self.publisher.is_some_and(|it| it.explains_programs)
    }
}
