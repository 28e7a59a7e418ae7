//! Random advisories, releases and lists, and the verdict that each release must get.

use cratekeeper_tests::OsvReport;
use fastrand::Rng;

/// Each owns a team of the same name, with as many packages as the start page lists.
pub(super) const OWNERS: [&str; 2] = ["alice", "bob"];
const PACKAGES_PER_OWNER: usize = 8;
/// Number of public packages. npm and crates.io have the same ones, each in the versions 1.0.0 to 3.0.0.
const PARTS: usize = 6;

/// The number of a public package, and its major version.
pub(super) type Part = (usize, u8);

/// The one advisory about a public package.
#[derive(Debug, Clone, Copy)]
enum Advisory {
    MalwareIn(u8),
    FixedIn(u8, &'static str),
}

#[derive(Debug, Clone)]
pub(super) struct Release {
    pub(super) id: String,
    pub(super) owner: &'static str,
    /// Only its owner and administrators can read it.
    pub(super) is_secret: bool,
    pub(super) dependency: Option<Part>,
    /// Without that, it needs any version 1 of the first public package, so builds can avoid that malware.
    pub(super) has_range: bool,
    pub(super) list: Option<Vec<Part>>,
    /// The public packages whose advisory its owner has dismissed.
    pub(super) dismissed: Vec<usize>,
}

#[derive(Debug)]
pub(super) struct Plan {
    random: Rng,
    advisories: Vec<Advisory>,
    pub(super) releases: Vec<Release>,
}

impl Plan {
    pub(super) fn new(seed: u64) -> Plan {
        let mut random = Rng::with_seed(seed);
        let mut advisories = vec![Advisory::MalwareIn(1)];
        advisories.resize_with(PARTS, || match random.usize(..4) {
            3 => Advisory::MalwareIn(random.u8(1..=3)),
            rating => Advisory::FixedIn(random.u8(1..=3), ["LOW", "HIGH", "CRITICAL"][rating]),
        });

        let mut plan = Plan { random, advisories, releases: Vec::new() };
        for number in 0..OWNERS.len() * PACKAGES_PER_OWNER {
            let format = ["npm:", "", "image:"][number % 3];
            let release = Release {
                id: format!("{format}gizmo-{number}"),
                owner: OWNERS[number % OWNERS.len()],
                is_secret: plan.random.u8(..4) == 0,
                dependency: (format != "image:" && plan.random.bool()).then(|| plan.part()),
                list: (plan.random.u8(..4) > 0).then(|| plan.list()),
                has_range: plan.random.bool(),
                dismissed: Vec::new(),
            };
            plan.releases.push(release);
        }

        // Every seed has malware only in a dependency, malware only in a list, and a release without a list.
        let fixed = [(Some((0, 1)), Some(vec![(0, 2)])), (None, Some(vec![(0, 1)])), (None, None)];
        for (release, contents) in plan.releases.iter_mut().zip(fixed) {
            (release.dependency, release.list) = contents;
        }
        plan
    }

    fn part(&mut self) -> Part {
        (self.random.usize(..PARTS), self.random.u8(1..=3))
    }

    fn list(&mut self) -> Vec<Part> {
        (0..self.random.usize(..4)).map(|_| self.part()).collect()
    }

    /// Gives some releases another list, and dismisses some advisories.
    pub(super) fn change(&mut self) {
        for place in 0..self.releases.len() {
            if self.random.bool() {
                self.releases[place].list = Some(self.list());
            }
            let release = &mut self.releases[place];
            let chosen = release.parts().filter(|_| self.random.bool());
            release.dismissed = chosen.map(|(number, _)| number).collect();
        }
    }

    pub(super) fn advisory_id(&self, number: usize, kind: &str) -> String {
        let year = if kind == "npm" { 2025 } else { 2026 };
        match self.advisories[number] {
            Advisory::MalwareIn(_) => format!("MAL-{year}-{number}"),
            Advisory::FixedIn(..) => format!("GHSA-{kind}-{number}"),
        }
    }

    /// `kind` is the type of the package URLs.
    pub(super) fn reports(&self, kind: &str) -> impl Iterator<Item = OsvReport> {
        self.advisories.iter().enumerate().map(move |(number, advisory)| {
            let (id, name) = (self.advisory_id(number, kind), format!("part{number}"));
            match advisory {
                Advisory::MalwareIn(major) => {
                    OsvReport::malware(&id, &name, &[&format!("{major}.0.0")])
                }
                Advisory::FixedIn(major, rating) => {
                    OsvReport::vulnerability(&id, &name, &format!("{major}.0.0"), rating)
                }
            }
        })
    }

    pub(super) fn verdict(&self, release: &Release) -> &'static str {
        let is_library_crate = release.kind() == "cargo";
        let needed = release.dependency.map(|it| it.0).or(release.has_range.then_some(0));
        let is_foreign =
            |list: &[Part]| needed.is_some_and(|part| list.iter().all(|it| it.0 != part));
        let mut verdict = match release.list.as_deref() {
            None if is_library_crate => "clean",
            None | Some([]) => "unchecked",
            Some(list) if is_library_crate && is_foreign(list) => "unchecked",
            Some(_) => "clean",
        };
        for (number, major) in release.parts() {
            match self.advisories[number] {
                // Owners cannot dismiss malware.
                Advisory::MalwareIn(bad) if major == bad => return "malware",
                Advisory::FixedIn(fix, _)
                    if major < fix && !release.dismissed.contains(&number) =>
                {
                    verdict = "vulnerable"
                }
                _ => {}
            }
        }
        verdict
    }
}

impl Release {
    fn parts(&self) -> impl Iterator<Item = Part> {
        self.list.iter().flatten().copied().chain(self.dependency)
    }

    /// Returns the type of the package URLs of its parts.
    pub(super) fn kind(&self) -> &'static str {
        if self.id.contains(':') { "npm" } else { "cargo" }
    }
}
