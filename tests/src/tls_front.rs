//! Serves a plain HTTP server of the tests over TLS.

use std::io;
use std::sync::Arc;

use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::crypto::aws_lc_rs::default_provider;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};

use crate::certificates::CertificateFiles;

/// Dropping it ends all connections.
#[derive(Debug)]
pub struct TlsFront {
    pub url: String,
    _listener: JoinSet<()>,
}

impl TlsFront {
    /// `server` is a URL without a path.
    pub async fn start(server: &str, files: &CertificateFiles) -> TlsFront {
        let certificate = CertificateDer::from_pem_file(&files.certificate).expect("a certificate");
        let key = PrivateKeyDer::from_pem_file(&files.key).expect("a key");
        let config = ServerConfig::builder_with_provider(Arc::new(default_provider()))
            .with_safe_default_protocol_versions()
            .expect("the provider supports them")
            .with_no_client_auth()
            .with_single_cert(vec![certificate], key)
            .expect("the key belongs to the certificate");
        let acceptor = TlsAcceptor::from(Arc::new(config));

        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let url = format!("https://{}", listener.local_addr().expect("it has an address"));
        let address = server.trim_start_matches("http://").to_owned();

        let mut tasks = JoinSet::new();
        tasks.spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((client, _)) = listener.accept().await {
                connections.spawn(forward(client, acceptor.clone(), address.clone()));
            }
        });
        TlsFront { url, _listener: tasks }
    }
}

async fn forward(client: TcpStream, acceptor: TlsAcceptor, address: String) -> io::Result<()> {
    let mut decrypted = acceptor.accept(client).await?;
    let mut server = TcpStream::connect(address).await?;
    copy_bidirectional(&mut decrypted, &mut server).await.map(drop)
}
