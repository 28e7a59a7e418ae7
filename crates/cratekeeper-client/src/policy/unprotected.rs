//! Warns if builds can download known malware from an upstream with public packages.

use cratekeeper_api::Policy;
use cratekeeper_api::policy_file::parse_rules;
use cratekeeper_base::now_ms;
use cratekeeper_domain::Format;

use super::exceptions::mirrors;
use crate::client::Api;
use crate::print::note;

/// Says nothing if the token may not list the upstreams.
pub(super) async fn warn(policy: &Policy, api: &Api) {
    let (Some(list), Ok(rules)) = (mirrors(api).await, parse_rules(policy)) else {
        return;
    };
    for upstream in &list.upstreams {
        let named = upstream.format.as_deref().and_then(Format::named);
        let Some(format) = named.filter(|it| it.facts().is_in_osv) else {
            continue;
        };
        let name = &upstream.name;
        if !rules.iter().any(|it| it.denies_malware_of(name, format, now_ms())) {
            note(format!(
                "warning: no rule refuses malware from the upstream `{name}`; add {{ name = \"malware from {name}\", deny = {{ upstream = \"{name}\", advisory = \"malicious\" }} }}"
            ));
        }
        if upstream.has_advisories == Some(false) {
            note(format!(
                "warning: the node learns of no malware from the upstream `{name}`; set policy.osv on all nodes"
            ));
        }
    }
}
