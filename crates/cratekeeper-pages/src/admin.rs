//! Pages for administrators.

mod account;
mod accounts;
mod cluster;
mod cluster_state;
mod event_details;
mod history;
mod history_filter;
mod invitation;
mod limits;
mod rights;
mod trusts;
mod webhooks;

pub use account::AccountRightsPage;
pub use accounts::AccountsPage;
pub use cluster::{ClusterHealth, ClusterPage, LastBackup, NodeRole, NodeRow};
pub use cluster_state::ClusterState;
pub use history::{HistoryPage, ListedEvent};
pub use history_filter::{EventGroup, HistoryFilter, Period};
pub use invitation::NewInvitation;
pub(crate) use invitation::invitation_form;
pub use limits::LimitsPage;
pub(crate) use limits::readers_field;
use maud::{Html, html};
pub use rights::PackageOwnership;
pub use trusts::TrustsPage;
pub use webhooks::{WebhookRow, WebhooksPage};

/// The pages about who may do what.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum AccessTab {
    Accounts,
    Trusts,
    Limits,
}

impl AccessTab {
    const ALL: [(AccessTab, &str, &str); 3] = [
        (AccessTab::Accounts, "Accounts", "/admin/accounts"),
        (AccessTab::Trusts, "Pipelines", "/admin/trusts"),
        (AccessTab::Limits, "Read permissions", "/admin/limits"),
    ];

    /// Returns links to all of these pages. This one is marked.
    fn render(self) -> Html {
        html! {
            nav.tabs aria-label="Access" {
                @for (tab, name, address) in AccessTab::ALL {
                    a href=(address) aria-current=[(tab == self).then_some("page")] { (name) }
                }
            }
        }
    }
}
