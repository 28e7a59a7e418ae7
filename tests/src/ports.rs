//! Free ports for the processes under test.

use std::sync::atomic::{AtomicU32, Ordering};

use tokio::net::TcpSocket;

/// The ports are below the range that the kernel uses for outgoing connections. Thus a node that was killed finds its own port free
/// when it restarts. They are also below those that `cratekeeper dev` chooses, which could otherwise be the ports of a node that is
/// just starting. They are above 10080, to which Chromium refuses to connect.
const FIRST: u32 = 10_100;
const COUNT: u32 = 9_900;

/// A port on which no process listens. This process never returns the same port twice.
pub fn free_port() -> u16 {
    static TAKEN: AtomicU32 = AtomicU32::new(0);
    for _ in 0..COUNT {
        // Test processes that run at the same time start at different offsets.
        let offset =
            std::process::id().wrapping_mul(97).wrapping_add(TAKEN.fetch_add(1, Ordering::Relaxed));
        let port = u16::try_from(FIRST + offset % COUNT).expect("the range ends below 65536");
        if is_free(port) {
            return port;
        }
    }
    panic!("no free port between {FIRST} and {}", FIRST + COUNT);
}

/// Does not listen. A process that another thread is starting has a copy of the socket for a moment, and a listening copy would block the node.
fn is_free(port: u16) -> bool {
    let socket = TcpSocket::new_v4().expect("a socket");
    socket.set_reuseaddr(true).expect("the option exists");
    socket.bind(([127, 0, 0, 1], port).into()).is_ok()
}
