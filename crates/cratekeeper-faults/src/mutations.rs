//! The mutations: plausible mistakes of a maintainer, each of which the tests must detect. Their code is in `tests/mutations`.

use crate::FaultDescription;

/// Enables a mutation in this process. Always fails in an ordinary build, which has none.
pub fn enable_mutation(mutation: &str) -> Result<(), String> {
    Err(format!(
        "cannot enable `{mutation}`: this program has no mutations; build one that has them with `scripts/build-mutated`"
    ))
}

/// A test enables each mutation and expects the test suite to detect it.
pub const MUTATIONS: &[FaultDescription] = &[
    FaultDescription {
        name: "acknowledge-before-sync",
        sentence: "A log entry is acknowledged before it is synced to disk.",
    },
    FaultDescription {
        name: "vote-not-synced",
        sentence: "A vote is sent before it is synced to disk.",
    },
    FaultDescription {
        name: "slow-votes-not-awaited",
        sentence: "A candidate does not wait for voters that are still syncing their votes.",
    },
    FaultDescription {
        name: "stalled-leader-keeps-leading",
        sentence: "A leader whose disk has stalled keeps the leadership.",
    },
    FaultDescription {
        name: "lost-bucket-ignored",
        sentence: "A running node that cannot reach the bucket reports no fault.",
    },
    FaultDescription {
        name: "starting-node-not-held",
        sentence: "A starting node becomes ready although only its peers reach the bucket.",
    },
    FaultDescription {
        name: "stuck-leader-sends-heartbeats",
        sentence: "A leader whose entries reach no follower keeps sending heartbeats.",
    },
    FaultDescription {
        name: "syncs-not-watched",
        sentence: "A sync that never ends goes unnoticed.",
    },
    FaultDescription {
        name: "entry-not-checked",
        sentence: "An entry is proposed without a check that it can be applied.",
    },
    FaultDescription {
        name: "truncated-in-memory-only",
        sentence: "Conflicting log entries are removed from memory, but not from disk.",
    },
    FaultDescription {
        name: "applied-outside-the-batch",
        sentence: "The last applied entry is recorded in a separate write before the batch.",
    },
    FaultDescription {
        name: "position-check-skipped",
        sentence: "An append is stored even if the streams that its decision has read have changed.",
    },
    FaultDescription {
        name: "caller-not-in-the-read-set",
        sentence: "A decision does not list the caller's account among the streams that it has read.",
    },
    FaultDescription {
        name: "joint-publish-in-parts",
        sentence: "The crates of a joint publish are written one after the other.",
    },
    FaultDescription {
        name: "joint-publish-reads-one-crate",
        sentence: "The decision about a joint publish lists only the first crate among the streams that it has read.",
    },
    FaultDescription {
        name: "past-index-with-later-yanks",
        sentence: "The index of an earlier time shows the yanks of today.",
    },
    FaultDescription {
        name: "past-index-with-removed-versions",
        sentence: "The index of an earlier time shows versions that an administrator has removed since.",
    },
    FaultDescription {
        name: "conflict-told-as-success",
        sentence: "An append that was rejected when it was applied is reported as successful.",
    },
    FaultDescription {
        name: "unknown-told-as-refused",
        sentence: "A write with an unknown result is reported as failed.",
    },
    FaultDescription {
        name: "request-done-twice",
        sentence: "A retried request is applied again, although its change has been undone in the meantime.",
    },
    FaultDescription {
        name: "answered-before-visible",
        sentence: "The leader answers before the other nodes have applied the change.",
    },
    FaultDescription {
        name: "settled-without-read-index",
        sentence: "The leader returns a rejection without confirming that it is still the leader.",
    },
    FaultDescription {
        name: "read-index-without-a-majority",
        sentence: "The leader answers ReadIndex without asking a majority.",
    },
    FaultDescription {
        name: "reads-without-quorum-never-end",
        sentence: "A node without a quorum still accepts tokens after its limit.",
    },
    FaultDescription {
        name: "restart-renews-reads-without-quorum",
        sentence: "A restart gives a node without a quorum its full limit again.",
    },
    FaultDescription {
        name: "quorum-record-ignored",
        sentence: "A node that is cut off ignores the quorum record, and keeps serving.",
    },
    FaultDescription {
        name: "forward-without-a-deadline",
        sentence: "A forwarded command has no time limit.",
    },
    FaultDescription {
        name: "answers-in-order-of-requests",
        sentence: "An answer to a forwarded command goes to the client that has waited longest.",
    },
    FaultDescription {
        name: "time-of-each-node",
        sentence: "Each node records its own time in an event.",
    },
    FaultDescription {
        name: "chain-once-a-batch",
        sentence: "Every entry of a batch continues the hash chain from the start of the batch.",
    },
    FaultDescription {
        name: "yanked-line-beside-the-old",
        sentence: "A yanked index line is added to the old line instead of replacing it.",
    },
    FaultDescription {
        name: "owner-removal-forgotten",
        sentence: "Decisions ignore that an owner was removed.",
    },
    FaultDescription {
        name: "build-metadata-forgotten",
        sentence: "Decisions ignore versions with build metadata.",
    },
    FaultDescription {
        name: "index-cache-kept",
        sentence: "A write does not remove the changed index file from the cache.",
    },
    FaultDescription {
        name: "etag-without-position",
        sentence: "The ETag of an index file does not contain its position.",
    },
    FaultDescription {
        name: "older-file-for-a-newer-etag",
        sentence: "A node that is behind the client's ETag returns its older file.",
    },
    FaultDescription {
        name: "served-before-caught-up",
        sentence: "A node that has just started serves requests before it has caught up.",
    },
    FaultDescription {
        name: "snapshot-meta-of-another-moment",
        sentence: "The metadata of a snapshot comes from the live state instead of the snapshot.",
    },
    FaultDescription {
        name: "snapshot-not-synced",
        sentence: "A snapshot is used, and the log before it purged, before the snapshot is synced to disk.",
    },
    FaultDescription {
        name: "snapshot-pieces-unchecked",
        sentence: "The checksums of a received snapshot are not verified.",
    },
    FaultDescription {
        name: "small-files-not-synced",
        sentence: "CURRENT and NODE are replaced without a sync.",
    },
    FaultDescription {
        name: "node-id-reused",
        sentence: "A new volume gets the node ID of the volume that it replaces.",
    },
    FaultDescription {
        name: "removed-node-may-speak",
        sentence: "The members accept calls from a removed node.",
    },
    FaultDescription {
        name: "removal-without-counting",
        sentence: "A node is removed even if the remaining voters have no majority.",
    },
    FaultDescription {
        name: "tarball-after-event",
        sentence: "An event is stored before its tarball.",
    },
    FaultDescription {
        name: "tarball-served-unverified",
        sentence: "A tarball is sent completely without verifying it.",
    },
    FaultDescription {
        name: "fault-told-as-missing",
        sentence: "If the tarball store is unavailable, a download returns 404.",
    },
    FaultDescription {
        name: "token-cache-outlives-revocation",
        sentence: "A token that was accepted once is accepted forever.",
    },
    FaultDescription {
        name: "expired-token-accepted",
        sentence: "The expiry date of a token is ignored.",
    },
    FaultDescription {
        name: "yank-without-its-scope",
        sentence: "A yank does not need the scope `yank`.",
    },
    FaultDescription {
        name: "downloads-open-to-all",
        sentence: "Tarballs can be downloaded without a token, even if reading needs one.",
    },
    FaultDescription {
        name: "body-limit-ignored",
        sentence: "The size of an upload is not limited.",
    },
    FaultDescription {
        name: "spool-left-behind",
        sentence: "An interrupted upload leaves its file on disk.",
    },
    FaultDescription {
        name: "mirrored-tarball-unverified",
        sentence: "The last piece of a mirrored tarball is sent without verifying the tarball.",
    },
    FaultDescription {
        name: "removal-after-one-check",
        sentence: "A version counts as removed after a single answer without it.",
    },
    FaultDescription {
        name: "stored-tarball-without-verdict",
        sentence: "The rules do not apply to mirrored tarballs that are already stored.",
    },
    FaultDescription {
        name: "memory-skips-read-permissions",
        sentence: "Read permissions do not apply to tarballs in memory.",
    },
    FaultDescription {
        name: "memory-skips-removals",
        sentence: "The cached tarball of a version outlives its removal.",
    },
    FaultDescription {
        name: "memory-skips-denials",
        sentence: "The rules do not apply to mirrored tarballs in memory.",
    },
    FaultDescription {
        name: "rules-missing-from-etag",
        sentence: "The position in the ETag of a mirrored file ignores changes of the rules.",
    },
    FaultDescription {
        name: "teams-not-in-the-read-set",
        sentence: "A decision does not list the teams among the streams that it has read.",
    },
    FaultDescription {
        name: "session-end-forgotten",
        sentence: "Nodes ignore that a session was ended.",
    },
    FaultDescription {
        name: "sole-member-opens-peer-port",
        sentence: "A sole member without certificates listens for other nodes.",
    },
    FaultDescription {
        name: "missing-groups-change-nothing",
        sentence: "A person without any group keeps the role and the teams.",
    },
    FaultDescription {
        name: "required-claims-of-jobs-ignored",
        sentence: "Nodes accept the jobs of all repositories of an issuer.",
    },
    FaultDescription {
        name: "former-owner-widens-pipeline",
        sentence: "The creator of a pipeline can give its jobs the packages that only its account owns.",
    },
    FaultDescription {
        name: "private-name-sent-upstream",
        sentence: "A mirror sends the name of a private crate to its upstream.",
    },
    FaultDescription {
        name: "unverified-tarball-mirrored",
        sentence: "A mirror delivers a stored tarball that was not verified for the version.",
    },
    FaultDescription {
        name: "identity-linked-by-an-expiring-token",
        sentence: "A token that expires can choose who signs in to its account.",
    },
    FaultDescription {
        name: "older-snapshot-replaces-newer",
        sentence: "A finished snapshot replaces a newer one that was received in the meantime.",
    },
    FaultDescription {
        name: "silent-node-not-awaited",
        sentence: "Writes do not wait for nodes that have not reported to a new leader yet.",
    },
    FaultDescription {
        name: "rows-read-before-positions",
        sentence: "A decision about an image uses rows that were read before the positions of the streams.",
    },
    FaultDescription {
        name: "parts-of-an-index-unprotected",
        sentence: "The manifest of one platform can be removed while an index names it.",
    },
    FaultDescription {
        name: "deleted-when-first-found",
        sentence: "The sweep deletes an object when it finds it without a name for the first time.",
    },
    FaultDescription {
        name: "sweep-without-a-barrier",
        sentence: "The sweep deletes objects although this leader has not applied all acknowledged pushes.",
    },
    FaultDescription {
        name: "public-name-without-a-barrier",
        sentence: "A node sends a new npm name to the upstream before it has applied all acknowledged publishes and claims.",
    },
    FaultDescription {
        name: "name-cache-ignores-packages",
        sentence: "A cached name stays public after a publish or a claim has made it private.",
    },
    FaultDescription {
        name: "name-cache-ignores-policy",
        sentence: "A cached name stays public after the policy has made it private.",
    },
    FaultDescription {
        name: "replay-knows-the-future",
        sentence: "A dry run tries new rules on past downloads with the advisories of today.",
    },
    FaultDescription {
        name: "revalidation-is-no-download",
        sentence: "A client that only checks its cached copy of a public file does not count as a user.",
    },
    FaultDescription {
        name: "late-file-has-its-versions-age",
        sentence: "A wheel that is added to an old version counts as old.",
    },
    FaultDescription {
        name: "short-list-removes-versions",
        sentence: "A version of Maven or Go that a list omits counts as removed, although the upstream has its files.",
    },
    FaultDescription {
        name: "takedown-is-no-removal",
        sentence: "A Go module that the upstream refuses as malware stays available.",
    },
    FaultDescription {
        name: "unlisted-module-is-never-checked",
        sentence: "Downloads do not check a Go module whose list no client has requested.",
    },
    FaultDescription {
        name: "own-group-lists-public-plugins",
        sentence: "The list of the Maven plugins in a private group comes from the upstream.",
    },
    FaultDescription {
        name: "gem-file-reveals-a-name",
        sentence: "The upstream is asked for the other gems to which the file of a private one could belong.",
    },
    FaultDescription {
        name: "go-record-without-a-proof",
        sentence: "A record of Go's checksum database counts although the signed database does not contain it.",
    },
    FaultDescription {
        name: "undo-restores-any-yank",
        sentence: "The undo of a recall also restores versions that others have yanked.",
    },
    FaultDescription {
        name: "block-omits-platforms",
        sentence: "Clients can pull the platforms of a blocked index by their digests.",
    },
    FaultDescription {
        name: "jobs-count-for-their-account",
        sentence: "A recall compares the releases of a job with the downloads of its account, not of its project.",
    },
    FaultDescription {
        name: "recall-omits-the-newest-day",
        sentence: "A recall ignores the downloads of today.",
    },
    FaultDescription {
        name: "missing-day-is-no-download",
        sentence: "A recall treats a day without a record as a day without downloads.",
    },
    FaultDescription {
        name: "trust-clients-without-a-name",
        sentence: "A recall assumes that a client without a name is never the job of a project.",
    },
    FaultDescription {
        name: "layers-compared-in-order",
        sentence: "An image only counts as built on another one if its sorted layers begin with those.",
    },
    FaultDescription {
        name: "older-bundle-replaces-documents",
        sentence: "The document in a bundle replaces one that was exported later.",
    },
    FaultDescription {
        name: "merge-drops-versions",
        sentence: "An answer of the upstream replaces the document about a public package.",
    },
    FaultDescription {
        name: "public-etag-without-policy",
        sentence: "The ETag of a public list does not contain the sequence of the policy.",
    },
    FaultDescription {
        name: "cleaning-ignores-a-missing-day",
        sentence: "Public files count as unused on a day whose downloads are unknown.",
    },
    FaultDescription {
        name: "sweep-ignores-late-events",
        sentence: "The sweep counts an object as unused while its event can still arrive.",
    },
    FaultDescription {
        name: "sweep-ignores-a-format",
        sentence: "The sweep does not know that gems name objects.",
    },
    FaultDescription {
        name: "objects-of-any-age",
        sentence: "The leader adds a blob whose object is so old that a sweep may have deleted it.",
    },
    FaultDescription {
        name: "old-blobs-offered",
        sentence: "The registry reports unused blobs that it will soon remove.",
    },
    FaultDescription {
        name: "blobs-of-any-image",
        sentence: "A client can read the blobs of all images through one that it can see.",
    },
    FaultDescription {
        name: "digest-checked-after-the-event",
        sentence: "A blob is added to an image before its digest is checked.",
    },
    FaultDescription {
        name: "redirect-without-a-barrier",
        sentence: "A node redirects clients to the public Python index, although it may have missed a new package.",
    },
    FaultDescription {
        name: "python-names-not-normalized",
        sentence: "Clients find a Python package only by one spelling of its name.",
    },
    FaultDescription {
        name: "package-file-replaced",
        sentence: "A file of a package can be published again with different content.",
    },
    FaultDescription {
        name: "decision-from-incomplete-rows",
        sentence: "A node reads the rows of a package although they lack events that an older release has stored.",
    },
    FaultDescription {
        name: "file-names-compared-exactly",
        sentence: "A version of a Python package accepts other code if the name of the file is spelled differently.",
    },
    FaultDescription {
        name: "namespace-not-required",
        sentence: "A publisher can create a package with the name of a public one.",
    },
    FaultDescription {
        name: "modules-below-ignored",
        sentence: "A publisher can create a Go module above the modules of others.",
    },
    FaultDescription {
        name: "claim-respects-case",
        sentence: "A stranger can create a name in the namespace of a team by spelling it differently.",
    },
    FaultDescription {
        name: "module-above-ignored",
        sentence: "A stranger can create a Go module in a folder of someone else's module.",
    },
    FaultDescription {
        name: "job-creates-any-name",
        sentence: "A job can create packages that the patterns of its pipeline do not match.",
    },
    FaultDescription {
        name: "removal-frees-the-name",
        sentence: "Clients get a public package after all versions of the private one were removed.",
    },
    FaultDescription {
        name: "deleted-crates-are-no-malware",
        sentence: "Malware can be downloaded if its advisory has no category.",
    },
    FaultDescription {
        name: "exchange-begins-a-session",
        sentence: "Each job that exchanges its identity token adds an event, even if it only reads.",
    },
    FaultDescription {
        name: "npm-revision-ignored",
        sentence: "A change of an npm package is accepted although its `_rev` is outdated.",
    },
    FaultDescription {
        name: "missing-versions-yank-all",
        sentence: "A change of an npm package without `versions`, such as one of its owners, yanks all versions.",
    },
    FaultDescription {
        name: "password-of-a-browser-accepted",
        sentence: "Another website can change something with the password that a browser remembers.",
    },
    FaultDescription {
        name: "hidden-gems-listed",
        sentence: "`/gems/versions` also lists gems that the client cannot see.",
    },
    FaultDescription {
        name: "limited-token-reads-everything",
        sentence: "A token that can read only some packages reads all that its account can see.",
    },
    FaultDescription {
        name: "new-packages-not-backed-up",
        sentence: "A backup that continues an earlier one gets the new events, but not their packages.",
    },
    FaultDescription {
        name: "changed-metadata-not-backed-up",
        sentence: "A backup that continues an earlier one keeps its old advisories and package metadata.",
    },
    FaultDescription {
        name: "lost-advisories-free-malware",
        sentence: "A node that has lost its advisories serves the malware that its history names.",
    },
    FaultDescription {
        name: "package-files-not-checked",
        sentence: "The check of a backup omits the package files.",
    },
    FaultDescription {
        name: "import-without-build-dependencies",
        sentence: "An import does not wait for the build dependencies of a crate.",
    },
    FaultDescription {
        name: "import-of-one-page",
        sentence: "An import reads only the first page of the other registry's search.",
    },
    FaultDescription {
        name: "yanks-imported-once",
        sentence: "An import ignores yanks of versions that are already here.",
    },
    FaultDescription {
        name: "import-into-namesakes",
        sentence: "An import adds versions to a crate that only has the same name.",
    },
    FaultDescription {
        name: "old-token-publishes",
        sentence: "A token of the old registry can publish at an old address.",
    },
    FaultDescription {
        name: "import-without-dates",
        sentence: "Imported files of packages get the time of the import.",
    },
    FaultDescription {
        name: "alias-at-every-host",
        sentence: "An alias of the index applies to every host.",
    },
    FaultDescription {
        name: "proxy-only-for-named-hosts",
        sentence: "Through a proxy, a mirror reaches only the hosts in its configuration.",
    },
    FaultDescription {
        name: "token-follows-redirects",
        sentence: "The target of a redirect gets the token of the upstream.",
    },
    FaultDescription {
        name: "log-without-removed-versions",
        sentence: "A node that starts leaves removed versions out of the version log.",
    },
    FaultDescription {
        name: "proofs-despite-reading-limits",
        sentence: "Clients get proofs for versions that they cannot see.",
    },
    FaultDescription {
        name: "sizes-compared-without-roots",
        sentence: "`cratekeeper verify` accepts every log that has as many versions as before.",
    },
    FaultDescription {
        name: "images-not-isolated",
        sentence: "Browsers open images in documentation without a sandbox, so their scripts can act for visitors.",
    },
    FaultDescription {
        name: "docs-cookie-opens-the-api",
        sentence: "The API accepts the cookie with which a browser reads documentation.",
    },
    FaultDescription {
        name: "docs-cookie-kept",
        sentence: "After signing out, a browser can still read documentation.",
    },
    FaultDescription {
        name: "redirect-to-hidden-docs",
        sentence: "A link in documentation redirects to a crate that the reader cannot see.",
    },
    FaultDescription {
        name: "removed-docs-from-memory",
        sentence: "A node still shows the documentation of a removed version, because it is in memory.",
    },
    FaultDescription {
        name: "one-use-frees-all-versions",
        sentence: "Clients get young versions of a public package if any of its versions is in use.",
    },
    FaultDescription {
        name: "mirror-ignores-free-space",
        sentence: "Mirrors write public files until the volume of the node is full.",
    },
    FaultDescription {
        name: "own-gems-listed-last",
        sentence: "Own gems follow all public ones in `/gems/versions`, so a new public name is not at its end.",
    },
    FaultDescription {
        name: "offline-list-ignores-copies",
        sentence: "A closed registry lists npm versions that no bundle has brought.",
    },
    FaultDescription {
        name: "image-token-for-each-request",
        sentence: "A node requests a new token for each request to an image registry.",
    },
    FaultDescription {
        name: "tag-has-the-age-of-its-digest",
        sentence: "A public tag that moves to a digest does not wait if another tag has made that digest old.",
    },
    FaultDescription {
        name: "tag-accepts-withdrawn-digests",
        sentence: "A public tag resolves to a digest that the upstream took off it during its waiting period.",
    },
    FaultDescription {
        name: "tag-follows-the-upstream",
        sentence: "A public tag leads to the upstream's newest manifest, even if a rule refuses it.",
    },
    FaultDescription {
        name: "retention-ignores-a-node",
        sentence: "The retention run does not wait for the downloads of a node that is away.",
    },
    FaultDescription {
        name: "retention-trusts-old-marks",
        sentence: "The retention run deletes a marked version that was used after it was marked.",
    },
    FaultDescription {
        name: "retention-ignores-dependents",
        sentence: "The retention run deletes a version that a remaining one needs.",
    },
    FaultDescription {
        name: "retention-trusts-the-clock-of-the-leader",
        sentence: "The leader uses its own clock, and the retention run believes it even after a jump.",
    },
    FaultDescription {
        name: "audit-skips-unlisted-platforms",
        sentence: "The audit of an index ignores platforms that have no list of contents.",
    },
    FaultDescription {
        name: "pages-call-gaps-clean",
        sentence: "Pages call a release clean although it has no list of contents.",
    },
    FaultDescription {
        name: "overview-skips-dependencies",
        sentence: "The overview ignores malware in direct dependencies.",
    },
    FaultDescription {
        name: "recall-skips-listed-malware",
        sentence: "A recall of all malware ignores the lists of contents.",
    },
    FaultDescription {
        name: "webhook-position-before-answer",
        sentence: "The position of a webhook is stored before the receiver has answered.",
    },
    FaultDescription {
        name: "webhook-begins-with-newest",
        sentence: "A new leader sends only new events to the receivers of webhooks.",
    },
    FaultDescription { name: "webhook-redirect-followed", sentence: "Webhooks follow redirects." },
    FaultDescription {
        name: "signature-of-another-body",
        sentence: "The signature of a webhook covers another body than the one that is sent.",
    },
    FaultDescription {
        name: "chat-names-hidden-crate",
        sentence: "Webhooks also send events about crates with a reading limit.",
    },
];
