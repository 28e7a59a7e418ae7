//! What a version of a gem states for retention. Clients resolve with the index, which contains nothing but the facts.

use cratekeeper_domain::format::gem::split;

use super::specification::Facts;
use crate::requirements::{Role, Statements};

pub(crate) fn add(version: &str, uploads: &[&[u8]], to: &mut Statements) {
    for upload in uploads {
        let facts: Facts = serde_json::from_slice(upload).unwrap_or_default();
        for (name, requirements) in &facts.dependencies {
            to.add(Role::Dependency, name, &requirements.join(", "));
        }
        let (_, platform) = split(version);
        to.variant(&format!("{platform} {:?} {:?}", facts.ruby, facts.rubygems));
    }
}
