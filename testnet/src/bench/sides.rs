//! The two sides of a copy. Each is a process that uses plain TCP or the node's own protocol.

use std::{
    fs,
    io::{Read as _, Write as _},
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use anyhow::{Context, Result, bail, ensure};
use clap::{Args, ValueEnum};
use futures::{StreamExt as _, stream};
use horahora_ledger::{
    catalogue::{Catalogue, Transaction},
    in_progress::CapturesInProgress,
};
use horahora_net::{
    BlobProvider, Limits, Net, NetEvents, NetOptions,
    fetch::{Fetch, Source},
};
use horahora_protocol::{
    Cid, Codec, NodeKey, VideoId,
    manifest::{Blob, File, Manifest},
};
use horahora_storage::{blobs::Blobs, db::Store, tables::VideoRow};
use horahora_system::{
    clock,
    disk::{Disk, StorageQuota},
    settings::{LiveSettings, SettingValues},
    tasks::{Tasks, spawn_blocking},
};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
    sync::Semaphore,
};

use super::exchange::Taken;

/// Number of blobs that are requested at once, in all ways.
const UNDER_WAY: usize = 16;
/// A viewer waits for one of this number of blobs.
const WATCHED: usize = 16;

/// Role of a process in the benchmark.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum Side {
    /// Sends blobs over plain TCP.
    ServeRaw,
    /// Receives blobs over plain TCP.
    FetchRaw,
    /// Sends blobs like a node.
    ServeNode,
    /// Receives blobs like a node.
    FetchNode,
}

impl Side {
    /// Name of the side on the command line.
    #[must_use]
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::ServeRaw => "serve-raw",
            Self::FetchRaw => "fetch-raw",
            Self::ServeNode => "serve-node",
            Self::FetchNode => "fetch-node",
        }
    }
}

/// Options of a side.
#[derive(Debug, Clone, Args)]
pub struct SideArguments {
    /// Role of the process
    side: Side,
    /// Address to listen on. A receiver first needs the addresses of the senders
    #[arg(long)]
    address: Vec<String>,
    /// Folder with the blobs
    #[arg(long)]
    blobs: PathBuf,
    /// List of the blobs: one CID and size per line
    #[arg(long)]
    list: PathBuf,
    /// Folder for all other files
    #[arg(long)]
    scratch: PathBuf,
    /// Maximum upload in bytes per second
    #[arg(long)]
    rate: Option<u64>,
}

/// Runs one side until it has finished.
///
/// # Errors
/// When the copy fails.
pub async fn side(arguments: SideArguments) -> Result<()> {
    let SideArguments { side, address, blobs, list, scratch, rate } = arguments;
    let list: Vec<(Cid, u64)> = fs::read_to_string(list)?
        .lines()
        .map(|line| {
            let (cid, bytes) = line.split_once(' ').context("a CID and a size")?;
            Ok((cid.parse()?, bytes.parse()?))
        })
        .collect::<Result<_>>()?;
    fs::create_dir_all(&scratch)?;
    let (listen, others) = address.split_last().context("an address")?;
    let taken = match side {
        Side::ServeRaw => serve_raw(listen, &blobs, &list).await?,
        Side::FetchRaw => Some(fetch_raw(others.first().context("the other side")?, &blobs, &list).await?),
        Side::ServeNode => serve_node(listen, &blobs, &scratch, rate).await?,
        Side::FetchNode => Some(fetch_node(others, listen, &blobs, &list, &scratch).await?),
    };
    if let Some(mut taken) = taken {
        let begun = clock::steady();
        // `Blobs::open` syncs the folders that it creates, and `sync` everything else.
        let copy = Blobs::open(&blobs)?;
        copy.sync().await?;
        taken.synced_s = taken.seconds + clock::steady().ms_since(begun) as f64 / 1000.0;
        say(&serde_json::to_string(&taken)?)?;
    }
    // The parent reads this process's resources before it closes the input.
    told_to_end().await;
    Ok(())
}

fn say(line: &str) -> Result<()> {
    let mut out = std::io::stdout();
    writeln!(out, "{line}")?;
    Ok(out.flush()?)
}

/// Waits until the parent closes the input of this process.
async fn told_to_end() {
    let _ = spawn_blocking(|| std::io::stdin().read(&mut [0])).await;
}

/// Path of a blob, as in a node's data folder.
fn path_of(dir: &Path, cid: &Cid) -> PathBuf {
    let name = cid.to_string();
    dir.join(&name[name.len() - 3..name.len() - 1]).join(name)
}

async fn serve_raw(listen: &str, dir: &Path, list: &[(Cid, u64)]) -> Result<Option<Taken>> {
    let listener = TcpListener::bind(listen).await?;
    say(&listener.local_addr()?.to_string())?;
    let (mut stream, _) = listener.accept().await?;
    while let Ok(index) = stream.read_u32().await {
        let path = path_of(dir, &list[index as usize].0);
        let bytes = spawn_blocking(move || fs::read(path)).await??;
        stream.write_all(&bytes).await?;
    }
    Ok(None)
}

async fn fetch_raw(address: &str, dir: &Path, list: &[(Cid, u64)]) -> Result<Taken> {
    fs::create_dir_all(dir.join("tmp"))?;
    let begun = clock::now();
    let (mut reader, mut writer) = TcpStream::connect(address).await?.into_split();
    let permits = Arc::new(Semaphore::new(UNDER_WAY));
    let asking = async {
        for index in 0..list.len() {
            permits.acquire().await?.forget();
            writer.write_u32(u32::try_from(index)?).await?;
        }
        anyhow::Ok(())
    };
    let taking = async {
        let mut writing = tokio::task::JoinSet::new();
        for (index, (cid, bytes)) in list.iter().enumerate() {
            let mut blob = vec![0; usize::try_from(*bytes)?];
            reader.read_exact(&mut blob).await?;
            let (temporary, path, cid) = (dir.join("tmp").join(index.to_string()), path_of(dir, cid), *cid);
            writing.spawn_blocking(move || {
                ensure!(cid.matches(&blob), "the bytes are what the address says");
                fs::create_dir_all(path.parent().context("a folder")?)?;
                fs::write(&temporary, &blob)?;
                Ok(fs::rename(&temporary, &path)?)
            });
            permits.add_permits(1);
        }
        while let Some(written) = writing.join_next().await {
            written??;
        }
        anyhow::Ok(())
    };
    tokio::try_join!(asking, taking)?;
    Ok(Taken { seconds: clock::now().ms_since(begun) as f64 / 1000.0, ..Taken::default() })
}

/// ID of the capture that contains all blobs.
fn capture() -> Cid {
    Cid::of(Codec::DagCbor, b"what is measured")
}

/// A draft of the capture: one file with all blobs in the folder, except for blocks of a running node.
pub(super) fn everything(blobs: &Blobs) -> Manifest {
    let blob = |cid: Cid| Blob { bytes: blobs.size(&cid).unwrap_or(0), cid };
    let chunks: Vec<_> = blobs.list().filter(|cid| cid.codec() == Codec::Raw).map(blob).collect();
    let file = File {
        name: "everything".to_owned(),
        media_type: "application/octet-stream".to_owned(),
        bytes: chunks.iter().map(|chunk| chunk.bytes).sum(),
        chunks,
    };
    Manifest { original: vec![file], ..Manifest::new(capture(), VideoId::generic("bench")) }
}

/// A node gives strangers nothing of a video that it does not list.
fn list_video(store: &Store, video: VideoId) -> Result<()> {
    let mut transaction = Transaction::begin(store);
    transaction.put_video(&VideoRow::queued(video, String::new(), String::new(), clock::now()));
    Ok(transaction.commit()?)
}

struct Rooms {
    net: Net,
    fetch: Fetch,
    tasks: Tasks,
    _ears: NetEvents,
}

async fn rooms(
    listen: &str,
    peers: &[String],
    rate: Option<u64>,
    dir: &Path,
    scratch: &Path,
) -> Result<Rooms> {
    // Each side has its own folder, so their keys are different.
    let secret = *blake3::hash(scratch.as_os_str().as_encoded_bytes()).as_bytes();
    let key = NodeKey::from_secret(&secret);
    let store = Store::open(&scratch.join("db"))?;
    let blobs = Blobs::open(dir)?;
    let catalogue = Catalogue::open(store.clone(), blobs.clone(), &key).await?;
    let growing = CapturesInProgress::new(Arc::new(NodeKey::from_secret(&secret)));
    let draft = everything(&blobs);
    growing.begin(&draft, &[]);
    list_video(&store, draft.video)?;
    let shelf = BlobProvider::new(blobs.clone(), catalogue.clone(), growing);
    let options = NetOptions {
        listen: vec![listen.parse()?],
        peers: peers.iter().map(|peer| peer.parse()).collect::<Result<_, _>>()?,
        mdns: false,
        relay: true,
        reach: horahora_net::ReachOptions::default(),
        limits: Limits::new(LiveSettings::new(SettingValues { up: rate, ..SettingValues::default() }), None),
    };
    let tasks = Tasks::default();
    let (net, ears) = Net::open(&key, options, &store, shelf, &tasks)?;
    net.listening().await;
    let disk = Disk::new(scratch.to_owned(), LiveSettings::default());
    let quota = StorageQuota::new(disk, String::new(), clock::DAY_MS);
    let fetch = Fetch::new(blobs, net.clone(), catalogue, quota, tasks.clone());
    Ok(Rooms { net, fetch, tasks, _ears: ears })
}

async fn serve_node(listen: &str, dir: &Path, scratch: &Path, rate: Option<u64>) -> Result<Option<Taken>> {
    let rooms = rooms(listen, &[], rate, dir, scratch).await?;
    say(rooms.net.addresses().first().context("an address")?)?;
    told_to_end().await;
    rooms.tasks.stop().await;
    Ok(None)
}

async fn fetch_node(
    others: &[String],
    listen: &str,
    dir: &Path,
    list: &[(Cid, u64)],
    scratch: &Path,
) -> Result<Taken> {
    let rooms = rooms(listen, others, None, dir, scratch).await?;
    let mut peers = rooms.net.peers_changed();
    let speaks = peers.wait_for(|peers| peers.len() == others.len());
    if tokio::time::timeout(Duration::from_secs(20), speaks).await.is_err() {
        bail!("the other side was not reached");
    }
    // All senders are equally likely to have a blob.
    let source = Source { manifest: None, capture: Some(capture()), maker: None };
    let (watched, bulk): (Vec<_>, Vec<_>) =
        list.iter().enumerate().partition(|(place, _)| place % WATCHED == WATCHED / 2);
    let begun = clock::now();
    let copying = async {
        let mut fetching = stream::iter(bulk)
            .map(|(_, (cid, bytes))| rooms.fetch.blob(*cid, Some(*bytes), source, false))
            .buffer_unordered(UNDER_WAY);
        while let Some(fetched) = fetching.next().await {
            fetched?;
        }
        anyhow::Ok(())
    };
    let watching = async {
        let mut waits = Vec::new();
        for (_, (cid, bytes)) in watched {
            let started = clock::steady();
            rooms.fetch.blob(*cid, Some(*bytes), source, true).await?;
            waits.push(clock::steady().ms_since(started) as f64);
        }
        anyhow::Ok(crate::report::median(waits))
    };
    let ((), viewer_ms) = tokio::try_join!(copying, watching)?;
    let seconds = clock::now().ms_since(begun) as f64 / 1000.0;
    rooms.tasks.stop().await;
    Ok(Taken { seconds, viewer_ms, ..Taken::default() })
}
