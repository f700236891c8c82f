//! Accepts HTTP and HTTPS connections, and limits their number and idle time. Without TLS, files are sent by the kernel.

use std::{
    convert::Infallible,
    io,
    net::SocketAddr,
    pin::{Pin, pin},
    sync::Arc,
    time::Duration,
};

use axum::{body::Body, extract::ConnectInfo, http::Request, response::Response};
use horahora_system::boxed;
use hyper::{body::Incoming, server::conn::http1};
use hyper_util::{
    rt::{TokioIo, TokioTimer},
    service::TowerToHyperService,
};
use rustix::process::{Resource, getrlimit};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::{TcpListener, TcpStream},
    sync::Semaphore,
    task::JoinSet,
    time::{sleep, timeout},
};
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;
use tower::{
    Layer as _, Service as _, service_fn,
    util::{BoxCloneSyncService, MapResponse},
};
use tower_http::timeout::{RequestBodyTimeoutLayer, TimeoutBody};

pub mod byte_range;
pub mod https;

mod file_response;
mod sendfile;

pub use file_response::FileResponse;
use https::{Https, Listeners, requests};
use sendfile::{Connection, FileQueue};
pub use sendfile::{Sendable, is_in_memory};

/// Answers requests. Each request has the client's address as [`ConnectInfo`].
pub type Handler = BoxCloneSyncService<Request<Body>, Response, Infallible>;

/// Maximum number of connections. The process must be allowed to open twice as many files.
const MAX_CONNECTIONS: usize = 10_000;
/// Time limit for the head of a request, and for each further part of its body.
const IDLE_TIMEOUT: Duration = Duration::from_secs(90);
/// The same limit once half of the connections are in use.
const BUSY_TIMEOUT: Duration = Duration::from_secs(5);
/// Time limit for a TLS handshake.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// Pause after a connection could not be accepted.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// Runs the HTTP server and the ports of `https` until `stop`. Open requests are completed.
#[boxed]
pub async fn serve(listener: TcpListener, https: &Https, handler: Handler, stop: CancellationToken) {
    let max = getrlimit(Resource::Nofile).current.map_or(usize::MAX, |files| files as usize / 2);
    let server = Server::new(MAX_CONNECTIONS.min(max), stop);
    let Some((site, Listeners { tls, redirect })) = https.take_listeners() else {
        server.listen(listener, None, handler).await;
        return;
    };
    let plain = server.listen(listener, None, requests::beside_tls(Arc::clone(&site), handler.clone()));
    let acceptor = https::tls::acceptor(Arc::clone(&site));
    let secure = server.listen(tls, Some(acceptor), requests::over_tls(handler));
    let redirects = async {
        if let Some(listener) = redirect {
            server.listen(listener, None, requests::redirects(site)).await;
        }
    };
    tokio::join!(plain, secure, redirects);
}

/// The limit for connections, which all ports share.
struct Server {
    max: usize,
    places: Arc<Semaphore>,
    stop: CancellationToken,
}

impl Server {
    fn new(max: usize, stop: CancellationToken) -> Self {
        Self { max, places: Arc::new(Semaphore::new(max)), stop }
    }

    /// Serves one port, with TLS if there is an acceptor.
    async fn listen(&self, listener: TcpListener, acceptor: Option<TlsAcceptor>, handler: Handler) {
        let mut open = JoinSet::new();
        while let Some(accepted) = self.stop.run_until_cancelled(accept(&listener, &self.places)).await {
            while open.try_join_next().is_some() {}
            let (stream, from, place) = match accepted {
                Ok(accepted) => accepted,
                Err(error) => {
                    tracing::warn!("could not accept an HTTP connection: {error}");
                    sleep(RETRY_DELAY).await;
                    continue;
                }
            };
            // Without this, the end of an answer can wait 40 ms for the browser's acknowledgement.
            let _ = stream.set_nodelay(true);
            let is_busy = self.places.available_permits() <= self.max / 2;
            let timeout_after = if is_busy { BUSY_TIMEOUT } else { IDLE_TIMEOUT };
            let client =
                Client { from, place, timeout_after, handler: handler.clone(), stop: self.stop.clone() };
            if let Some(acceptor) = &acceptor {
                open.spawn(client.serve_tls(acceptor.clone(), stream));
            } else {
                let files = FileQueue::default();
                open.spawn(client.serve(Connection { stream, files: files.clone() }, Some(files)));
            }
        }
        drop(listener);
        while open.join_next().await.is_some() {}
    }
}

/// An accepted connection.
struct Client {
    from: SocketAddr,
    place: Place,
    timeout_after: Duration,
    handler: Handler,
    stop: CancellationToken,
}

impl Client {
    async fn serve_tls(self, acceptor: TlsAcceptor, stream: TcpStream) {
        let limit = HANDSHAKE_TIMEOUT.min(self.timeout_after);
        let handshake = timeout(limit, https::tls::handshake(acceptor, stream));
        let result = self.stop.run_until_cancelled(handshake).await;
        match result {
            // The kernel would send files without encryption.
            Some(Ok(Ok(Some(stream)))) => self.serve(stream, None).await,
            Some(Ok(Err(error))) => tracing::trace!(from = %self.from, "TLS handshake failed: {error}"),
            _ => {}
        }
    }

    /// Serves the requests of the connection. With `files`, the kernel sends files.
    fn serve<S>(self, stream: S, files: Option<FileQueue>) -> Pin<Box<dyn Future<Output = ()> + Send>>
    where
        S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let Self { from, place, timeout_after, mut handler, stop } = self;
        let service = service_fn(move |request: Request<TimeoutBody<Incoming>>| {
            let mut request = request.map(Body::new);
            request.extensions_mut().insert(ConnectInfo(from));
            handler.call(request)
        });
        let service = RequestBodyTimeoutLayer::new(timeout_after).layer(service);
        let service = MapResponse::new(service, move |response: Response| match &files {
            Some(files) => files.take(response),
            None => response,
        });
        let connection = http1::Builder::new()
            .timer(TokioTimer::new())
            .header_read_timeout(timeout_after)
            .serve_connection(TokioIo::new(stream), TowerToHyperService::new(service))
            .with_upgrades();
        Box::pin(async move {
            let mut connection = pin!(connection);
            let ended = tokio::select! {
                biased;
                ended = connection.as_mut() => ended,
                () = stop.cancelled() => {
                    connection.as_mut().graceful_shutdown();
                    connection.await
                }
            };
            if let Err(error) = ended {
                tracing::trace!(%from, "HTTP connection failed: {error}");
            }
            drop(place);
        })
    }
}

type Place = tokio::sync::OwnedSemaphorePermit;

/// Accepts the next connection, once fewer than the maximum are open.
async fn accept(
    listener: &TcpListener,
    places: &Arc<Semaphore>,
) -> io::Result<(TcpStream, SocketAddr, Place)> {
    let place = Arc::clone(places).acquire_owned().await.map_err(io::Error::other)?;
    let (stream, from) = listener.accept().await?;
    Ok((stream, from, place))
}

#[cfg(test)]
mod tests {
    use axum::Router;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;

    #[tokio::test]
    async fn unfinished_requests_do_not_block_others() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (address, stop) = (listener.local_addr().unwrap(), CancellationToken::new());
        let say = async |body: &str| {
            let mut connection = TcpStream::connect(address).await.unwrap();
            let head = "POST / HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: 5\r\n\r\n";
            connection.write_all(format!("{head}{body}").as_bytes()).await.unwrap();
            connection
        };
        let asked = async {
            let mut silent = Vec::new();
            for _ in 0..4 {
                silent.push(say("he").await);
            }
            let mut response = String::new();
            say("hello").await.read_to_string(&mut response).await.unwrap();
            stop.cancel();
            response
        };
        let repeats = Router::new().fallback(async |body: String| body);
        let server = Server::new(4, stop.clone());
        let served = server.listen(listener, None, Handler::new(repeats));
        let (response, ()) = tokio::join!(timeout(BUSY_TIMEOUT * 4, asked), served);
        assert!(response.expect("a connection is free again").ends_with("hello"));
    }
}
