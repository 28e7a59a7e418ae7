//! Puts distance between a client and a server: a TCP proxy that delivers everything later.

use std::net::SocketAddr;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, sleep_until};

const PIECE_BYTES: usize = 64 * 1024;
/// Maximum number of pieces on their way in one direction of a connection.
const PIECES_MAX: usize = 1024;

/// Returns an address at which `server` is `round_trip` away.
pub(crate) async fn away(server: SocketAddr, round_trip: Duration) -> anyhow::Result<SocketAddr> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let address = listener.local_addr()?;
    tokio::spawn(forward(listener, server, round_trip));
    Ok(address)
}

/// Forwards all connections to `server`. A request and its response take `round_trip` longer, and so does opening a connection.
pub(crate) async fn forward(listener: TcpListener, server: SocketAddr, round_trip: Duration) {
    while let Ok((client, _)) = listener.accept().await {
        tokio::spawn(async move {
            sleep(round_trip).await;
            let Ok(server) = TcpStream::connect(server).await else {
                return;
            };
            // Small pieces must not wait for others.
            let _ = (client.set_nodelay(true), server.set_nodelay(true));
            let (from_client, to_client) = client.into_split();
            let (from_server, to_server) = server.into_split();
            tokio::join!(
                deliver(from_client, to_server, round_trip / 2),
                deliver(from_server, to_client, round_trip / 2),
            );
        });
    }
}

/// Copies everything. Each piece is written `later` than it was read.
pub(crate) async fn deliver(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    later: Duration,
) {
    let (sender, mut pieces) = mpsc::channel(PIECES_MAX);
    let reading = async move {
        let mut buffer = vec![0; PIECE_BYTES];
        while let Ok(bytes @ 1..) = from.read(&mut buffer).await {
            let piece = (Instant::now() + later, buffer[..bytes].to_vec());
            if sender.send(piece).await.is_err() {
                return;
            }
        }
    };
    let writing = async move {
        while let Some((at, piece)) = pieces.recv().await {
            sleep_until(at).await;
            if to.write_all(&piece).await.is_err() {
                return;
            }
        }
        // The other side may have closed the connection already.
        let _ = to.shutdown().await;
    };
    tokio::join!(reading, writing);
}
