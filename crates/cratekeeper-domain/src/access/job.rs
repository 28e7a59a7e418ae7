//! Jobs: single runs of a trusted pipeline.

use crate::access::claim::Claims;
use crate::access::trusted_pipeline::sources_in;
use crate::name::TrustId;
use crate::rejection::Rejection;

/// A run of a CI system, or a Kubernetes pod.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Job {
    /// The trusted pipeline that lets it act as the account.
    pub trust: TrustId,
    /// Repository, project or service account.
    pub source: Option<String>,
    pub commit: Option<String>,
    /// Number of the run or job, as the CI system shows it.
    pub run: Option<String>,
}

impl Job {
    /// Returns the repository, project or service account of the job with these claims.
    pub fn source_in(claims: &Claims) -> Option<&str> {
        sources_in(claims).next().map(|(_, source)| source.as_str())
    }

    pub(crate) fn of(trust: &TrustId, claims: &Claims) -> Job {
        let first = |names: &[&str]| names.iter().find_map(|name| claims.get(*name)).cloned();
        Job {
            trust: trust.clone(),
            source: Job::source_in(claims).map(str::to_owned),
            commit: first(&["sha"]),
            run: first(&["job_id", "run_id", "build_number", "kubernetes.io/pod/name"]),
        }
    }
}

pub(crate) fn job_has_ended() -> Rejection {
    Rejection::unauthenticated("the session of this job has ended; start the job again")
}
