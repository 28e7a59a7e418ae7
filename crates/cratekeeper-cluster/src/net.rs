//! Where connections come from: the operating system, or the simulated network when a whole cluster runs in one process.

#[cfg(not(feature = "simulation"))]
pub(crate) use tokio::net::{TcpListener, TcpStream};
#[cfg(feature = "simulation")]
pub(crate) use turmoil::net::{TcpListener, TcpStream};

/// Reads available bytes without consuming them. Waits for at least one byte. Returns 0 at the end of the stream.
pub(crate) async fn peek(stream: &mut TcpStream, buffer: &mut [u8]) -> std::io::Result<usize> {
    stream.peek(buffer).await
}

/// Connects through the simulated network. `timeout` limits only the time to connect. `entries`: see `Callee`.
#[cfg(feature = "simulation")]
pub(crate) fn connector(
    timeout: std::time::Duration,
    entries: bool,
) -> impl tower::Service<
    tonic::codegen::http::Uri,
    Response = hyper_util::rt::TokioIo<crate::simulated_calls::Connection>,
    Error = std::io::Error,
    Future: Send,
> + Clone
+ Send
+ 'static {
    tower::service_fn(move |uri: tonic::codegen::http::Uri| async move {
        let callee = crate::simulated_calls::Callee::new(uri.host().unwrap_or_default(), entries);
        let connecting = callee.connect(uri.port_u16().unwrap_or(80));
        let connection = tokio::time::timeout(timeout, connecting).await??;
        Ok(hyper_util::rt::TokioIo::new(connection))
    })
}
