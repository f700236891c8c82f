//! HTTPS of the node: its ports, its current certificate, and the problems of both.
//!
//! No problem stops the node. It still stores and shares its videos, and its admin can correct the settings in the web
//! interface.

use std::{
    io,
    net::{Ipv4Addr, SocketAddr},
    path::Path,
    sync::Arc,
};

use horahora_protocol::Timestamp;
use horahora_system::{
    clock,
    https::{CertificateSource, HttpsOptions},
    tasks::Tasks,
};
use parking_lot::Mutex;
use tokio::net::{TcpListener, TcpSocket};

mod acme;
mod certificate;
mod files;
mod problem;
mod renewal;
pub(crate) mod requests;
pub(crate) mod tls;

use certificate::Certificate;
pub use certificate::{Expiry, Validity};
pub use problem::{Cause, Problem};

/// Number of connections that can wait to be accepted.
const BACKLOG: u32 = 1024;

/// The HTTPS of a node, which can be off. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct Https(Option<Arc<Site>>);

/// The state of HTTPS, for the health checks.
#[derive(Debug, Clone, Default)]
pub struct Status {
    /// Validity of the certificate in use.
    pub validity: Option<Validity>,
    /// Reason why there is no certificate, or no newer one.
    pub problem: Option<Problem>,
    /// Time of the next order, after a failed one.
    pub retry_at: Option<Timestamp>,
    /// Reason why the port for redirects is closed.
    pub redirect_problem: Option<Problem>,
}

impl Https {
    /// Opens the ports, and starts the task that keeps the certificate current.
    #[must_use]
    pub fn start(options: Option<HttpsOptions>, data_dir: &Path, tasks: &Tasks) -> Self {
        let Some(options) = options else { return Self::default() };
        let site = Arc::new(Site { options, state: Mutex::default() });
        if let Err(problem) = site.listen() {
            tracing::error!("HTTPS is off: {problem}");
            site.state.lock().status.problem = Some(problem);
            return Self(Some(site));
        }
        match site.options.source.clone() {
            CertificateSource::Acme { directory, root } => {
                let authority = acme::Authority { directory, root };
                tasks.spawn("https", renewal::Renewal::open(Arc::clone(&site), authority, data_dir).run());
            }
            CertificateSource::Files { certificate, key } => {
                tasks.spawn("https", files::watch(Arc::clone(&site), certificate, key));
            }
        }
        Self(Some(site))
    }

    /// The settings and the state. None if HTTPS is not set up.
    #[must_use]
    pub fn status(&self) -> Option<(&HttpsOptions, Status)> {
        let site = self.0.as_ref()?;
        let status = site.state.lock().status.clone();
        Some((&site.options, status))
    }

    /// The URL for links that other people open, without a slash at its end. None without a valid certificate.
    #[must_use]
    pub fn url(&self) -> Option<String> {
        let site = self.0.as_ref()?;
        (site.validity()?.expiry(clock::now()) != Expiry::Expired).then(|| site.options.url())
    }

    /// Hands the open ports to the server.
    pub(crate) fn take_listeners(&self) -> Option<(Arc<Site>, Listeners)> {
        let site = self.0.as_ref()?;
        let listeners = site.state.lock().listeners.take()?;
        Some((Arc::clone(site), listeners))
    }
}

/// The open ports.
#[derive(Debug)]
pub(crate) struct Listeners {
    pub(crate) tls: TcpListener,
    pub(crate) redirect: Option<TcpListener>,
}

/// The state that connections share with the task that renews the certificate.
#[derive(Debug)]
pub(crate) struct Site {
    options: HttpsOptions,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    listeners: Option<Listeners>,
    certificate: Option<Certificate>,
    /// Proof for the certificate authority, while an order is open.
    proof: Option<acme::Proof>,
    status: Status,
}

impl Site {
    fn listen(&self) -> Result<(), Problem> {
        let tls = bind(self.options.listen)?;
        let mut state = self.state.lock();
        let redirect = self.options.redirect.map(bind).transpose().unwrap_or_else(|problem| {
            tracing::warn!("HTTP is not redirected to HTTPS: {problem}");
            state.status.redirect_problem = Some(problem);
            None
        });
        state.listeners = Some(Listeners { tls, redirect });
        Ok(())
    }

    fn validity(&self) -> Option<Validity> {
        self.state.lock().status.validity
    }

    /// Uses this certificate for new connections.
    fn install(&self, certificate: Certificate) {
        let until = clock::utc(certificate.validity.until).unwrap_or_default();
        tracing::info!("serving {} with a certificate that is valid until {until}", self.options.url());
        let mut state = self.state.lock();
        state.status.validity = Some(certificate.validity);
        state.certificate = Some(certificate);
    }

    /// Sets or clears the problem of the certificate.
    fn report(&self, problem: Option<Problem>, retry_at: Option<Timestamp>) {
        let mut state = self.state.lock();
        if let Some(problem) = problem.as_ref()
            && (retry_at.is_some() || state.status.problem.as_ref() != Some(problem))
        {
            tracing::warn!("could not update the HTTPS certificate for {}: {problem}", self.options.host);
        }
        state.status.problem = problem;
        state.status.retry_at = retry_at;
    }
}

/// Opens a port. `[::]` includes IPv4, and means only IPv4 on a computer without IPv6.
fn bind(address: SocketAddr) -> Result<TcpListener, Problem> {
    let listener = open_port(address).or_else(|error| {
        let is_any = address.is_ipv6() && address.ip().is_unspecified();
        if is_any && error.kind() != io::ErrorKind::AddrInUse {
            open_port(SocketAddr::from((Ipv4Addr::UNSPECIFIED, address.port())))
        } else {
            Err(error)
        }
    });
    listener.map_err(|error| {
        let is_forbidden = error.kind() == io::ErrorKind::PermissionDenied;
        let cause = if is_forbidden { Cause::PortForbidden } else { Cause::PortUnavailable };
        Problem::new(cause, format!("could not listen on {address}: {error}"))
    })
}

fn open_port(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    socket.listen(BACKLOG)
}
