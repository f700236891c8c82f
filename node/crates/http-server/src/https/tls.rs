//! The TLS handshake, with the node's certificate or with the proof for a certificate authority.

use std::{io, sync::Arc};

use tokio::{io::AsyncWriteExt as _, net::TcpStream};
use tokio_rustls::{
    TlsAcceptor,
    rustls::{
        ServerConfig,
        crypto::aws_lc_rs::default_provider,
        server::{ClientHello, ResolvesServerCert},
        sign::CertifiedKey,
    },
    server::TlsStream,
};

use super::Site;

/// Protocol of the challenge TLS-ALPN-01 (RFC 8737).
const ACME_PROTOCOL: &[u8] = b"acme-tls/1";

pub(crate) fn acceptor(site: Arc<Site>) -> TlsAcceptor {
    let mut config = ServerConfig::builder_with_provider(Arc::new(default_provider()))
        .with_safe_default_protocol_versions()
        .expect("aws-lc supports the default versions of TLS")
        .with_no_client_auth()
        .with_cert_resolver(site);
    config.alpn_protocols = vec![b"http/1.1".to_vec(), ACME_PROTOCOL.to_vec()];
    TlsAcceptor::from(Arc::new(config))
}

/// Runs the handshake. None for a certificate authority, which needs nothing else.
pub(crate) async fn handshake(
    acceptor: TlsAcceptor,
    stream: TcpStream,
) -> io::Result<Option<TlsStream<TcpStream>>> {
    let mut stream = acceptor.accept(stream).await?;
    if stream.get_ref().1.alpn_protocol() == Some(ACME_PROTOCOL) {
        stream.shutdown().await?;
        return Ok(None);
    }
    Ok(Some(stream))
}

impl ResolvesServerCert for Site {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let state = self.state.lock();
        if hello.alpn().is_some_and(|mut protocols| protocols.any(|protocol| protocol == ACME_PROTOCOL)) {
            return state.proof.as_ref().map(|proof| Arc::clone(&proof.certificate));
        }
        state.certificate.as_ref().map(|certificate| Arc::clone(&certificate.key))
    }
}
