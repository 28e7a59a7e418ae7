//! The standard error of a node. One thread writes it from a bounded queue, so that a stalled reader blocks nothing else.

use std::backtrace::{Backtrace, BacktraceStatus};
use std::collections::VecDeque;
use std::io::{self, Write};
use std::panic::PanicHookInfo;
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

/// Enough for about 10,000 requests.
const QUEUE_BYTES_MAX: usize = 4 << 20;
/// Pause after each write. Under load, lines then form batches, and requests do not have to wake the thread.
const BATCH_INTERVAL: Duration = Duration::from_millis(1);
/// Pause after a batch of [`BUSY_LINES_MIN`] lines. Each wakeup takes a core from requests, but a killed process loses what is queued.
const BUSY_INTERVAL: Duration = Duration::from_millis(10);
const BUSY_LINES_MIN: usize = 8;
/// A buffer keeps this much memory for the next batch.
const SPARE_BYTES_MAX: usize = 512 << 10;
/// How long a process that ends waits for the reader.
const EXIT_TIMEOUT: Duration = Duration::from_secs(2);
/// Most panics do not end the process, so their thread is still needed.
const PANIC_TIMEOUT: Duration = Duration::from_millis(100);

static WRITER: OnceLock<Thread> = OnceLock::new();
static QUEUE: Mutex<Queue> = Mutex::new(Queue {
    bytes: VecDeque::new(),
    lengths: VecDeque::new(),
    received: 0,
    finished: 0,
    dropped: 0,
});

struct Queue {
    bytes: VecDeque<u8>,
    /// Size of each line in `bytes`.
    lengths: VecDeque<usize>,
    /// Number of lines since the start.
    received: u64,
    /// All lines up to this number are written or dropped.
    finished: u64,
    dropped: u64,
}

/// Queues each write as one line. Before [`start`], it writes directly.
pub struct LogWriter;

impl Write for LogWriter {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let Some(writer) = WRITER.get() else { return io::stderr().write(line) };
        queue().push(line);
        writer.unpark();
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Queue {
    /// Drops the oldest lines if the queue is full, because the last ones explain why a process has ended.
    fn push(&mut self, line: &[u8]) {
        while self.bytes.len() + line.len() > QUEUE_BYTES_MAX
            && let Some(oldest) = self.lengths.pop_front()
        {
            self.bytes.drain(..oldest);
            self.dropped += 1;
        }

        self.bytes.extend(line);
        self.lengths.push_back(line.len());
        self.received += 1;
    }
}

/// Starts the thread, and sends the messages of panics through it. Call it once per process.
pub fn start() -> io::Result<()> {
    let writer = thread::Builder::new().name("log".into()).spawn(keep_writing)?;
    WRITER.get_or_init(|| writer.thread().clone());
    std::panic::set_hook(Box::new(report_panic));
    Ok(())
}

/// Returns how many lines did not fit into the queue, or could not be written.
pub fn dropped_lines() -> u64 {
    queue().dropped
}

/// Waits a limited time for the lines that are queued now. Call it before the process ends.
pub fn flush() {
    flush_within(EXIT_TIMEOUT);
}

fn flush_within(limit: Duration) {
    let (last, began_at) = (queue().received, Instant::now());
    while queue().finished < last && began_at.elapsed() < limit {
        thread::sleep(BATCH_INTERVAL);
    }
}

fn queue() -> MutexGuard<'static, Queue> {
    QUEUE.lock().unwrap_or_else(PoisonError::into_inner)
}

fn keep_writing() {
    let mut batch = VecDeque::new();
    loop {
        thread::park();
        let (lines, last) = {
            let mut queue = queue();
            std::mem::swap(&mut queue.bytes, &mut batch);
            (queue.lengths.drain(..).count(), queue.received)
        };

        if io::stderr().write_all(batch.make_contiguous()).is_err() {
            queue().dropped += lines as u64;
        }
        queue().finished = last;
        batch.clear();
        batch.shrink_to(SPARE_BYTES_MAX);
        thread::sleep(if lines < BUSY_LINES_MIN { BATCH_INTERVAL } else { BUSY_INTERVAL });
    }
}

fn report_panic(panic: &PanicHookInfo<'_>) {
    let (thread, backtrace) = (thread::current(), Backtrace::capture());
    let name = thread.name().unwrap_or("<unnamed>");
    let mut text = format!("thread '{name}' {panic}\n");
    if backtrace.status() == BacktraceStatus::Captured {
        text.push_str(&backtrace.to_string());
    }

    let _ = LogWriter.write_all(text.as_bytes());
    flush_within(if name == "main" { EXIT_TIMEOUT } else { PANIC_TIMEOUT });
}
