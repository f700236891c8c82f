//! A local S3 service for tests (s3s-fs), which needs the feature `bucket`. Its folder is deleted with it.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::OnceLock,
    thread,
};

use anyhow::{Context, Result};
use tempfile::TempDir;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpListener,
    runtime,
    task::JoinSet,
};

use crate::ports::free_port;

const KEY: &str = "testkey";
const SECRET: &str = "testsecret";

/// A running service. Dropping it ends the listener and every open connection.
#[derive(Debug)]
pub struct S3 {
    dir: TempDir,
    port: u16,
    listener: JoinSet<()>,
}

impl S3 {
    /// Starts the service on a free port.
    ///
    /// # Errors
    /// When it cannot listen.
    pub async fn start() -> Result<Self> {
        // While the service is stopped, the kernel could give one of its own ports to another test.
        let port = free_port()?;
        let mut service = Self { dir: TempDir::with_prefix("horahora-s3-")?, port, listener: JoinSet::new() };
        service.again().await?;
        Ok(service)
    }

    /// Stops the service and ends all requests.
    pub async fn stop(&mut self) {
        self.listener.shutdown().await;
    }

    /// Starts the service again at the same address.
    ///
    /// # Errors
    /// When it cannot listen.
    pub async fn again(&mut self) -> Result<()> {
        let listener = TcpListener::bind(("127.0.0.1", self.port)).await?;
        self.listener.spawn(serve(listener, self.dir.path())?);
        Ok(())
    }

    /// Starts another server at the same address that answers every request with 404, like a proxy whose service is offline.
    ///
    /// # Errors
    /// When it cannot listen.
    pub async fn astray(&mut self) -> Result<()> {
        self.stop().await;
        let listener = TcpListener::bind(("127.0.0.1", self.port)).await?;
        self.listener.spawn(async move {
            while let Ok((mut caller, _)) = listener.accept().await {
                let mut request = [0; 4096];
                let response = b"HTTP/1.1 404 Not Found\r\ncontent-length: 0\r\nconnection: close\r\n\r\n";
                if caller.read(&mut request).await.is_ok() {
                    // An error means that the client has disconnected. It will try again.
                    let _ = caller.write_all(response).await;
                }
            }
        });
        Ok(())
    }

    /// Creates a bucket. Returns its URL with the access keys.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn bucket(&self, name: &str) -> Result<String> {
        fs::create_dir_all(self.dir.path().join(name))?;
        let port = self.port;
        Ok(format!(
            "s3://{name}?endpoint=http://127.0.0.1:{port}&access_key_id={KEY}&secret_access_key={SECRET}"
        ))
    }

    /// Paths of the objects in a bucket.
    #[must_use]
    pub fn objects(&self, name: &str) -> Vec<PathBuf> {
        let mut folders = vec![self.dir.path().join(name)];
        let mut found = Vec::new();
        while let Some(folder) = folders.pop() {
            for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
                let path = entry.path();
                if path.is_dir() { folders.push(path) } else { found.push(path) }
            }
        }
        found
    }
}

#[cfg(feature = "bucket")]
fn serve(listener: TcpListener, dir: &Path) -> Result<impl Future<Output = ()> + use<>> {
    use std::sync::Arc;

    use hyper::server::conn::http1;
    use hyper_util::rt::TokioIo;
    use s3s::{
        auth::SimpleAuth,
        config::{S3Config, StaticConfigProvider},
        service::S3ServiceBuilder,
    };

    let files = s3s_fs::FileSystem::new(dir).map_err(|error| anyhow::anyhow!("{error:?}"))?;
    let mut builder = S3ServiceBuilder::new(files);
    builder.set_auth(SimpleAuth::from_single(KEY, SECRET));
    // Tests let days pass on their nodes, and the clock of this service cannot follow them all.
    if is_for_all() {
        let mut config = S3Config::default();
        config.presigned_url_max_skew_time_secs = u32::MAX;
        builder.set_config(Arc::new(StaticConfigProvider::new(Arc::new(config))));
    }
    let service = builder.build();
    Ok(async move {
        let mut open = JoinSet::new();
        while let Ok((stream, _)) = listener.accept().await {
            // Otherwise the end of a response is delayed by 40 ms, until the client confirms the beginning.
            let _ = stream.set_nodelay(true);
            let responses = http1::Builder::new().serve_connection(TokioIo::new(stream), service.clone());
            open.spawn(async move {
                if let Err(error) = responses.await {
                    tracing::debug!(%error, "a connection of the bucket ended early");
                }
            });
            while open.try_join_next().is_some() {}
        }
    })
}

#[cfg(not(feature = "bucket"))]
fn serve(_: TcpListener, _: &Path) -> Result<std::future::Ready<()>> {
    anyhow::bail!("this build has no S3 service; build with `--features bucket`")
}

/// Whether all nodes of the tests store their blobs in a bucket.
#[must_use]
pub fn is_for_all() -> bool {
    std::env::var_os("HORAHORA_TEST_BUCKET").is_some()
}

/// Options for the node with this data folder, if all nodes use a bucket.
///
/// # Errors
/// When the service does not start.
pub fn for_all(data: &Path) -> Result<Vec<[String; 2]>> {
    static ALL: OnceLock<Option<S3>> = OnceLock::new();
    if !is_for_all() {
        return Ok(Vec::new());
    }
    let service = ALL.get_or_init(|| {
        let (tell, told) = std::sync::mpsc::channel();
        // The service runs in its own thread, because it serves all tests, and each test has its own runtime.
        thread::spawn(move || {
            let runtime = runtime::Builder::new_multi_thread().enable_all().build().expect("a runtime");
            runtime.block_on(async {
                let service = S3::start().await.expect("the service starts");
                tell.send(service).expect("somebody waits");
                std::future::pending::<()>().await;
            });
        });
        told.recv().ok()
    });
    // Each node has its own bucket, because the service reads a whole bucket to list a part of it.
    let name = blake3::hash(data.as_os_str().as_encoded_bytes()).to_hex();
    let bucket = service.as_ref().context("the S3 service did not start")?.bucket(&name[..32])?;
    let options = [("--bucket", bucket), ("--cache-gb", "0".to_owned()), ("--mirror-gb", "1000".to_owned())];
    Ok(options.map(|(name, value)| [name.to_owned(), value]).into())
}
