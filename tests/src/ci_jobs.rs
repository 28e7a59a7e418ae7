//! The claims of CI jobs, and the pipelines that a registry trusts.

use serde_json::{Value, json};

use crate::client::Client;
use crate::identity_provider::IdentityProvider;

/// The claims of a job on GitLab. The file of the pipeline is `.gitlab-ci.yml`, and the branch is protected.
pub fn gitlab_job(gitlab: &IdentityProvider, project: &str) -> Value {
    let url = gitlab.url();
    let host = url.trim_start_matches("http://");
    let group = project.split('/').next();
    json!({
        "sub": format!("project_path:{project}:ref_type:branch:ref:main"),
        "namespace_id": "72",
        "namespace_path": group,
        "project_id": "20",
        "project_path": project,
        "user_login": "alice",
        "user_identities": [{"provider": "github", "extern_uid": "2435223452345"}],
        "pipeline_source": "push",
        "job_id": "302",
        "ref": "main",
        "ref_type": "branch",
        "ref_protected": "true",
        "runner_id": 1,
        "sha": "714a629c0b401fdce83e847fc9589983fc6f46bc",
        "ci_config_ref_uri": format!("{host}/{project}//.gitlab-ci.yml@refs/heads/main"),
    })
}

/// The claims of a job on GitHub, which runs the workflow `release.yml` for a tag.
pub fn github_job(repository: &str) -> Value {
    let owner = repository.split('/').next();
    json!({
        "sub": format!("repo:{repository}:ref:refs/tags/v1"),
        "repository": repository,
        "repository_id": "74",
        "repository_owner": owner,
        "repository_owner_id": "65",
        "event_name": "push",
        "ref": "refs/tags/v1",
        "ref_type": "tag",
        "run_id": "4711",
        "sha": "714a629c0b401fdce83e847fc9589983fc6f46bc",
        "workflow_ref": format!("{repository}/.github/workflows/release.yml@refs/tags/v1"),
    })
}

impl Client {
    /// Trusts a pipeline and returns its ID.
    pub async fn trust(&self, trust: Value) -> String {
        let created = self.post("/api/v1/trusts", &trust).await;
        let created = created.expect_ok("a trusted pipeline").json();
        created["id"].as_str().expect("it has an ID").to_owned()
    }
}
