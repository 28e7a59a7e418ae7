//! What an account may do, and why. This asks the rules by which the leader decides, so both always agree.

use std::collections::BTreeSet;
use std::sync::Arc;

use cratekeeper_domain::{
    Access, Account, Credential, Owner, PackageId, Role, Scope, Session, SessionId, SignInRules,
};
use maud::{Html, html};

use crate::addresses::package_page;
use crate::krate::table;
use crate::package_list::cut;
use crate::words::with_code;

/// What everyone with the right role may do.
const GENERAL: [(Scope, &str); 3] = [
    (Scope::PublishNew, "publish new packages"),
    (Scope::Policy, "change the rules for mirrored packages"),
    (Scope::Admin, "administer the registry"),
];
const OF_A_PACKAGE: [(Scope, &str); 4] = [
    (Scope::Read, "read"),
    (Scope::PublishUpdate, "publish"),
    (Scope::Yank, "yank"),
    (Scope::ChangeOwners, "change the settings of"),
];

/// An account can have thousands of pipelines, and a package hundreds of owners.
const CREDENTIALS_NAMED_MAX: usize = 4;
const OWNERS_BYTES_MAX: usize = 150;

/// What the rights to a package depend on.
#[derive(Debug)]
pub struct PackageOwnership {
    pub id: PackageId,
    pub owners: BTreeSet<Owner>,
    pub only_jobs_publish: bool,
}

/// An account, and how it can identify itself.
pub(super) struct Rights<'a> {
    account: &'a Account,
    access: &'a Access,
    /// Each with the words that name it in a sentence.
    credentials: Vec<(Credential, String)>,
}

impl<'a> Rights<'a> {
    pub(super) fn of(account: &'a Account, access: &'a Access) -> Rights<'a> {
        let trusts = access.trusts.values();
        let trusts = trusts.filter(|trusted| trusted.trust.login == account.login);
        let mut credentials: Vec<(Credential, String)> = trusts
            .map(|trusted| {
                let job = Credential::Job {
                    trust: trusted.trust.id.clone(),
                    issued_at_ms: u64::MAX,
                    expires_at_ms: u64::MAX,
                };
                (job, format!(" in the pipeline {}", trusted.trust.id))
            })
            .collect();
        // No one signs in to the account of a pipeline.
        if credentials.is_empty() || account.identity.is_some() || !account.tokens.is_empty() {
            credentials.insert(0, (session(account), String::new()));
        }
        Rights { account, access, credentials }
    }

    /// Returns whether the account has more pipelines than the page names.
    pub(super) fn is_shortened(&self) -> bool {
        self.credentials.len() > CREDENTIALS_NAMED_MAX
    }

    /// Returns the credentials to name. If there are too many, it keeps those with the most of these rights, so that the account does not seem to lack them.
    fn named(
        &self,
        rights: &[(Scope, &str)],
        package: Option<&PackageOwnership>,
    ) -> Vec<&(Credential, String)> {
        let mut named: Vec<_> = self.credentials.iter().collect();
        if self.is_shortened() {
            named.sort_by_cached_key(|(credential, _)| {
                let checked =
                    rights.iter().map(|(scope, _)| self.check(credential, *scope, package));
                checked.filter(Result::is_err).count()
            });
            named.truncate(CREDENTIALS_NAMED_MAX);
        }
        named
    }

    /// Returns a sentence for each right that does not depend on a package.
    pub(super) fn general(&self) -> Vec<String> {
        self.explain(&GENERAL, None)
    }

    /// Returns a table with one row for each package. If pipelines use the account, each trusted pipeline has a row, too.
    pub(super) fn table(&self, packages: &[PackageOwnership]) -> Html {
        let columns = ["Package", "Read", "Publish", "Yank", "Settings", "Reason"];
        let rows = html! {
            @for package in packages {
                @for (credential, how) in self.named(&OF_A_PACKAGE, Some(package)) { (self.row(package, credential, how)) }
            }
        };
        table("Rights to packages", &columns, &rows)
    }

    fn row(&self, package: &PackageOwnership, credential: &Credential, how: &str) -> Html {
        let rights = OF_A_PACKAGE.map(|(scope, _)| self.check(credential, scope, Some(package)));
        let [read, changes @ ..] = &rights;
        // Most packages can be read by everyone, so only a refusal needs a reason.
        let reasons = read.as_ref().err().into_iter();
        let changes = changes.iter().map(|right| match right {
            Ok(reason) | Err(reason) => reason,
        });
        let mut reasons: Vec<&str> = reasons.chain(changes).map(String::as_str).collect();
        reasons.dedup();
        let columns = ["Read:", "Publish:", "Yank:", "Settings:"];
        html! {
            tr {
                th scope="row" { a.name href=(package_page(&package.id)) { (package.id) } (how) }
                @for (column, right) in columns.iter().zip(&rights) {
                    td data-column=(column) { @if right.is_ok() { "yes" } @else { strong { "no" } } }
                }
                td { (with_code(&reasons.join("; "))) }
            }
        }
    }

    /// Returns a sentence for each right to the package, such as `can publish anvils: role publisher, owner of the crate`.
    pub(super) fn to(&self, package: &PackageOwnership) -> Vec<String> {
        self.explain(&OF_A_PACKAGE, Some(package))
    }

    fn explain(&self, rights: &[(Scope, &str)], package: Option<&PackageOwnership>) -> Vec<String> {
        let name = package.map_or_else(String::new, |package| format!(" {}", package.id));
        let mut sentences = Vec::new();
        for (credential, how) in self.named(rights, package) {
            for (scope, right) in rights {
                sentences.push(match self.check(credential, *scope, package) {
                    Ok(reason) => format!("can {right}{name}{how}: {reason}"),
                    Err(reason) => format!("cannot {right}{name}{how}: {reason}"),
                });
            }
        }
        sentences
    }

    /// Returns why the account may do this, or why not.
    fn check(
        &self,
        credential: &Credential,
        scope: Scope,
        package: Option<&PackageOwnership>,
    ) -> Result<String, String> {
        let (account, access) = (self.account, self.access);
        // The session never expires, and rules for suspended tokens do not apply to it.
        let grant = credential.authenticate(account, access, &SignInRules::default(), 0);
        let grant = grant.map_err(|rejection| rejection.sentence)?;
        let role = format!("role {}", account.role);
        let is_permitted = match package {
            Some(package) => account.permits(grant, scope, Some(&package.id)).is_ok(),
            // A trusted pipeline that is limited to crates can create these.
            None if scope == Scope::PublishNew => account.role.allows(scope) && grant.has(scope),
            None => account.permits(grant, scope, None).is_ok(),
        };
        if !is_permitted {
            // The leader's message is for the caller. It also says what to do.
            return Err(match (account.role.allows(scope), grant.has(scope)) {
                (false, _) => role,
                (true, false) if grant.is_job() => format!("the pipeline lacks the scope {scope}"),
                (true, false) => format!("that needs a token with the scope {scope}"),
                (true, true) if package.is_none() => {
                    "the pipeline is limited to some packages".to_owned()
                }
                (true, true) => "the pipeline is for other packages".to_owned(),
            });
        }
        let Some(package) = package else {
            return Ok(role);
        };
        let noun = package.id.format().noun();
        if access.hides(&package.id, &package.owners, Some(account)) {
            return Err(format!("read permissions hide the {noun}"));
        }
        if scope == Scope::Read {
            return Ok(self.reads_as(package));
        }
        let is_administrator = account.role == Role::Admin && grant.has(Scope::Admin);
        if !is_administrator && !access.includes(&package.owners, account) {
            return Err(format!(
                "the {noun} is owned by {}",
                cut(&Owner::in_words(&package.owners), OWNERS_BYTES_MAX)
            ));
        }
        if scope == Scope::PublishUpdate && package.only_jobs_publish && !grant.is_job() {
            return Err("only pipelines can publish it".to_owned());
        }
        Ok(format!("{role}, {}", self.owns_as(package)))
    }

    fn owns_as(&self, package: &PackageOwnership) -> String {
        let noun = package.id.format().noun();
        match self.found_in(&package.owners) {
            Some(Owner::Account(_)) => format!("owner of the {noun}"),
            Some(team) => format!("member of {team}, which owns the {noun}"),
            None => format!("administrators may change every {noun}"),
        }
    }

    fn reads_as(&self, package: &PackageOwnership) -> String {
        let Some(limit) = self.access.limit_of(&package.id) else {
            return "reading is not restricted".to_owned();
        };
        match self.found_in(&limit.readers) {
            Some(Owner::Account(_)) => format!("reader of {}", limit.crates),
            Some(team) => format!("member of {team}, which can read {}", limit.crates),
            None => self.owns_as(package),
        }
    }

    /// Returns the first entry of the list that includes the account.
    fn found_in<'b>(&self, list: &'b BTreeSet<Owner>) -> Option<&'b Owner> {
        let alone = |owner: &Owner| BTreeSet::from([owner.clone()]);
        let mut list = list.iter();
        list.find(|owner| self.access.includes(&alone(owner), self.account))
    }
}

/// The session of someone who has signed in to the account. It allows the same as a token with all scopes.
fn session(account: &Account) -> Credential {
    Credential::Session(Arc::new(Session {
        id: SessionId::begun_at(0, [0; 4]),
        login: account.login.clone(),
        sequence: u64::MAX,
        begun_at_ms: 0,
        expires_at_ms: u64::MAX,
        job: None,
        ended: false,
    }))
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::{Claims, Pattern, TrustId, TrustedJobs, TrustedPipeline};

    use super::*;
    use crate::samples;

    fn anvils(owners: &[&str]) -> PackageOwnership {
        PackageOwnership {
            id: PackageId::parse("anvils").expect("a name"),
            owners: samples::owners(owners),
            only_jobs_publish: false,
        }
    }

    fn explain(account: &Account, access: &Access, krate: &PackageOwnership) -> String {
        Rights::of(account, access).to(krate).join("\n")
    }

    #[test]
    fn rights_name_the_role_and_the_team() {
        let access = samples::with_team("platform", &["bob"]);
        let krate = anvils(&["alice", "team:platform"]);
        let bob = samples::account("bob", Role::Publisher, &[]);
        insta::assert_snapshot!(explain(&bob, &access, &krate), @r"
        can read anvils: reading is not restricted
        can publish anvils: role publisher, member of team:platform, which owns the crate
        can yank anvils: role publisher, member of team:platform, which owns the crate
        can change the settings of anvils: role publisher, member of team:platform, which owns the crate
        ");
        let root = samples::account("root", Role::Admin, &[]);
        let rights = explain(&root, &access, &krate);
        assert!(
            rights
                .contains("can publish anvils: role admin, administrators may change every crate")
        );
        let carol = samples::account("carol", Role::Publisher, &[]);
        let rights = explain(&carol, &access, &krate);
        assert!(
            rights.contains("cannot publish anvils: the crate is owned by alice and team:platform")
        );
        let general = Rights::of(&carol, &access).general();
        assert_eq!(general[0], "can publish new packages: role publisher");
        assert!(general[2].starts_with("cannot administer the registry: "));
    }

    #[test]
    fn a_table_has_one_row_for_each_crate() {
        let access = samples::with_team("platform", &["bob"]);
        let bob = samples::account("bob", Role::Publisher, &[]);
        let crates = [anvils(&["team:platform"]), anvils(&["alice"])];
        let table = Rights::of(&bob, &access).table(&crates).into_string();
        assert_eq!(table.matches("<tr>").count(), 3);
        let [own, others] = [
            r#"<td data-column="Publish:">yes</td>"#,
            r#"<td data-column="Publish:"><strong>no</strong></td>"#,
        ];
        assert!(table.contains(own) && table.contains(others), "{table}");
        let reasons = "<td>role publisher, member of team:platform, which owns the crate</td>";
        assert!(table.contains(reasons) && table.contains("<td>the crate is owned by alice</td>"));
        let image = PackageOwnership {
            id: PackageId::parse("image:platform/api").expect("an ID"),
            ..anvils(&["alice"])
        };
        let table = Rights::of(&bob, &access).table(&[image]).into_string();
        let link = r#"href="/packages/image:platform/api">image:platform/api</a>"#;
        assert!(table.contains(link) && table.contains("the image is owned by alice"));
    }

    #[test]
    fn limits_and_disabled_accounts_take_rights_away() {
        let mut access = samples::with_team("platform", &["bob"]);
        samples::limit(&mut access, "anv*", &["team:platform"]);
        let krate = anvils(&["alice"]);
        let bob = samples::account("bob", Role::Reader, &[]);
        let rights = explain(&bob, &access, &krate);
        assert!(rights.contains("can read anvils: member of team:platform, which can read anv*"));
        assert!(rights.contains("cannot publish anvils: role reader"));
        let carol = samples::account("carol", Role::Publisher, &[]);
        let rights = explain(&carol, &access, &krate);
        assert!(rights.contains("cannot read anvils: read permissions hide the crate"));
        let alice = Account { disabled: true, ..samples::account("alice", Role::Publisher, &[]) };
        let rights = explain(&alice, &access, &krate);
        assert_eq!(rights.matches("the account `alice` is disabled").count(), 4);
    }

    #[test]
    fn pipelines_have_the_rights_of_their_trust() {
        let mut access = Access::default();
        let trust = TrustedPipeline {
            id: TrustId::from_random([3; 8]),
            login: samples::login("gitlab.acme.anvils"),
            issuer: "https://gitlab.example.com".to_owned(),
            claims: Claims::new(),
            scopes: vec![Scope::Read, Scope::PublishUpdate],
            crates: vec![Pattern::parse("anvils").expect("a pattern")],
        };
        let trusted =
            TrustedJobs { trust: trust.clone(), by: None, since_ms: 0, ids: Claims::new() };
        access.trusts.insert(trust.id, trusted);
        let krate = PackageOwnership {
            only_jobs_publish: true,
            ..anvils(&["alice", "gitlab.acme.anvils"])
        };
        let pipeline = samples::account("gitlab.acme.anvils", Role::Publisher, &[]);
        let rights = explain(&pipeline, &access, &krate);
        assert!(rights.contains("can publish anvils in the pipeline 0303030303030303: role publisher, owner of the crate"));
        assert!(rights.contains("cannot yank anvils in the pipeline"));
        let general = Rights::of(&pipeline, &access).general();
        assert!(general[0].starts_with("cannot publish new packages in the pipeline"));
        let alice = samples::account("alice", Role::Publisher, &[]);
        let rights = explain(&alice, &access, &krate);
        assert!(rights.contains("cannot publish anvils: only pipelines can publish it"));
        assert!(rights.contains("can yank anvils: role publisher, owner of the crate"));
    }
}
