//! The same for clients of other packages. No token of these callers has patterns that name packages, so only administrators can publish them.

use cratekeeper_tests::{FORMATS, sample_paths};

use super::Matrix;
use super::callers::Caller;
use super::images::{Needs, refusal};

impl Matrix {
    pub(super) async fn packages(&mut self) {
        for format in FORMATS {
            self.admin.publish_sample(format, "kit").await.expect_success();
            for place in 0..self.callers.len() {
                let caller = self.callers[place].clone();
                self.reads_packages(format, &caller).await;
                self.publishes_packages(format, &caller).await;
            }
        }
    }

    async fn reads_packages(&mut self, format: &str, caller: &Caller) {
        let client = self.admin.with_token(&caller.token);
        let wanted = refusal(Needs::Reading, caller, self.closed).unwrap_or(200);
        for path in sample_paths(format, "kit") {
            let answer = client.get(&path).await;
            self.judge_caching(&path, &path, &answer);
            self.judge_status(&format!("GET {path} by {}", caller.name), wanted, answer.status);
        }
    }

    /// The same files change nothing, even if the caller may publish them.
    async fn publishes_packages(&mut self, format: &str, caller: &Caller) {
        let before = self.admin.sequence().await;
        let client = self.admin.with_token(&caller.token);
        let answer = client.publish_sample(format, "kit").await;
        let what = format!("a publish of {format} by {}", caller.name);
        match refusal(Needs::Changing, caller, self.closed) {
            Some(status) => self.judge_status(&what, status, answer.status),
            None => self.judge_status(&what, 200, answer.status / 100 * 100),
        }
        if self.has_changed(before).await {
            self.wrong.push(format!("{what}: it changed something"));
        }
    }

    fn judge_status(&mut self, what: &str, wanted: u16, got: u16) {
        self.tried += 1;
        if got != wanted {
            self.wrong.push(format!("{what}: wanted {wanted}, got {got}"));
        }
    }
}
