//! The settings for HTTPS.

use std::{net::SocketAddr, path::PathBuf};

/// Default port of HTTPS.
pub const HTTPS_PORT: u16 = 443;

/// The name, the addresses and the certificate with which a node serves HTTPS.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HttpsOptions {
    /// Host name, in lower case.
    pub host: String,
    /// Port that browsers connect to. A router can forward it to another one.
    pub public_port: u16,
    /// Local address for HTTPS.
    pub listen: SocketAddr,
    /// Local address that redirects HTTP.
    pub redirect: Option<SocketAddr>,
    pub source: CertificateSource,
}

/// The origin of the certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CertificateSource {
    /// A certificate authority. `root` replaces the system's root certificates for the connection to `directory`.
    Acme { directory: String, root: Option<PathBuf> },
    /// PEM files that another program renews.
    Files { certificate: PathBuf, key: PathBuf },
}

impl HttpsOptions {
    /// The URL of the web interface, without a slash at its end.
    #[must_use]
    pub fn url(&self) -> String {
        match self.public_port {
            HTTPS_PORT => format!("https://{}", self.host),
            port => format!("https://{}:{port}", self.host),
        }
    }
}
