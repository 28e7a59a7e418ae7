//! Problems of the direct dependencies of own releases, found with what this node knows: advisories, rules, and the recorded versions of mirrored
//! packages. Sends no request to other registries. For crates, `cratekeeper_domain::Choices` decides what is a problem.

mod requirements;

use std::collections::{HashMap, HashSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use cratekeeper_base::{SizedCache, memory};
use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{
    AdvisoryVersion, CRATES_IO, CanonicalName, Choices, CrateName, Dependency, Fault, Format,
    NeededPackage, OwnVersion, PackageId, PackagePart, Policy, Problem, PublicId, Rule, StreamId,
    UpstreamCrateId, UpstreamName, Version, VersionFacts, Visibility, license_fault,
};
use cratekeeper_formats::sbom::Component;
use cratekeeper_mirror::public::PublicMirror;
use cratekeeper_mirror::public::owner::is_public;
use tokio::runtime::Handle;
use tokio::time::timeout;

use crate::app::App;
use crate::audit::expected::ExpectedNames;
use crate::audit::findings::{Finding, advisories_of};
use crate::audit::gaps::Gap;
use crate::audit::refusals::refusal_of_dependency;
use crate::audit::verdict::{Concern, Dependencies, hash};
use crate::releases::needs::needs_of;

const STORE_TIMEOUT: Duration = Duration::from_secs(3);
/// The same for the page of one package. Without an answer, it shows only the problems that are certain.
const PAGE_STORE_TIMEOUT: Duration = Duration::from_millis(200);
/// Maximum number of problems of a version that answers list.
pub(crate) const PROBLEMS_MAX: usize = 50;

/// What builds can select from the crates that were needed last.
pub struct KnownChoices(SizedCache<StreamId, CachedChoices>);

#[derive(Clone)]
struct CachedChoices {
    choices: Arc<Choices>,
    /// The position up to which the crate was read, and the end of the next rule.
    validity: (u64, Option<u64>),
    policy: Weak<Policy>,
}

/// The format, registry, name and requirement of a dependency.
type Requirement = (Format, Option<String>, String, String);

/// Examines own releases. Use it for one request or survey, because it remembers what it has decided. Its functions block for a moment.
pub struct Examiner<'a> {
    app: &'a App,
    policy: Arc<Policy>,
    /// Each is read before the advisories of its format, so those that arrive in between never make a release look clean.
    gaps: HashMap<Format, Option<Gap>>,
    now_ms: u64,
    /// End of the next rule.
    until_ms: Option<u64>,
    /// Each decision looks at all versions of a package, and thousands of releases share a few requirements.
    decided: HashMap<Requirement, Option<Arc<Concern>>>,
    /// Time for which the store may take. It is zero after a failure.
    patience: Duration,
    /// The names of the packages whose versions the store has not returned.
    unread: HashSet<String>,
}

impl Default for KnownChoices {
    fn default() -> KnownChoices {
        KnownChoices(SizedCache::new(memory::AUDIT_CHOICES))
    }
}

impl<'a> Examiner<'a> {
    pub fn new(app: &'a App) -> Result<Examiner<'a>, ReadError> {
        let now_ms = app.cluster.time_ms();
        let gap = Gap::of_advisories(&app.mirrors.osv, Format::Crate.into(), None, now_ms);
        let policy = app.cluster.read().policy()?;

        Ok(Examiner {
            app,
            gaps: HashMap::from([(Format::Crate, gap)]),
            until_ms: policy.next_end_ms(now_ms),
            policy,
            now_ms,
            decided: HashMap::new(),
            patience: STORE_TIMEOUT,
            unread: HashSet::new(),
        })
    }

    /// Returns the problems of a version of a crate, and of what its users need directly.
    pub fn problems(
        &mut self,
        facts: &VersionFacts,
        visibility: &Visibility,
    ) -> Result<Vec<Problem>, ReadError> {
        let dependencies = self.of_crate(facts)?;
        let visible = dependencies.seen_by(&self.app.cluster, visibility)?;
        Ok(visible.iter().take(PROBLEMS_MAX).map(|it| it.problem.clone()).collect())
    }

    /// Examines a version of any format. Without a mirror, only lists show what is wrong with public packages other than crates.
    pub async fn of_release(
        &mut self,
        id: &PackageId,
        version: &str,
    ) -> Result<Dependencies, ReadError> {
        let (cluster, format) = (&self.app.cluster, id.format());
        if let (StreamId::Crate(name), Ok(parsed)) = (id.stream(), Version::parse(version))
            && let Some((_, facts)) = cluster.read().version(&name, &parsed)?
        {
            return self.of_crate(&facts);
        }
        if format.facts().is_in_osv
            && self.app.mirrors.public(format).is_some()
            && let Some(package) =
                cluster.read().package_parts(id, &[PackagePart::Version(version)])?
            && let Some(known) = package.available(version)
        {
            return self.of_needs(format, &needs_of(cluster, format, known)?.packages).await;
        }
        Ok(Dependencies::default())
    }

    fn of_crate(&mut self, facts: &VersionFacts) -> Result<Dependencies, ReadError> {
        let needed = facts.dependencies.iter().filter(|dependency| dependency.is_for_users());
        let mut sources = Vec::from_iter(needed.clone().filter_map(|it| self.source_of(it)));
        let mirrored = sources.iter().find(|it| matches!(it, StreamId::Upstream(_)));
        let gap = mirrored.and_then(|_| self.gap_of(Format::Crate));

        let is_foreign =
            |it: &&Dependency| it.registry.as_deref().is_some_and(|url| url != CRATES_IO);
        let foreign =
            needed.clone().filter(is_foreign).map(|it| it.crate_name().to_owned()).collect();

        let license = license_fault(facts, &self.policy, self.now_ms);
        let mut own = Vec::from_iter(license.map(|fault| Problem::new(None, fault)));
        let name = facts.name.canonical();
        if let Some(original) = self.public_namesake(&name)? {
            sources.push(StreamId::Upstream(original));
            own.extend(self.choices(&StreamId::Crate(name))?.problem_in(&facts.version));
        }
        let itself = (Format::Crate, None, facts.name.to_string(), facts.version.to_string());
        let mut concerns =
            Vec::from_iter(own.into_iter().map(|it| Arc::new(self.concern(&itself, it))));

        for dependency in needed {
            let (registry, name) = (dependency.registry.clone(), dependency.crate_name());
            let key = (Format::Crate, registry, name.to_owned(), dependency.req.clone());
            if !self.decided.contains_key(&key) {
                let concern = self.concern_about(&key, dependency)?;
                self.decided.insert(key.clone(), concern.map(Arc::new));
            }
            // A crate can be needed for several targets.
            let is_new = |new: &Arc<_>| !concerns.iter().any(|it| Arc::ptr_eq(it, new));
            concerns.extend(self.decided[&key].clone().filter(is_new));
        }
        let expected = Some(ExpectedNames::new(facts));
        let streams = sources.iter().map(hash).collect();
        Ok(Dependencies { concerns, gap, streams, expected, foreign })
    }

    async fn of_needs(
        &mut self,
        format: Format,
        needs: &[NeededPackage],
    ) -> Result<Dependencies, ReadError> {
        let mut gap = needs.first().and_then(|_| self.gap_of(format));
        let (app, mut concerns, mut streams) = (self.app, Vec::new(), Vec::new());
        for needed in needs {
            let Some((mirror, id)) = app.mirrors.public_id(format, &needed.name) else { continue };
            let key = (format, None, needed.name.clone(), needed.versions.clone());
            if !self.decided.contains_key(&key) {
                let problem = self.public_problem(mirror, &id, needed).await?;
                self.decided
                    .insert(key.clone(), problem.map(|it| Arc::new(self.concern(&key, it))));
            }
            concerns.extend(self.decided[&key].clone());
            // An own package can take the name.
            streams.extend([id.package().stream(), StreamId::Public(id)].iter().map(hash));
            if self.unread.contains(&needed.name) {
                gap = Some(Gap::Dependencies);
            }
        }
        Ok(Dependencies { concerns, gap, streams: streams.into(), ..Dependencies::default() })
    }

    async fn public_problem(
        &mut self,
        mirror: &PublicMirror,
        id: &PublicId,
        needed: &NeededPackage,
    ) -> Result<Option<Problem>, ReadError> {
        let advisories = self.app.mirrors.osv.about(id);
        // Strangers publish malware under the private names of others.
        if advisories.is_empty() || !is_public(&self.app.cluster, id.package())? {
            return Ok(None);
        }

        // There is no recorded document until a build has requested the package.
        let reading = timeout(self.patience, Box::pin(mirror.documents.stored_versions(id)));
        let known = reading.await.ok().and_then(Result::ok).unwrap_or_else(|| {
            self.patience = Duration::ZERO;
            self.unread.insert(needed.name.clone());
            None
        });
        let recorded = known.iter().flat_map(|it| &it.versions);
        let versions = Vec::from_iter(recorded.map(|it| it.version.clone()));
        Ok(requirements::unavoidable(id, needed, &versions, &advisories))
    }

    /// Like [`source_of`], but crates.io needs no mirror: its advisories alone show which requirements admit no fix.
    fn source_of(&self, dependency: &Dependency) -> Option<StreamId> {
        source_of(self.app, dependency).or_else(|| {
            dependency.registry.as_deref().filter(|it| *it == CRATES_IO)?;
            let name = dependency.crate_name().to_ascii_lowercase();
            let upstream = UpstreamName::parse("crates-io").ok()?;
            UpstreamCrateId::new(upstream, &name).ok().map(StreamId::Upstream)
        })
    }

    fn gap_of(&mut self, format: Format) -> Option<Gap> {
        let read = || Gap::of_advisories(&self.app.mirrors.osv, format.into(), None, self.now_ms);
        self.gaps.entry(format).or_insert_with(read).clone()
    }

    fn concern(&self, (format, _, name, version): &Requirement, problem: Problem) -> Concern {
        let component = Component {
            version: version.clone(),
            is_public: problem.dependency.as_ref().is_some_and(|it| it.registry.is_some()),
            ..Component::of(*format, name, "")
        };
        let mut findings = Vec::new();
        if let Fault::Vulnerable(ids) | Fault::Malware(ids) = &problem.fault {
            let all = advisories_of(&self.app.mirrors.osv, &component).into_iter();
            // An audit joins more twins than a rule, so a report can have become an alias.
            let named = all.filter(|advisory| advisory.ids().any(|id| ids.contains(id)));
            let fix =
                problem.fixed_in.as_ref().and_then(|it| AdvisoryVersion::parse_fix(*format, it));
            findings.extend(named.map(|advisory| {
                Arc::new(Finding { fix: fix.clone(), ..Finding::new(&advisory, &component, None) })
            }));
        }
        // Builds can avoid malware that is only in some of the versions.
        findings.retain(|finding| problem.is_malware() || !finding.is_malware());
        Concern { problem, component, findings }
    }

    /// Adds a finding if the mirror refuses all versions that match as attacks.
    fn concern_about(
        &self,
        key: &Requirement,
        dependency: &Dependency,
    ) -> Result<Option<Concern>, ReadError> {
        let problem = self.problem_of(dependency)?;
        let refusal = match &source_of(self.app, dependency) {
            Some(source @ StreamId::Upstream(krate)) => {
                let versions = self.choices(source)?.matching(dependency);
                refusal_of_dependency(self.app, krate, &versions, problem.as_ref())?
            }
            _ => None,
        };
        let Some((rule, finding)) = refusal else {
            return Ok(problem.map(|it| self.concern(key, it)));
        };

        let problem =
            problem.unwrap_or_else(|| Problem::new(Some(dependency), Fault::Refused { rule }));
        let mut concern = self.concern(key, problem);
        concern.findings.push(Arc::new(finding));
        Ok(Some(concern))
    }

    fn problem_of(&self, dependency: &Dependency) -> Result<Option<Problem>, ReadError> {
        let Some(source) = &self.source_of(dependency) else {
            return Ok(None);
        };
        let choices = self.choices(source)?;
        let problem = choices.problem_of(dependency);
        let (None, StreamId::Crate(name)) = (&problem, source) else {
            return Ok(problem);
        };
        // The license of an own crate is in its manifest, which is read only if it matters.
        let newest = choices.newest_for(dependency);
        let newest = newest.filter(|_| self.policy.rules.values().any(Rule::is_about_licenses));
        let Some(newest) = newest else {
            return Ok(None);
        };
        let published = self.app.cluster.read().version(name, newest)?;
        let fault =
            published.and_then(|(_, facts)| license_fault(&facts, &self.policy, self.now_ms));
        Ok(fault.map(|fault| Problem::new(Some(dependency), fault)))
    }

    fn choices(&self, stream: &StreamId) -> Result<Arc<Choices>, ReadError> {
        let public = match stream {
            StreamId::Crate(name) => self.public_namesake(name)?,
            _ => None,
        };
        // This comes first, so that the next call notices what is written from now on.
        let mut position = self.app.cluster.read().position(stream)?;
        if let Some(public) = &public {
            // Both only grow, and so does their sum.
            position += self.app.cluster.read().position(&StreamId::Upstream(public.clone()))?;
        }
        let (validity, policy) = ((position, self.until_ms), Arc::downgrade(&self.policy));
        let known = self.app.audit.known_choices.0.get(stream);
        if let Some(known) = known.filter(|it| it.validity == validity && it.policy.ptr_eq(&policy))
        {
            return Ok(known.choices);
        }

        let choices = Arc::new(self.examine(stream, public)?);
        let cached = CachedChoices { choices: Arc::clone(&choices), validity, policy };
        self.app.audit.known_choices.0.insert(stream.clone(), cached, choices.bytes());
        Ok(choices)
    }

    fn examine(
        &self,
        stream: &StreamId,
        public: Option<UpstreamCrateId>,
    ) -> Result<Choices, ReadError> {
        let (cluster, policy, now_ms) = (&self.app.cluster, &self.policy, self.now_ms);
        match stream {
            StreamId::Crate(name) => {
                let versions = cluster.read().versions(name)?.into_iter().map(|it| OwnVersion {
                    withdrawn: it.yanked || it.removed,
                    version: it.version,
                    checksum: it.checksum,
                });
                let recorded =
                    public.as_ref().map_or(Ok(None), |it| cluster.read().upstream_crate(it))?;
                let public = public.as_ref().zip(recorded.as_ref());
                Ok(Choices::of_own(versions, public, policy, now_ms))
            }
            StreamId::Upstream(krate) => {
                let recorded = cluster.read().upstream_crate(krate)?;
                let mirror = self.app.mirrors.get(krate.upstream().as_str());
                let is_on_crates_io = mirror.is_none_or(|it| it.lock_source().ends_with(CRATES_IO));
                Ok(Choices::of_mirrored(krate, recorded.as_ref(), is_on_crates_io, policy, now_ms))
            }
            _ => Ok(Choices::default()),
        }
    }

    /// Returns the crate of crates.io with the same name, if there are advisories about it. The own one can be a copy.
    fn public_namesake(&self, name: &CanonicalName) -> Result<Option<UpstreamCrateId>, ReadError> {
        let is_reported = !self.policy.advisories.about(name.as_str()).is_empty();
        let mirror = self.app.mirrors.of(CRATES_IO);
        let Some(mirror) = mirror.filter(|_| is_reported) else {
            return Ok(None);
        };
        let name = self.app.cluster.read().crate_name(name)?;
        Ok(name.and_then(|name| mirror.krate(&name.as_str().to_ascii_lowercase())))
    }
}

/// Returns the problems of a version that needs these packages. Must run on a thread that may block.
pub fn of_needs(
    app: &App,
    format: Format,
    needs: &[NeededPackage],
) -> Result<Vec<Problem>, ReadError> {
    let mut examiner = Examiner { patience: PAGE_STORE_TIMEOUT, ..Examiner::new(app)? };
    let found = Handle::current().block_on(examiner.of_needs(format, needs))?;
    Ok(found.concerns.iter().map(|it| it.problem.clone()).collect())
}

/// Returns the stream of the crate from which builds get a dependency. `None` if its registry is not mirrored.
pub fn source_of(app: &App, dependency: &Dependency) -> Option<StreamId> {
    let name = dependency.crate_name().to_ascii_lowercase();
    Some(match &dependency.registry {
        Some(registry) => StreamId::Upstream(app.mirrors.of(registry)?.krate(&name)?),
        None => StreamId::Crate(CrateName::parse(&name).ok()?.canonical()),
    })
}
