//! PDM and pipenv do what the other tests show for pip, uv and Poetry.

use super::clients::OTHER_PROGRAMS;
use super::installs::clients_install_public_packages;
use super::locks::Moving;
use super::refusals::Company;

#[tokio::test(flavor = "multi_thread")]
async fn pdm_and_pipenv_install_public_packages() {
    clients_install_public_packages(&OTHER_PROGRAMS).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn pdm_and_pipenv_keep_their_lock_files() {
    if let Some(moving) = Moving::start(&OTHER_PROGRAMS).await {
        moving.follow_the_guide(&OTHER_PROGRAMS).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn pdm_and_pipenv_print_the_rule() {
    let Some(company) = Company::start(&OTHER_PROGRAMS).await else {
        return;
    };
    company.hide_a_version_in_use(&OTHER_PROGRAMS).await;
    company.refuse_a_pinned_version(&OTHER_PROGRAMS).await;
    company.deny_a_locked_version(&OTHER_PROGRAMS).await;
}
