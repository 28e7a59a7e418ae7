//! The answer to a request. Draining, lag and faults are missing here on purpose: they make a node unready, so that clients leave, but it
//! still answers those that arrive.

use std::time::Duration;

use super::ServingState;
use super::signals::Signals;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RequestKind {
    /// Any read of the registry's data. With a token, a `TokenCheck` follows.
    Read,
    /// A read of the page **Cluster** or its assets, which must explain a partition.
    ClusterPage,
    /// The check of a reader's token. Writes need none, because the leader validates theirs.
    TokenCheck,
    /// The same for an administrator. No build needs that, so it gets no grace period.
    Administration,
    /// `Serve` only means that it may go to the leader.
    Write,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Admission {
    Serve,
    /// The request asks the leader or waits for its confirmation. If that takes too long, it is rejected for this reason.
    Wait(Reason),
    Reject(Reason),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reason {
    /// The node may lack acknowledged changes.
    Behind,
    /// It may have missed the revocation of a token.
    UnknownTokens,
    NoQuorum,
    /// Blob storage has shown that the registry continues without it.
    Partitioned,
}

/// What happens to builds on a node without a quorum.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BuildOutlook {
    Work,
    /// They work for this long, because of `registry.reads_without_quorum_seconds`.
    WorkFor(Duration),
    WorkWithoutTokens,
    Fail(Reason),
}

impl ServingState {
    pub(crate) fn admit(&self, kind: RequestKind, signals: &Signals) -> Admission {
        let now = signals.now;
        let in_grace_period = || self.grace_period_left(signals).is_some();
        match kind {
            RequestKind::ClusterPage if self.partition(now).is_some() => Admission::Serve,
            RequestKind::Read | RequestKind::ClusterPage => self.admit_read(signals),

            RequestKind::Administration if in_grace_period() => {
                Admission::Reject(Reason::UnknownTokens)
            }
            RequestKind::TokenCheck | RequestKind::Administration => {
                if self.has_recent_tokens(now) || in_grace_period() {
                    Admission::Serve
                } else {
                    Admission::Wait(Reason::UnknownTokens)
                }
            }

            RequestKind::Write if self.expects_no_leader(signals) => {
                Admission::Reject(Reason::NoQuorum)
            }
            // A process that was frozen soon notices that it still belongs to the quorum.
            RequestKind::Write
                if self.contact.is_stranded(now.monotonic) && self.delay(signals).is_none() =>
            {
                Admission::Wait(Reason::NoQuorum)
            }
            RequestKind::Write => Admission::Serve,
        }
    }

    /// A node without complete data does not wait. It serves what it finds, and its queries fail instead of reporting anything as missing.
    fn admit_read(&self, signals: &Signals) -> Admission {
        if self.partition(signals.now).is_some() {
            if self.has_complete_data() && !self.expects_no_leader(signals) {
                Admission::Wait(Reason::Partitioned)
            } else {
                Admission::Reject(Reason::Partitioned)
            }
        } else if signals.has_lease || !self.has_complete_data() {
            Admission::Serve
        } else {
            Admission::Wait(Reason::Behind)
        }
    }

    /// True if a read may skip the router. A draining node needs it to close connections.
    pub(crate) fn serves_at_once(&self, has_token: bool, signals: &Signals) -> bool {
        let serves = |kind| self.admit(kind, signals) == Admission::Serve;
        self.has_complete_data()
            && !self.is_draining()
            && serves(RequestKind::Read)
            && (!has_token || serves(RequestKind::TokenCheck))
    }

    /// Assumes that no leader answers, so that each wait fails.
    pub(crate) fn build_outlook(&self, signals: &Signals) -> BuildOutlook {
        if self.partition(signals.now).is_some() {
            BuildOutlook::Fail(Reason::Partitioned)
        } else if let Some(left) = self.grace_period_left(signals) {
            BuildOutlook::WorkFor(left)
        } else if self.has_recent_tokens(signals.now) {
            BuildOutlook::Work
        } else if self.rules.reads_need_tokens {
            BuildOutlook::Fail(Reason::UnknownTokens)
        } else if self.has_complete_lists() {
            BuildOutlook::WorkWithoutTokens
        } else {
            BuildOutlook::Fail(Reason::Behind)
        }
    }
}
