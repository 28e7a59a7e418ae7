//! Requests that the harness plans, and that the administrator's host sends.

use std::time::Duration;

use cratekeeper_tests::history::HttpRequest;
use futures::future::join_all;
use tokio::time::sleep;

use crate::admin::Errand;
use crate::board::Board;
use crate::packages::Download;
use crate::run::sound;
use crate::stage::Stage;
use crate::wire::ask;

const PERFORMED: &str = "scripts of clients";
const PERFORM_WITHIN: Duration = Duration::from_secs(300);
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

/// What several clients do at the same time, each with one node.
#[derive(Debug, Default)]
pub(crate) struct Script(Vec<(String, Vec<Step>)>);

#[derive(Debug)]
pub(super) enum Step {
    /// It must succeed.
    Send(HttpRequest),
    Download(Download),
}

impl Script {
    pub(super) fn add(&mut self, host: String, steps: impl IntoIterator<Item = Step>) {
        self.0.push((host, steps.into_iter().collect()));
    }

    pub(super) fn run(self, stage: &mut Stage) {
        if !stage.run_errand(Errand::Perform(self), PERFORMED, PERFORM_WITHIN) && sound(stage) {
            let what = format!("liveness: clients have no answers after {PERFORM_WITHIN:?}");
            stage.board.violation(what);
        }
    }
}

/// Repeats each step until there is a complete answer. There is no time limit here, because the harness has one.
pub(crate) async fn perform(board: &Board, script: Script) {
    let clients = script.0.iter().map(async |(host, steps)| {
        for step in steps {
            while !step.attempt(board, host).await {
                sleep(RETRY_INTERVAL).await;
            }
        }
    });
    join_all(clients).await;
    board.count(PERFORMED);
}

impl Step {
    /// Returns false if there was no complete answer.
    async fn attempt(&self, board: &Board, host: &str) -> bool {
        let request = match self {
            Step::Download(download) => return download.check(board, host).await,
            Step::Send(request) => request,
        };
        let what = format!("{} {} at {host}", request.method, request.path);
        match ask(host.to_owned(), request.clone()).await {
            Ok(answer) if answer.status < 300 => true,
            Ok(answer) if answer.status < 500 => {
                board.violation(format!("retention: {what}: {answer:?}"));
                true
            }
            other => {
                board.say(&format!("{what}: {other:?}"));
                false
            }
        }
    }
}
