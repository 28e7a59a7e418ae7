//! A client that keeps reading from one node with a valid token, and records which reads are served.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{sleep, timeout};

use crate::board::Board;
use crate::wire::{ask, call};

const PAUSE: Duration = Duration::from_millis(500);
const READ_TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Debug)]
pub(crate) struct TokenReader {
    pub(crate) host: String,
    until: Duration,
    served: Mutex<Vec<Duration>>,
}

impl TokenReader {
    pub(crate) fn new(host: String, until: Duration) -> Arc<TokenReader> {
        Arc::new(TokenReader { host, until, served: Mutex::default() })
    }

    pub(crate) async fn run(self: Arc<Self>, board: Arc<Board>, token: String) {
        while board.now() < self.until {
            let sent_at = board.now();
            // The index is public in a simulation, so it would not need the token.
            let reading = ask(self.host.clone(), call("GET", "/me", &token, None));
            if let Ok(Ok(answer)) = timeout(READ_TIMEOUT, reading).await {
                board.say(&format!("token reader: GET /me at {}: {}", self.host, answer.status));
                if answer.status == 200 {
                    self.served.lock().push(sent_at);
                }
            }
            sleep(PAUSE).await;
        }
    }

    /// Returns when each of the served reads was sent.
    pub(crate) fn served(&self) -> Vec<Duration> {
        self.served.lock().clone()
    }
}
