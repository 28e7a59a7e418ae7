//! Public Maven artifacts: builds get them from the registry that has the company's own, whatever the public repository does. The tests run
//! that one, too.

mod announcements;
mod bad_upstreams;
mod builds;
mod files;
pub(crate) mod names;
pub(crate) mod rules;

use cratekeeper_tests::{Answer, Client, MavenUpstream};
use reqwest::Method;

use crate::packages::maven::texts;

/// Returns the path of a file in the registry.
fn path(artifact: &str, ending: &str) -> String {
    format!("/maven{}", MavenUpstream::path(artifact, ending))
}

pub(crate) async fn get(client: &Client, artifact: &str, ending: &str) -> Answer {
    client.get(&path(artifact, ending)).await
}

/// Returns the texts of an element in the list of a folder, such as `org/example/kit`.
pub(crate) async fn listed(client: &Client, folder: &str, element: &str) -> Vec<String> {
    let address = format!("/maven/{folder}/maven-metadata.xml");
    let list = client.get(&address).await.expect_ok(&address).text();
    let found = texts(&list, element).into_iter();
    found.map(str::to_owned).collect()
}

/// Publishes an artifact of the company.
pub(crate) async fn deploy(client: &Client, artifact: &str, dependencies: &[&str]) {
    let pom = MavenUpstream::pom(artifact, dependencies);
    let empty_jar = [&b"PK\x05\x06"[..], &[0; 18]].concat();
    for (ending, content) in [(".jar", empty_jar), (".pom", pom.into_bytes())] {
        let address = path(artifact, ending);
        client.send(Method::PUT, &address, Some(content.into())).await.expect_status(201);
    }
}
