//! The command line can read what registries of the previous release return, and of later ones.

use std::any::type_name;
use std::process::Command;

use cratekeeper_api::{
    AccountList, Actor, AuditReport, CachedPackageList, CheckedTarballs, ClusterStatus,
    CreatedTrust, DismissalList, Explanation, InvitationResponse, IssuedToken, Leader, LimitList,
    MetadataPage, MirroredVersion, OwnerList, OwnersChanged, Position, RefusalList, ReplayReport,
    Restoration, RetentionPlan, SbomQueue, SetupNames, SnapshotTaken, TeamList, TokenList,
    TrustList, UpstreamList, Usage,
};
use cratekeeper_tests::{previous_commit, require, workspace};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

#[test]
fn answers_of_other_releases_can_be_read() {
    let commit = previous_commit();
    let shown = Command::new("git")
        .current_dir(workspace())
        .args(["show", &format!("{commit}:docs/openapi.json")])
        .output();
    let Some(document) =
        require("git-history", shown.ok().filter(|output| output.status.success()))
    else {
        return;
    };
    let document = serde_json::from_slice(&document.stdout).expect("the document is JSON");
    // Policies and denials are missing here. If the CLI does not know all conditions of a rule, it must not show or replace the others.
    read::<AccountList>(&document);
    read::<Actor>(&document);
    read::<AuditReport>(&document);
    read::<CachedPackageList>(&document);
    read::<CheckedTarballs>(&document);
    read::<ClusterStatus>(&document);
    read::<CreatedTrust>(&document);
    read::<DismissalList>(&document);
    read::<Explanation>(&document);
    read_schema::<InvitationResponse>(&document, "Invited");
    read::<IssuedToken>(&document);
    read::<Leader>(&document);
    read::<LimitList>(&document);
    read::<MetadataPage>(&document);
    read::<MirroredVersion>(&document);
    read::<OwnerList>(&document);
    read::<OwnersChanged>(&document);
    read::<Position>(&document);
    read::<RefusalList>(&document);
    read_schema::<ReplayReport>(&document, "Replayed");
    read::<Restoration>(&document);
    read::<RetentionPlan>(&document);
    read::<SbomQueue>(&document);
    read::<SetupNames>(&document);
    read::<SnapshotTaken>(&document);
    read::<TeamList>(&document);
    read::<TokenList>(&document);
    read::<TrustList>(&document);
    read::<UpstreamList>(&document);
    read::<Usage>(&document);
}

fn read<T: DeserializeOwned>(document: &Value) {
    let (_, name) = type_name::<T>().rsplit_once("::").expect("a path");
    read_schema::<T>(document, name);
}

fn read_schema<T: DeserializeOwned>(document: &Value, name: &str) {
    let smallest = answer(document, &document["components"]["schemas"][name]);
    let parsed = T::deserialize(&smallest);
    assert!(parsed.is_ok(), "{name}: {:?} in {smallest:#}", parsed.err());
}

/// Returns an answer that has only the required fields of the release, a field that a later release could add, and texts that are new.
fn answer(document: &Value, schema: &Value) -> Value {
    if let Some(reference) = schema["$ref"].as_str() {
        let schema = document.pointer(reference.trim_start_matches('#'));
        return answer(document, schema.expect("the document is complete"));
    }
    match schema["type"].as_str() {
        Some("object") => {
            let required = schema["required"].as_array().into_iter().flatten();
            let names = required.filter_map(Value::as_str);
            let fields = names.map(|name| (name, answer(document, &schema["properties"][name])));
            fields.chain([("added_later", json!("new"))]).collect()
        }
        Some("array") => json!([answer(document, &schema["items"])]),
        Some("string") => match schema["format"].as_str() {
            Some("date-time") => json!("2026-11-21T12:00:00Z"),
            Some("date") => json!("2026-11-21"),
            _ => json!("new"),
        },
        Some("integer") => json!(1),
        Some("boolean") => json!(true),
        // The field can be null.
        _ => Value::Null,
    }
}
