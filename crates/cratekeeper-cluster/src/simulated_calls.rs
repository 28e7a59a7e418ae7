//! Calls between simulated nodes. They can hang although both nodes can still call others, as behind a firewall or a stuck proxy. Copies of
//! nodes call only each other, as in a network of their own. A name can lead to the wrong node, as with stale DNS records.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, Waker};

use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::runtime::{Handle, Id};
use turmoil::net::TcpStream;

/// The calls that hang, with the tasks that wait for them. One process is one simulation, so there is one table.
static HANGING: Mutex<BTreeMap<(String, Calls), Vec<Waker>>> = Mutex::new(BTreeMap::new());

/// The hosts that run copies. Each host has its own runtime.
static COPIES: Mutex<Vec<Id>> = Mutex::new(Vec::new());

/// The names that lead to another host, with that host.
static STALE_NAMES: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());

/// How often each host has changed its address.
static MOVES: Mutex<BTreeMap<String, u64>> = Mutex::new(BTreeMap::new());

/// Calls of other nodes to one node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Calls {
    All,
    /// Only those that replicate log entries. Heartbeats arrive.
    Entries,
}

/// From now on, these calls to `host` hang: open connections deliver nothing, and new ones do not open.
pub fn hang_calls(host: &str, calls: Calls) {
    HANGING.lock().entry((host.to_owned(), calls)).or_default();
}

/// Everything that was held back arrives.
pub fn resume_calls(host: &str, calls: Calls) {
    let waiting = HANGING.lock().remove(&(host.to_owned(), calls));
    for task in waiting.into_iter().flatten() {
        task.wake();
    }
}

/// Gives `host` the address to which `name` resolves. Open connections to `host` break at their next use.
pub fn reassign_address(name: &str, host: &str) {
    STALE_NAMES.lock().insert(name.to_owned(), host.to_owned());
    *MOVES.lock().entry(host.to_owned()).or_default() += 1;
}

/// From now on, new connections reach the right hosts. Open ones still lead to the wrong hosts.
pub fn correct_names() {
    STALE_NAMES.lock().clear();
}

fn count_moves(host: &str) -> u64 {
    MOVES.lock().get(host).copied().unwrap_or_default()
}

/// Name of the host that runs the copy of a node.
pub fn host_of_copy(node: &str) -> String {
    format!("copy-of-{node}")
}

/// From now on, calls from this host reach copies instead of the original nodes.
pub fn call_only_copies() {
    COPIES.lock().push(Handle::current().id());
}

/// The connection of a caller, which transfers nothing while its calls hang.
pub(crate) struct Connection {
    stream: TcpStream,
    to: Callee,
}

/// The node that is called.
pub(crate) struct Callee {
    host: String,
    entries: bool,
    /// How often the host had changed its address when the name was resolved.
    moves: u64,
}

impl Callee {
    /// Call this on the caller's host. `entries`: the connection replicates log entries.
    pub(crate) fn new(node: &str, entries: bool) -> Callee {
        let is_copy = COPIES.lock().contains(&Handle::current().id());
        let name = if is_copy { host_of_copy(node) } else { node.to_owned() };
        let host = STALE_NAMES.lock().get(&name).cloned().unwrap_or(name);
        Callee { moves: count_moves(&host), host, entries }
    }

    pub(crate) async fn connect(self, port: u16) -> io::Result<Connection> {
        poll_fn(|context| self.poll_answers(context)).await?;
        let stream = TcpStream::connect((self.host.as_str(), port)).await?;
        Ok(Connection { stream, to: self })
    }

    fn poll_answers(&self, context: &Context<'_>) -> Poll<io::Result<()>> {
        if self.moves != count_moves(&self.host) {
            return Poll::Ready(Err(io::ErrorKind::ConnectionReset.into()));
        }

        let mut hanging = HANGING.lock();
        for calls in [Calls::All, Calls::Entries] {
            if (calls == Calls::All || self.entries)
                && let Some(waiting) = hanging.get_mut(&(self.host.clone(), calls))
            {
                waiting.push(context.waker().clone());
                return Poll::Pending;
            }
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncRead for Connection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        std::task::ready!(self.to.poll_answers(context))?;
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl AsyncWrite for Connection {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        std::task::ready!(self.to.poll_answers(context))?;
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
