//! A company lives through weeks with all features on, because many faults lie between two features that each pass their own tests.

mod access;
mod agreement;
mod builds;
mod calendar;
mod company;
mod incidents;
mod losses;
mod messages;
mod storage;
mod world;

use std::panic::AssertUnwindSafe;
use std::time::Instant;

use cratekeeper_tests::{figure, previous_release, say};
use futures::FutureExt;

use self::company::Company;

// The days on which something happens. The company installs the previous release on day 0.
/// A customer gets the build of this day, and installs it on every later one.
const DELIVERY: u8 = 2;
const QUOTA: u8 = 3;
const DENIAL: u8 = 5;
const DEPARTURE: u8 = 7;
/// By now, the retention of the previous release has marked the first build.
const UPGRADE_BEGINS: u8 = 11;
const UPGRADE_ENDS: u8 = 12;
const RECEIVER_FAILS: u8 = 13;
const VOLUME_LOSS: u8 = 14;
const RECEIVER_RETURNS: u8 = 15;
const INTERNSHIP_ENDS: u8 = 16;
const MALWARE: u8 = 17;
const OUTAGE: u8 = 19;
/// By now, retention deletes a build every day.
const BUCKET_LOSS: u8 = 21;
/// By now, retention has marked the unused builds again.
const MAJORITY_LOSS: u8 = 30;
const DISASTER: u8 = 31;
const LAST_DAY: u8 = 32;

#[tokio::test(flavor = "multi_thread")]
async fn builds_survive_an_upgrade_malware_and_the_loss_of_quorum_bucket_and_volumes() {
    let began = Instant::now();
    let Some(release) = previous_release() else {
        return;
    };
    let Some(mut company) = Box::pin(Company::start(release.to_owned())).await else {
        return;
    };

    for day in 1..=LAST_DAY {
        let name = format!("day {day} ({})", company.calendar.midnight(day).date());
        say(&format!("{name} begins after {} s", began.elapsed().as_secs()));
        let living = AssertUnwindSafe(Box::pin(live_through(&mut company, day)));
        assert!(living.catch_unwind().await.is_ok(), "the failure above happened on {name}");
    }

    storage::only_deleted_files_have_left_the_bucket(&company).await;
    messages::every_incident_was_announced(&company).await;
    company.cluster.assert_explained().await;
    for node in &mut company.cluster.nodes {
        node.kill();
        node.verify_derived_data("after the last day").await;
    }
    figure("days in a company", LAST_DAY);
}

async fn live_through(company: &mut Company, day: u8) {
    company.world.release(day + 1, company.calendar.midnight(day));
    company.begin(day).await;
    storage::wait_for_retention(company).await;

    match day {
        QUOTA => storage::limit_the_labs(company).await,
        DENIAL => incidents::deny_yesterdays_dependency(company).await,
        DEPARTURE => access::revoke_the_leavers_token(company).await,
        UPGRADE_BEGINS => incidents::upgrade_two_nodes(company).await,
        UPGRADE_ENDS => incidents::upgrade_the_rest(company).await,
        RECEIVER_FAILS => company.world.receiver.kill(),
        VOLUME_LOSS => losses::lose_the_leaders_volume(company).await,
        RECEIVER_RETURNS => messages::restart_the_receiver(company).await,
        MALWARE => incidents::find_malware_in_yesterdays_build(company).await,
        OUTAGE => losses::lose_the_quorum_until_the_nodes_return(company).await,
        BUCKET_LOSS => losses::lose_the_bucket_and_refill_it(company).await,
        MAJORITY_LOSS => losses::lose_two_volumes_and_restore_the_third(company).await,
        DISASTER => losses::lose_all_volumes_and_restore(company).await,
        _ => {}
    }

    builds::build_and_publish(company).await;
    builds::earlier_builds_work_unless_refused(company).await;
    access::hidden_packages_stay_hidden(company).await;
    access::tokens_work_until_they_end(company).await;
    storage::only_unused_builds_are_deleted(company).await;
    storage::the_quota_refuses_only_uploads(company).await;
    agreement::nodes_pages_and_commands_agree(company).await;

    company.wait_for_backup_at(calendar::EVENING_HOUR).await;
    if !(RECEIVER_FAILS..RECEIVER_RETURNS).contains(&day) {
        messages::every_build_was_announced(company).await;
    }
    company.cluster.assert_all_run();
}
