//! Several owners publish with one pipeline. A repository can contain crates of several people, but its jobs act as one account. So each owner can
//! add crates to the trusted pipeline of another one. Its creator must then not let other jobs change these crates, or gain other rights to them.

use super::{must_not_exceed, responsible_for};
use crate::access::grant::reaches;
use crate::access::{Scope, TrustedPipeline};
use crate::decide::Caller;
use crate::decide::ownership::existing;
use crate::name::{Owner, PackageId, Pattern};
use crate::rejection::{Rejection, forbidden, missing};
use crate::state::{Ownership, TrustedJobs, View};

/// Returns the crates that the caller lets the jobs of someone else publish, if nothing else changes. The pipeline may already name them.
pub(super) fn crates_shared_by(
    trust: &TrustedPipeline,
    known: &TrustedJobs,
    caller: &Caller<'_>,
    view: &View,
) -> Vec<Pattern> {
    let before = &known.trust;
    let crates = trust.crates.iter().cloned();
    let (named, added): (Vec<_>, Vec<_>) = crates.partition(|it| before.crates.contains(it));
    let extended =
        TrustedPipeline { crates: [&before.crates[..], &added].concat(), ..before.clone() };
    let is_of_other = known.by.as_ref() != Some(&caller.account.login);
    if !is_of_other || before.crates.is_empty() || extended != *trust {
        return Vec::new();
    }
    let account = Owner::Account(trust.login.clone());
    let is_new = |ownership: &Ownership| !ownership.owners.contains(&account);
    let named = named.into_iter().filter(|it| own_crate(it, trust, caller, view).is_ok_and(is_new));
    named.chain(added).collect()
}

/// Checks whether the caller may let the jobs of someone else publish these crates. Only the jobs get new rights.
pub(super) fn may_share(
    crates: &[Pattern],
    trust: &TrustedPipeline,
    caller: &Caller<'_>,
    view: &View,
) -> Result<(), Rejection> {
    for pattern in crates {
        own_crate(pattern, trust, caller, view)?;
    }
    let shared = TrustedPipeline { crates: crates.to_vec(), ..trust.clone() };
    must_not_exceed(&shared, caller)?;
    must_be_the_only_jobs(&shared, caller)
}

/// Otherwise, the account could also change these crates in jobs that their owner does not know.
fn must_be_the_only_jobs(shared: &TrustedPipeline, caller: &Caller<'_>) -> Result<(), Rejection> {
    let login = &shared.login;
    let packages: Vec<PackageId> = shared.crates.iter().filter_map(Pattern::package).collect();
    let may_change = |it: &TrustedPipeline| {
        let is_admin = it.scopes.contains(&Scope::Admin);
        let mut packages = packages.iter();
        !Scope::only_read(&it.scopes) && packages.any(|id| reaches(&it.crates, is_admin, id))
    };
    let mut others = caller.access.trusts.values();
    let other = others
        .find(|it| it.trust.id != shared.id && it.trust.login == *login && may_change(&it.trust));
    match other {
        Some(other) if caller.account.login != *login => forbidden(format!(
            "other jobs that act as `{login}` could change your crates, too; ask {} to remove the trusted pipeline `{}`",
            responsible_for(other),
            other.trust.id,
        )),
        _ => Ok(()),
    }
}

/// Checks a trusted pipeline for an account with which others publish their crates, too. Its creator can only add crates of their own.
pub(super) fn must_leave_crates_of_others(
    trust: &TrustedPipeline,
    known: Option<&TrustedJobs>,
    caller: &Caller<'_>,
    view: &View,
) -> Result<(), Rejection> {
    let is_shared = caller.access.shared_accounts.contains(&trust.login);
    if !is_shared || trust.login == caller.account.login || Scope::only_read(&trust.scopes) {
        return Ok(());
    }
    // The others know these jobs, even if the pipeline was removed and is trusted again.
    let known = known.or_else(|| caller.access.former_trusts.get(&trust.login));
    let before = known
        .map(|known| &known.trust)
        .filter(|it| it.has_same_claims(trust) && it.scopes == trust.scopes);
    let before = before.map_or(&[][..], |it| &it.crates);
    for pattern in trust.crates.iter().filter(|it| !before.contains(it)) {
        own_crate(pattern, trust, caller, view)?;
    }
    Ok(())
}

/// Returns the owners of the package with this ID, if the caller owns it.
fn own_crate<'a>(
    pattern: &Pattern,
    trust: &TrustedPipeline,
    caller: &Caller<'_>,
    view: &'a View,
) -> Result<&'a Ownership, Rejection> {
    let Some(package) = pattern.package() else {
        return forbidden(format!(
            "`{}` also publishes crates of others, so a pattern such as `{pattern}` could include some of them; name each of your crates",
            trust.login,
        ));
    };
    let Ok((package, ownership)) = existing(&package, caller, view) else {
        let what = package.in_words().replacen("the ", "", 1);
        return missing(format!(
            "there is no {what} yet; publish its first version with a token, then repeat this"
        ));
    };
    caller.must_own(&package, ownership)?;
    Ok(ownership)
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use crate::test_registry::{NOW_MS, Registry, krate, login, publish};
    use crate::{
        AccessCommand, AccountEvent, ContentDigest, ImageChange, ImageName, ObjectId, Owner,
        OwnershipCommand, Pattern, Role, Scope, TrustId, TrustedPipeline,
    };

    const PIPELINE: &str = "gitlab.acme.tools";

    /// `claims` follow the one for the project.
    fn trust(id: u8, claims: &[(&str, &str)], scopes: &[Scope], crates: &[&str]) -> AccessCommand {
        let project = ("project_path", "acme/tools");
        let claims = [&[project][..], claims].concat();
        let claims = claims.into_iter();
        let crates = crates.iter().map(|text| Pattern::parse(text).unwrap());
        AccessCommand::TrustJobs {
            trust: TrustedPipeline {
                id: TrustId::from_random([id; 8]),
                login: login(PIPELINE),
                issuer: "https://gitlab.example.com".to_owned(),
                claims: claims.map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
                scopes: scopes.to_vec(),
                crates: crates.collect(),
            },
        }
    }

    const RELEASES: [(&str, &str); 1] = [("ref_protected", "true")];
    const PUBLISHES: [Scope; 2] = [Scope::Read, Scope::PublishUpdate];

    fn releases(crates: &[&str]) -> AccessCommand {
        trust(1, &RELEASES, &PUBLISHES, crates)
    }

    /// Alice owns `anvils`, and bob `hammers`.
    fn registry() -> Registry {
        let mut registry = Registry::with(&[("alice", Role::Publisher), ("bob", Role::Publisher)]);
        registry.ask("alice", publish("anvils", "1.0.0", "a"));
        registry.ask("bob", publish("hammers", "1.0.0", "a"));
        registry
    }

    #[test]
    fn owners_add_their_crates_to_the_trust_of_another_one() {
        let mut registry = registry();
        registry.ask("alice", releases(&["anvils*"]));
        let mut add = |pattern: &str| registry.ask("bob", releases(&["anvils*", pattern]));
        assert_snapshot!(add("anvils"), @"Forbidden: the crate `anvils` is owned by alice; ask them or an administrator to run `cargo owner --registry crates --add bob anvils`");
        assert_snapshot!(add("hammers*"), @"Forbidden: `gitlab.acme.tools` also publishes crates of others, so a pattern such as `hammers*` could include some of them; name each of your crates");
        assert_snapshot!(add("tongs"), @"Missing: there is no crate `tongs` yet; publish its first version with a token, then repeat this");
        let other = registry.ask("bob", releases(&[]));
        assert!(other.contains("name the crates"), "{other}");
        let more = [Scope::Read, Scope::PublishUpdate, Scope::Yank];
        let more = registry.ask("bob", trust(1, &RELEASES, &more, &["anvils*", "hammers"]));
        assert!(more.contains("ask alice or an administrator"), "{more}");
        let mut add = |pattern: &str| registry.ask("bob", releases(&["anvils*", pattern]));
        assert_snapshot!(add("hammers"), @"access JobsTrusted 0101010101010101 as gitlab.acme.tools");
    }

    #[test]
    fn the_creator_of_a_shared_trust_gains_no_rights_to_crates_of_others() {
        // Alice may have named bob's crate before.
        for named in [&["anvils"][..], &["anvils", "hammers"]] {
            let mut registry = registry();
            registry.ask("alice", releases(named));
            let shared = registry.ask("bob", releases(&["anvils", "hammers"]));
            assert!(shared.contains("JobsTrusted"), "{shared}");
            let owners = vec![Owner::Account(login(PIPELINE))];
            let add = OwnershipCommand::AddOwners(owners).of_crate(&krate("hammers"));
            registry.ask("bob", add);
            assert_eq!(registry.ask("bob", releases(&["anvils", "hammers"])), "nothing to do");

            let strong = [Scope::ChangeOwners];
            let mut branch = |crates| registry.ask("alice", trust(2, &[], &strong, crates));
            assert!(branch(&["hammers"]).contains("is owned by bob"));
            assert!(branch(&["*"]).contains("name each of your crates"));
            assert!(branch(&["anvils"]).contains("JobsTrusted"));
            let stronger = trust(1, &RELEASES, &strong, &["anvils", "hammers"]);
            assert!(registry.ask("alice", stronger).contains("is owned by bob"));
            let distrust = AccessCommand::DistrustJobs { trust: TrustId::from_random([1; 8]) };
            registry.ask("alice", distrust);
            let other = trust(3, &[("ref", "test")], &PUBLISHES, &["hammers"]);
            assert!(registry.ask("alice", other).contains("is owned by bob"));
            let again = registry.ask("alice", releases(&["anvils", "hammers"]));
            assert!(again.contains("JobsTrusted"), "{again}");
        }
    }

    #[test]
    fn no_one_shares_crates_with_jobs_that_they_do_not_know() {
        let mut registry = registry();
        registry.ask("alice", releases(&["anvils"]));
        registry.ask("alice", trust(2, &[], &[Scope::Read], &["*"]));
        registry.ask("alice", trust(3, &[("ref", "test")], &PUBLISHES, &["h*"]));
        let share = || releases(&["anvils", "hammers"]);
        assert_snapshot!(registry.ask("bob", share()), @"Forbidden: other jobs that act as `gitlab.acme.tools` could change your crates, too; ask alice or an administrator to remove the trusted pipeline `0303030303030303`");
        let distrust = AccessCommand::DistrustJobs { trust: TrustId::from_random([3; 8]) };
        registry.ask("alice", distrust);
        assert!(registry.ask("bob", share()).contains("JobsTrusted"));
        let again = registry.ask("alice", trust(3, &[("ref", "test")], &PUBLISHES, &["h*"]));
        assert!(again.contains("name each of your crates"), "{again}");
    }

    #[test]
    fn jobs_for_all_crates_are_no_obstacle_to_sharing_an_image() {
        let mut registry = Registry::with(&[("bob", Role::Publisher), ("root", Role::Admin)]);
        registry.ask("bob", publish("hammers", "1.0.0", "a"));
        registry.token("bob", "images", |token| {
            if let AccountEvent::TokenIssued { scopes, crates, .. } = token {
                let all = Scope::ALL.into_iter();
                *scopes = all.filter(|it| Role::Publisher.allows(*it)).collect();
                *crates = vec![Pattern::parse("image:*").unwrap()];
            }
        });
        let mut object = [0; 16];
        object[..6].copy_from_slice(&NOW_MS.to_be_bytes()[2..]);
        let push = ImageChange::AddBlob {
            digest: ContentDigest::Sha256([1; 32]),
            bytes: 1,
            object: ObjectId(object),
        };
        let push = push.of(ImageName::parse("tongs").unwrap());
        registry.ask_with("bob", "images", push);
        registry.ask("root", releases(&["anvils"]));
        registry.ask("root", trust(2, &[], &PUBLISHES, &[]));
        let refused = registry.ask("bob", releases(&["anvils", "hammers"]));
        assert!(refused.contains("could change your crates"), "{refused}");
        let shared = releases(&["anvils", "image:tongs"]);
        assert_snapshot!(registry.ask_with("bob", "images", shared), @"access JobsTrusted 0101010101010101 as gitlab.acme.tools");
    }
}
