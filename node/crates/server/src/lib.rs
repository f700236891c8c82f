//! Accepts HTTP connections, and limits their number and idle time. Files are sent by the kernel.

use std::{convert::Infallible, io, net::SocketAddr, pin::pin, sync::Arc, time::Duration};

use axum::{body::Body, extract::ConnectInfo, http::Request, response::Response};

use hyper::{body::Incoming, server::conn::http1};
use hyper_util::{
    rt::{TokioIo, TokioTimer},
    service::TowerToHyperService,
};
use rustix::process::{Resource, getrlimit};
use tokio::{net::TcpListener, sync::Semaphore, task::JoinSet, time::sleep};
use tokio_util::sync::CancellationToken;
use tower::{
    Layer as _, Service as _, service_fn,
    util::{BoxCloneSyncService, MapResponse},
};
use tower_http::timeout::{RequestBodyTimeoutLayer, TimeoutBody};

pub mod byte_range;

mod file_response;
mod sendfile;

pub use file_response::FileResponse;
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
/// Pause after a connection could not be accepted.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// Runs the HTTP server until `stop`. Open requests are completed.
pub async fn serve(listener: TcpListener, handler: Handler, stop: CancellationToken) {
    let max = getrlimit(Resource::Nofile).current.map_or(usize::MAX, |files| files as usize / 2);
    serve_up_to(MAX_CONNECTIONS.min(max), listener, handler, stop).await;
}

/// Serves up to `max` connections at once.
async fn serve_up_to(max: usize, listener: TcpListener, handler: Handler, stop: CancellationToken) {
    let places = Arc::new(Semaphore::new(max));
    let mut open = JoinSet::new();
    while let Some(accepted) = stop.run_until_cancelled(accept(&listener, &places)).await {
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
        let timeout_after = if places.available_permits() > max / 2 { IDLE_TIMEOUT } else { BUSY_TIMEOUT };
        let files = FileQueue::default();
        let connection = TokioIo::new(Connection { stream, files: files.clone() });
        let mut handler = handler.clone();
        let service = service_fn(move |request: Request<TimeoutBody<Incoming>>| {
            let mut request = request.map(Body::new);
            request.extensions_mut().insert(ConnectInfo(from));
            handler.call(request)
        });
        let service = RequestBodyTimeoutLayer::new(timeout_after).layer(service);

        let service =
            TowerToHyperService::new(MapResponse::new(service, move |response| files.take(response)));
        let connection = http1::Builder::new()
            .timer(TokioTimer::new())
            .header_read_timeout(timeout_after)
            .serve_connection(connection, service)
            .with_upgrades();
        let stop = stop.clone();
        open.spawn(async move {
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
        });
    }
    drop(listener);
    while open.join_next().await.is_some() {}
}

type Place = tokio::sync::OwnedSemaphorePermit;

/// Accepts the next connection, once fewer than the maximum are open.
async fn accept(
    listener: &TcpListener,
    places: &Arc<Semaphore>,
) -> io::Result<(tokio::net::TcpStream, SocketAddr, Place)> {
    let place = Arc::clone(places).acquire_owned().await.map_err(io::Error::other)?;
    let (stream, from) = listener.accept().await?;
    Ok((stream, from, place))
}

#[cfg(test)]
mod tests {
    use axum::Router;
    use tokio::{
        io::{AsyncReadExt as _, AsyncWriteExt as _},
        net::TcpStream,
        time::timeout,
    };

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
        let served = serve_up_to(4, listener, Handler::new(repeats), stop.clone());
        let (response, ()) = tokio::join!(timeout(BUSY_TIMEOUT * 4, asked), served);
        assert!(response.expect("a connection is free again").ends_with("hello"));
    }
}
