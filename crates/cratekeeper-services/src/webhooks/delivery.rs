//! Sends the events of the history to one receiver, in order. Only the leader does that. It stores the position after the receiver has accepted an
//! event. So the next leader may repeat the events of the last second, but omits none.

mod later_events;

use std::convert::Infallible;
use std::mem;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::{Event, Format, PackageEvent, PackagePart, RecordedEvent, StreamId};
use cratekeeper_store::{RecordStore, RecordStoreError, Stamp};
use tokio::sync::watch;
use tokio::task::yield_now;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use self::later_events::LaterEvents;
use super::payload::Payload;
use super::position::{Position, Problem, stored_position};
use super::position_copy::PositionCopy;
use super::receiver::Answer;
use super::retries::Retries;
use super::{EventType, Message, Webhook};
use crate::app::App;

/// How often a node checks whether it has become the leader.
const LEADER_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Minimum time between two writes of the position.
const SAVE_INTERVAL: Duration = Duration::from_secs(1);
/// How often a leader that does not replace the position checks whether someone else has.
const RECORD_CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// How often other nodes copy the position.
const COPY_INTERVAL: Duration = Duration::from_secs(60);
/// The next leader may have to read this many events again that the receiver does not get.
const UNSAVED_MAX: u64 = 1000;
const EVENTS_READ: usize = 100;
/// Other nodes usually show an event within milliseconds.
const SHOWN_WITHIN: Duration = Duration::from_secs(10);
/// Events that are older are skipped.
const WAITS_MAX_MS: u64 = 3 * DAY_MS;
const TOO_OLD: &str = "they waited for 3 days";
/// After this many answers that blame an event, the receiver also gets later ones.
const REFUSALS_MAX: u32 = 5;
/// A message to a chat is sent when no event has arrived for this long. `cargo publish` needs less time for the next crate of a workspace. Programs learn
/// about a Python version after the same time without another file.
const QUIET_MS: u64 = 5000;
const QUIET: Duration = Duration::from_millis(QUIET_MS);
/// Maximum time that a message waits for more.
const GATHERING_MAX_MS: u64 = 60_000;
const GATHERING_MAX: Duration = Duration::from_millis(GATHERING_MAX_MS);

/// Why a node stops sending events.
enum End {
    /// Another node leads, or someone has replaced the position.
    Replaced,
    Failed(anyhow::Error),
}

impl<E: std::error::Error + Send + Sync + 'static> From<E> for End {
    fn from(error: E) -> End {
        End::Failed(error.into())
    }
}

/// Whether the receiver may get a request.
enum Turn {
    Now,
    Later,
    /// The event has waited for too long.
    Never,
}

struct Delivery<'a> {
    app: &'a Arc<App>,
    webhook: &'a Arc<Webhook>,
    records: RecordStore,
    copy: &'a PositionCopy,
    position: Position,
    /// Stamp of the stored position. `None` if there is none yet.
    stamp: Option<Stamp>,
    /// When the stored position was last replaced or checked.
    checked_at: Instant,
    saved_sequence: u64,
    /// Whether the receiver has got events since then.
    is_unsaved: bool,
    retries: Retries,
    /// The receiver gets no request before.
    next_at: Instant,
    /// Sequence of an event that the receiver has accepted before earlier ones, which it had refused. It gets each of those in a message of its own, so
    /// that one of them is not skipped because of another.
    ahead: Option<u64>,
    /// The last event was skipped. The log names only the first one in a row, because there can be thousands.
    is_skipping: bool,
}

/// Never returns.
pub async fn keep_delivering(app: Arc<App>, webhook: Arc<Webhook>, data_dir: PathBuf) {
    for outcome in ["accepted", "failed", "skipped"] {
        count(&webhook, outcome, 0);
    }

    let copy = PositionCopy::new(&data_dir, &webhook.name);
    let mut copy_at = Instant::now();
    loop {
        if !app.cluster.is_leader() && copy_at <= Instant::now() {
            copy_at = Instant::now() + copy_position(&app, &webhook, &copy).await;
        }

        let mut pause = LEADER_CHECK_INTERVAL;
        // A node leads before it has founded the cluster. A position from then would belong to no history, and be dropped later.
        if app.cluster.leads_quorum()
            && app.cluster.history().is_ok_and(|head| !head.history.is_empty())
            && let Err(End::Failed(error)) = deliver(&app, &webhook, &copy).await
        {
            tracing::warn!(
                webhook = webhook.name,
                error = %format!("{error:#}"),
                "cannot send events; trying again soon"
            );
            pause = RECORD_CHECK_INTERVAL;
        }
        show_age(&webhook, 0);
        sleep(pause).await;
    }
}

/// Copies the stored position to this node, and returns the pause before the next copy.
async fn copy_position(app: &App, webhook: &Webhook, copy: &PositionCopy) -> Duration {
    match stored_position(&app.store.webhook_records(), &webhook.name).await {
        Ok((Some(position), _)) => {
            copy.write(&position).await;
            COPY_INTERVAL
        }
        // The leader is about to store the first one.
        Ok((None, None)) => Duration::ZERO,
        Ok((None, Some(_))) | Err(_) => RECORD_CHECK_INTERVAL,
    }
}

async fn deliver(
    app: &Arc<App>,
    webhook: &Arc<Webhook>,
    copy: &PositionCopy,
) -> Result<Infallible, End> {
    Delivery::begin(app, webhook, copy).await?.follow_events().await
}

impl<'a> Delivery<'a> {
    async fn begin(
        app: &'a Arc<App>,
        webhook: &'a Arc<Webhook>,
        copy: &'a PositionCopy,
    ) -> Result<Delivery<'a>, End> {
        let records = app.store.webhook_records();
        let (stored, stamp) = stored_position(&records, &webhook.name).await?;
        let history = stored.as_ref().map(|stored| stored.history.clone());
        let known = if stored.is_some() { stored } else { copy.read().await? };
        let position = Position::resume(known, &app.cluster)?;
        let is_new = history.as_ref() != Some(&position.history);
        let now = Instant::now();
        let mut delivery = Delivery {
            app,
            webhook,
            records,
            copy,
            saved_sequence: position.sequence,
            position,
            stamp,
            checked_at: now,
            is_unsaved: false,
            retries: Retries::default(),
            next_at: now,
            ahead: None,
            is_skipping: false,
        };
        if is_new {
            // From now on, the receiver misses nothing.
            delivery.save().await?;
        } else {
            copy.write(&delivery.position).await;
        }
        Ok(delivery)
    }

    async fn follow_events(&mut self) -> Result<Infallible, End> {
        let mut newest = self.app.cluster.sequence();
        loop {
            let events = self.app.cluster.events(self.position.sequence, EVENTS_READ)?;
            for recorded in &events {
                // A chat may already have got this event, together with an earlier one.
                if self.position.sequence < recorded.sequence {
                    self.handle(recorded).await?;
                }
            }
            if events.is_empty() {
                self.wait_for_events(&mut newest).await?;
            }
            // There can be thousands of events that the receiver does not get.
            yield_now().await;
        }
    }

    async fn handle(&mut self, recorded: &RecordedEvent) -> Result<(), End> {
        let selected = self.webhook.selects(&self.app.cluster, recorded)?;
        let mut done = recorded.sequence;
        let is_ahead = self.ahead == Some(recorded.sequence);
        self.ahead = self.ahead.filter(|ahead| recorded.sequence < *ahead);
        if let Some(kind) = selected.filter(|_| !is_ahead) {
            if self.is_too_old(recorded) {
                // Before the message is built. To find out what a change of the policy has refused takes long.
                self.skip(recorded, TOO_OLD);
            } else if let Some(message) = self.message(kind, recorded).await? {
                done = self.send(recorded, message).await?;
            }
        }
        self.position.sequence = done;
        let has_skipped_many = self.saved_sequence + UNSAVED_MAX <= done;
        self.is_unsaved |= selected.is_some() || has_skipped_many;
        if self.is_unsaved && self.checked_at + SAVE_INTERVAL <= Instant::now() {
            self.save().await?;
        }
        Ok(())
    }

    async fn message(
        &self,
        kind: EventType,
        recorded: &RecordedEvent,
    ) -> Result<Option<Message>, End> {
        let (app, webhook) = (Arc::clone(self.app), Arc::clone(self.webhook));
        let recorded = recorded.clone();
        let reading = spawn_blocking(move || Message::about(&app, &webhook, kind, &recorded));
        Ok(reading.await??)
    }

    /// Sends a message, and for a chat also what happens next. Returns when the receiver has accepted the message, or will never get it, with the
    /// sequence of the last event that this concerns.
    async fn send(&mut self, recorded: &RecordedEvent, message: Message) -> Result<u64, End> {
        self.wait_for_files(recorded).await?;
        let mut payload = self.gather(recorded, message).await?;
        self.show_everywhere().await?;
        let mut refusals = 0;
        let mut later = LaterEvents::new(recorded.sequence);
        loop {
            match self.turn(recorded).await? {
                Turn::Now => {}
                // The receiver may work again. Then it gets this event before the new one, as usual.
                Turn::Later if self.untried(&mut later).await?.is_some() => {}
                Turn::Later => continue,
                Turn::Never => {
                    self.skip(recorded, TOO_OLD);
                    return Ok(recorded.sequence);
                }
            }
            if refusals == 0 {
                payload = self.fill(payload).await?;
            }
            // Since the last attempt, packages may have got a reading limit.
            let cluster = &self.app.cluster;
            if self.webhook.selects(cluster, recorded)?.is_none() {
                return Ok(recorded.sequence);
            }
            payload.remove_hidden(cluster, self.webhook)?;
            let now_ms = cluster.time_ms();
            let answer = self.attempt(&payload).await;
            if answer.is_accepted() {
                count(self.webhook, "accepted", payload.count());
                self.note_working(self.webhook.format.interval());
                return Ok(payload.end);
            }
            count(self.webhook, "failed", 1);
            self.next_at = Instant::now() + self.retries.failed(answer.retry_after);
            let blames_message = answer.blames_message();
            let text = answer.into_text();
            if blames_message {
                refusals += 1;
                payload.shrink();
            }
            if blames_message && self.ahead.is_some() {
                self.note_working(self.webhook.format.interval());
                self.skip(recorded, &text);
                return Ok(recorded.sequence);
            }
            let since_ms = self.position.problem.as_ref().map(|it| it.since_ms);
            self.position.problem = Some(Problem { since_ms: since_ms.unwrap_or(now_ms), text });
            self.save().await?;
            later.are_due = blames_message && REFUSALS_MAX <= refusals;
            self.try_later_events(&mut later).await?;
        }
    }

    async fn attempt(&self, payload: &Payload) -> Answer {
        let body = payload.body(self.webhook.format);
        let now_ms = self.app.cluster.time_ms();
        let receiver = &self.webhook.receiver;
        receiver.send(&payload.first.id, body, now_ms).await
    }

    /// Waits until all nodes show what has happened, because receivers may ask any of them about an event.
    async fn show_everywhere(&self) -> Result<(), End> {
        let deadline = Instant::now() + SHOWN_WITHIN;
        let shown = self.app.cluster.wait_visible(deadline).await;
        if shown.is_err() {
            self.must_lead()?;
        }
        Ok(shown?)
    }

    /// Waits until no more files of a new Python version arrive. Clients upload them one after the other, and do not say which is the last one. So a job
    /// that begins then also finds the wheel for its system.
    async fn wait_for_files(&mut self, recorded: &RecordedEvent) -> Result<(), End> {
        let mut awaited_ms = 0;
        // After a wrong clock, the times of events can be days ahead. So each of them is awaited only once, and briefly.
        while let Some(quiet_ms) = self.quiet_at_ms(recorded)?
            && let now_ms = self.app.cluster.time_ms()
            && now_ms.max(awaited_ms) < quiet_ms
        {
            awaited_ms = quiet_ms;
            sleep(Duration::from_millis(quiet_ms - now_ms).min(QUIET)).await;
            self.must_lead()?;
            self.save_or_check().await?;
        }
        Ok(())
    }

    /// Returns until when to wait for more files of a Python version. Chats wait anyway.
    fn quiet_at_ms(&self, recorded: &RecordedEvent) -> Result<Option<u64>, End> {
        let (StreamId::Package(id), Event::Package(PackageEvent::FilesPublished { upload })) =
            (&recorded.stream, &recorded.event)
        else {
            return Ok(None);
        };
        if id.format() != Format::Pypi || self.webhook.format.is_chat() {
            return Ok(None);
        }
        let parts = [PackagePart::Version(&upload.version)];
        let package = self.app.cluster.read().package_parts(id, &parts)?;
        let version = package.as_ref().and_then(|it| it.versions.get(&upload.version));
        let files = version.into_iter().flat_map(|known| known.files.values());
        let newest_ms = files.map(|file| file.published_at_ms).max();
        let quiet_ms = newest_ms.unwrap_or_default() + QUIET_MS;
        Ok(Some(quiet_ms.min(recorded.time_ms + GATHERING_MAX_MS)))
    }

    /// Waits until nothing more happens, if the receiver is a chat. People often publish the crates of a workspace one after the other.
    async fn gather(&mut self, recorded: &RecordedEvent, message: Message) -> Result<Payload, End> {
        // After a failure, so much may have happened that the first message is already full.
        let mut payload = self.fill(Payload::new(recorded.sequence, message)).await?;
        let until = Instant::now() + GATHERING_MAX;
        let mut known = 0;
        while known < payload.count()
            && self.ahead.is_none()
            && !payload.is_full(self.webhook.format)
            && Instant::now() < until
        {
            known = payload.count();
            sleep(QUIET).await;
            self.must_lead()?;
            // If someone has asked for these events in the meantime, the chat would get them twice.
            self.save_or_check().await?;
            payload = self.fill(payload).await?;
        }
        Ok(payload)
    }

    async fn fill(&self, payload: Payload) -> Result<Payload, End> {
        if self.ahead.is_some() {
            return Ok(payload);
        }
        let (app, webhook) = (Arc::clone(self.app), Arc::clone(self.webhook));
        let filling = spawn_blocking(move || payload.fill(&app, &webhook));
        Ok(filling.await??)
    }

    /// Records that the receiver never gets the event, unless an administrator asks for it.
    fn skip(&mut self, recorded: &RecordedEvent, reason: &str) {
        count(self.webhook, "skipped", 1);
        self.position.add_skipped(recorded.sequence, reason);
        if !mem::replace(&mut self.is_skipping, true) {
            tracing::warn!(
                webhook = self.webhook.name,
                sequence = recorded.sequence,
                reason,
                "a webhook skips events; `cratekeeper webhook list` shows how to send them again"
            );
        }
    }

    /// Records that the receiver works, and gets the next request after this time.
    fn note_working(&mut self, pause: Duration) {
        self.retries = Retries::default();
        self.next_at = Instant::now() + pause;
        self.position.problem = None;
        self.is_skipping = false;
    }

    /// Returns since when the receiver could have had an event.
    fn waits_since_ms(&self, recorded: &RecordedEvent) -> u64 {
        recorded.time_ms.max(self.position.resent_ms)
    }

    fn is_too_old(&self, recorded: &RecordedEvent) -> bool {
        // Unlike other times, this one does not jump ahead because of a single wrong clock.
        let now_ms = self.app.cluster.deletion_time_ms();
        now_ms.is_some_and(|now_ms| self.waits_since_ms(recorded) + WAITS_MAX_MS < now_ms)
    }

    /// Returns whether the receiver may get the next request. If it must wait, returns after a few seconds at the latest.
    async fn turn(&mut self, recorded: &RecordedEvent) -> Result<Turn, End> {
        self.must_lead()?;
        let now_ms = self.app.cluster.time_ms();
        let age_ms = now_ms.saturating_sub(self.waits_since_ms(recorded));
        show_age(self.webhook, age_ms);
        if self.is_too_old(recorded) {
            return Ok(Turn::Never);
        }
        let now = Instant::now();
        if self.next_at <= now {
            return Ok(Turn::Now);
        }
        sleep_until(self.next_at.min(now + RECORD_CHECK_INTERVAL)).await;
        if Instant::now() < self.next_at {
            self.must_be_unchanged().await?;
        }
        Ok(Turn::Later)
    }

    /// Returns when there are new events, and otherwise after it has saved or checked the position.
    async fn wait_for_events(&mut self, newest: &mut watch::Receiver<u64>) -> Result<(), End> {
        self.must_lead()?;
        show_age(self.webhook, 0);
        let pause = if self.is_unsaved { SAVE_INTERVAL } else { RECORD_CHECK_INTERVAL };
        let after = self.position.sequence;
        let arriving = async { newest.wait_for(|newest| after < *newest).await.is_ok() };
        // Events that the receiver does not get must not postpone the check.
        match timeout_at(self.checked_at + pause, arriving).await {
            Ok(true) => Ok(()),
            // The node is stopping.
            Ok(false) => Err(End::Replaced),
            Err(_) => self.save_or_check().await,
        }
    }

    /// Fails if someone has replaced the position.
    async fn save_or_check(&mut self) -> Result<(), End> {
        if self.is_unsaved { self.save().await } else { self.must_be_unchanged().await }
    }

    fn must_lead(&self) -> Result<(), End> {
        let leads = self.app.cluster.leads_quorum();
        leads.then_some(()).ok_or(End::Replaced)
    }

    async fn must_be_unchanged(&mut self) -> Result<(), End> {
        let stored = self.records.get(&self.webhook.name).await?;
        self.checked_at = Instant::now();
        let is_unchanged = stored.map(|object| object.stamp) == self.stamp;
        is_unchanged.then_some(()).ok_or(End::Replaced)
    }

    /// Returns only after the position is stored. Otherwise, the receiver would get the same events again and again while the store fails.
    async fn save(&mut self) -> Result<(), End> {
        self.copy.write(&self.position).await;

        let name = &self.webhook.name;
        loop {
            let bytes = self.position.to_bytes();
            let replaced = self.records.replace(name, bytes, self.stamp.as_ref());
            match replaced.await {
                Ok(stamp) => self.stamp = Some(stamp),
                Err(RecordStoreError::Changed(_)) => return Err(End::Replaced),
                Err(error) => {
                    let error = format!("{:#}", anyhow::Error::new(error));
                    tracing::warn!(webhook = name, error, "cannot store the position; waiting");
                    sleep(RECORD_CHECK_INTERVAL).await;
                    self.must_lead()?;
                    continue;
                }
            }
            self.checked_at = Instant::now();
            self.saved_sequence = self.position.sequence;
            self.is_unsaved = false;
            return Ok(());
        }
    }
}

fn count(webhook: &Webhook, outcome: &'static str, more: usize) {
    metrics::counter!(
        "cratekeeper_webhook_deliveries_total",
        "webhook" => webhook.name.clone(),
        "outcome" => outcome,
    )
    .increment(more as u64);
}

/// Shows how long the next event has been waiting.
fn show_age(webhook: &Webhook, age_ms: u64) {
    let age = Duration::from_millis(age_ms).as_secs_f64();
    let webhook = webhook.name.clone();
    metrics::gauge!("cratekeeper_webhook_oldest_event_seconds", "webhook" => webhook).set(age);
}
