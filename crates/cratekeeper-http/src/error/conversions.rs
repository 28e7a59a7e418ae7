//! Chooses the status and the message for the errors of other crates.

use cratekeeper_base::TASK_PANICKED;
use cratekeeper_cluster::{Delay, ExecuteError, MembershipError, ReadError, Reason};
use cratekeeper_domain::{Rejection, RejectionKind};
use cratekeeper_identity::IdentityFault;
use cratekeeper_mirror::{FailureKind, MirrorFailure};
use cratekeeper_services::audit::sboms::objects::SbomReadError;
use cratekeeper_services::recall::RecallError;
use cratekeeper_store::{Item, StoreError};
use http::StatusCode;
use tokio::task::JoinError;

use super::ApiError;

impl From<Rejection> for ApiError {
    fn from(rejection: Rejection) -> ApiError {
        let status = match rejection.kind {
            RejectionKind::Invalid => StatusCode::BAD_REQUEST,
            RejectionKind::TooLarge => StatusCode::PAYLOAD_TOO_LARGE,
            RejectionKind::Unauthenticated => StatusCode::UNAUTHORIZED,
            RejectionKind::Forbidden => StatusCode::FORBIDDEN,
            RejectionKind::Missing => StatusCode::NOT_FOUND,
            RejectionKind::Conflict => StatusCode::CONFLICT,
            RejectionKind::Outdated => StatusCode::PRECONDITION_FAILED,
            RejectionKind::NotYet => StatusCode::SERVICE_UNAVAILABLE,
        };
        let is_other_content = rejection.is_other_content();
        ApiError { is_other_content, ..ApiError::new(status, rejection.sentence) }
    }
}

impl From<JoinError> for ApiError {
    fn from(error: JoinError) -> ApiError {
        if error.is_panic() {
            return ApiError::broken(TASK_PANICKED, error);
        }
        // A task is only canceled when the process stops.
        ApiError::unavailable("this node is shutting down; try again in a moment")
    }
}

impl From<IdentityFault> for ApiError {
    fn from(fault: IdentityFault) -> ApiError {
        match fault {
            IdentityFault::Invalid(_) => ApiError::new(StatusCode::UNAUTHORIZED, fault.to_string()),
            IdentityFault::Unavailable(_) => {
                ApiError::unavailable(format!("{fault}. Nothing was changed; try again"))
            }
            IdentityFault::Misconfigured(_) => {
                ApiError::unavailable(format!("{fault}. Ask an administrator to correct this"))
            }
        }
    }
}

impl From<ExecuteError> for ApiError {
    fn from(error: ExecuteError) -> ApiError {
        match error {
            ExecuteError::Rejected(rejection) => rejection.into(),
            ExecuteError::NoLeader => ApiError::unavailable(
                "the registry cannot accept changes, because its nodes have no quorum. Nothing was changed; try again in a moment",
            ),
            ExecuteError::Delayed(delay) => ApiError::unavailable(format!(
                "the registry could not accept the change in time, because {delay}. Nothing was changed; try again in a moment"
            )),
            ExecuteError::Busy => ApiError::unavailable(
                "too many changes at the same time. Nothing was changed; try again",
            ),
            // The change may still be applied, so the answer must not say that it failed.
            ExecuteError::OutcomeUnknown => ApiError {
                unknown: true,
                ..ApiError::unavailable(
                    "the change may or may not have been applied; it is safe to retry. If cargo then reports that the version already exists, it is published",
                )
            },
            ExecuteError::DiskFull => ApiError::disk_full(),
            error @ ExecuteError::Defect => ApiError::broken(error.to_string(), error),
            ExecuteError::Stopping => {
                ApiError::unavailable("this node is shutting down. Nothing was changed; try again")
            }
            ExecuteError::Storage(source) => {
                ApiError::disturbed("this node cannot access its storage at the moment", source)
            }
        }
    }
}

impl From<RecallError> for ApiError {
    fn from(error: RecallError) -> ApiError {
        match error {
            RecallError::Rejected(rejection) => rejection.into(),
            RecallError::Read(error) => error.into(),
            RecallError::Busy | RecallError::NoStore => ApiError::unavailable(error.to_string()),
            RecallError::Failed(fault) => ApiError::broken("the recall failed", fault),
        }
    }
}

impl From<Delay> for ApiError {
    fn from(delay: Delay) -> ApiError {
        ApiError::unavailable(format!(
            "this node could not answer in time, because {delay}; try again in a moment"
        ))
    }
}

impl From<ReadError> for ApiError {
    fn from(error: ReadError) -> ApiError {
        match error {
            ReadError::Storage(source) => {
                ApiError::disturbed("this node cannot read its storage at the moment", source)
            }
            ReadError::Behind => {
                ApiError::unavailable("this node lacks recent changes at the moment; try again")
            }
            ReadError::NotReady => {
                ApiError::unavailable("this node is not ready yet; try again in a moment")
            }
        }
    }
}

impl From<Reason> for ApiError {
    fn from(reason: Reason) -> ApiError {
        match reason {
            Reason::Behind => ReadError::Behind.into(),
            Reason::NoQuorum => ExecuteError::NoLeader.into(),
            Reason::UnknownTokens => ApiError::unavailable(
                "cannot check whether your token was revoked, because this node has had no contact with a quorum of the registry's nodes for some time; try again",
            ),
            Reason::Partitioned => ApiError::unavailable(
                "this node is cut off from the others, so it probably lacks recent changes; try again",
            ),
        }
    }
}

impl From<MembershipError> for ApiError {
    fn from(error: MembershipError) -> ApiError {
        match error {
            MembershipError::Refused(sentence) => ApiError::new(StatusCode::CONFLICT, sentence),
            MembershipError::Rejected(rejection) => rejection.into(),
            MembershipError::NoLeader => ApiError::unavailable(
                "the cluster has no leader that a quorum follows; try again in a moment",
            ),
            MembershipError::Unfinished => ApiError::unavailable(
                "the membership change did not finish in time and may still be applied; check `cratekeeper cluster status` before you retry",
            ),
        }
    }
}

impl From<SbomReadError> for ApiError {
    fn from(error: SbomReadError) -> ApiError {
        match error {
            SbomReadError::Store(cause) => cause.into(),
            SbomReadError::Content(_) => ApiError::broken("cannot read the SBOM", error),
        }
    }
}

impl From<StoreError> for ApiError {
    fn from(error: StoreError) -> ApiError {
        match &error {
            // An event refers to this file, so the store has lost it. The answer must not be "no such version".
            StoreError::Absent(Item::Object(_)) => ApiError::broken(
                "this file is missing from the registry's store; contact the registry's administrator",
                error,
            ),
            StoreError::Corrupt(Item::Object(_)) => ApiError::broken(
                "this file is corrupt in the registry's store; contact the registry's administrator",
                error,
            ),
            StoreError::Absent(_) => ApiError::broken(
                "the tarball is missing from the registry's store although the version exists; contact the registry's administrator",
                error,
            ),
            StoreError::Corrupt(_) => ApiError::broken(
                "the tarball in the registry's store is corrupt; contact the registry's administrator",
                error,
            ),
            StoreError::Unavailable(_) => ApiError::disturbed(
                "the registry cannot use its blob storage at the moment; try again in a moment",
                error,
            ),
            StoreError::NoSpace { is_local: true } => ApiError::no_local_space(),
            StoreError::NoSpace { is_local: false } => ApiError::no_space(),
            StoreError::NotShared(_) => ApiError::disturbed(
                "this node cannot confirm that it uses the same blob storage as the other nodes. Nothing was changed; try again in a moment, or contact the registry's administrator",
                error,
            ),
        }
    }
}

impl From<MirrorFailure> for ApiError {
    fn from(failure: MirrorFailure) -> ApiError {
        let (status, cache, retry_after) = match failure.kind {
            FailureKind::Missing => (StatusCode::NOT_FOUND, "upstream-missing", None),
            FailureKind::Denied => (StatusCode::FORBIDDEN, "denied", None),
            FailureKind::NoSpace => (StatusCode::SERVICE_UNAVAILABLE, "upstream-unavailable", None),
            FailureKind::Silent { retry_after }
            | FailureKind::Throttled { retry_after }
            | FailureKind::Unavailable { retry_after } => {
                let seconds = retry_after.as_millis().div_ceil(1000).max(1);
                let seconds = u32::try_from(seconds).unwrap_or(u32::MAX);
                (StatusCode::SERVICE_UNAVAILABLE, "upstream-unavailable", Some(seconds))
            }
            FailureKind::Unusable => (StatusCode::BAD_GATEWAY, "upstream-unusable", None),
            FailureKind::Corrupt => (StatusCode::BAD_GATEWAY, "upstream-corrupt", None),
        };
        ApiError {
            retry_after,
            cache: Some(cache),
            refused: failure.refused,
            is_throttled: matches!(failure.kind, FailureKind::Throttled { .. }),
            ..ApiError::new(status, failure.message)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::ErrorKind;

    #[test]
    fn other_content_differs_from_other_conflicts() {
        assert!(ApiError::from(Rejection::other_content("a.jar", "")).is_other_content());
        assert!(!ApiError::from(Rejection::conflict("the name is taken")).is_other_content());
    }

    #[test]
    fn an_unknown_outcome_has_a_kind_of_its_own() {
        assert_eq!(ApiError::from(ExecuteError::NoLeader).kind(), ErrorKind::Unavailable);
        assert_eq!(ApiError::from(ExecuteError::OutcomeUnknown).kind(), ErrorKind::OutcomeUnknown);
    }
}
