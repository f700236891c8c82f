//! Sends and receives blobs with iroh-blobs, to compare its speed with that of Horahora. It has the same arguments and output as
//! `testnet bench-side`.

use std::{
    collections::BTreeMap,
    fs,
    io::Read as _,
    net::SocketAddr,
    path::Path,
    time::Instant,
};

use anyhow::{Context as _, Result, bail};
use cid::Cid;
use iroh::{Endpoint, EndpointAddr, endpoint::presets, protocol::Router};
use iroh_blobs::{ALPN, BlobsProtocol, Hash, store::fs::FsStore};
use tokio::task::JoinSet;

/// Number of blobs that are fetched at once. The other programs in the comparison use the same number.
const UNDER_WAY: usize = 16;

#[tokio::main]
async fn main() -> Result<()> {
    let args: Vec<String> = std::env::args().skip(2).collect();
    let (side, options) = args.split_first().context("bench-side NAME")?;
    let given: BTreeMap<_, _> =
        options.chunks_exact(2).rev().map(|pair| (pair[0].as_str(), pair[1].as_str())).collect();
    let of = |name: &str| given.get(name).copied().with_context(|| format!("{name} is missing"));
    let (blobs, list) = (Path::new(of("--blobs")?), fs::read_to_string(of("--list")?)?);
    let names = list.lines().filter_map(|line| line.split(' ').next());
    let cids: Vec<Cid> = names.map(str::parse).collect::<Result<_, _>>()?;
    match side.as_str() {
        "serve-iroh" => serve(blobs, Path::new(of("--scratch")?), &cids).await,
        "fetch-iroh" => fetch(blobs, of("--address")?, &cids).await,
        other => bail!("{other} is neither serve-iroh nor fetch-iroh"),
    }
}

async fn endpoint() -> Result<Endpoint> {
    Ok(Endpoint::builder(presets::Minimal).bind_addr("127.0.0.1:0")?.bind().await?)
}

/// Waits until the parent process closes this program's standard input.
async fn told_to_end() -> Result<()> {
    tokio::task::spawn_blocking(|| std::io::stdin().read(&mut [0])).await??;
    Ok(())
}

async fn serve(blobs: &Path, scratch: &Path, cids: &[Cid]) -> Result<()> {
    let store = FsStore::load(std::path::absolute(scratch.join("iroh"))?).await?;
    for cid in cids {
        let name = cid.to_string();
        let path = blobs.join(&name[name.len() - 3..name.len() - 1]).join(name);
        store.blobs().add_path(std::path::absolute(path)?).await?;
    }
    let endpoint = endpoint().await?;
    let (id, address) = (endpoint.id(), *endpoint.bound_sockets().first().context("an address")?);
    let router = Router::builder(endpoint).accept(ALPN, BlobsProtocol::new(&store, None)).spawn();
    println!("{id}@{address}");
    told_to_end().await?;
    Ok(router.shutdown().await?)
}

async fn fetch(blobs: &Path, address: &str, cids: &[Cid]) -> Result<()> {
    let store = FsStore::load(std::path::absolute(blobs)?).await?;
    let (id, address) = address.split_once('@').context("ID@IP:PORT")?;
    let other = EndpointAddr::new(id.parse()?).with_ip_addr(address.parse::<SocketAddr>()?);
    let endpoint = endpoint().await?;
    let line = endpoint.connect(other, ALPN).await?;
    let (begun, mut flying) = (Instant::now(), JoinSet::new());
    for cid in cids {
        if flying.len() == UNDER_WAY {
            flying.join_next().await.context("one is flying")???;
        }
        let (store, line, hash) = (store.clone(), line.clone(), Hash::from_bytes(cid.hash().digest().try_into()?));
        flying.spawn(async move { anyhow::Ok(store.remote().fetch(line, hash).complete().await.map(|_| ())?) });
    }
    while let Some(flown) = flying.join_next().await {
        flown??;
    }
    println!("{{\"seconds\":{},\"viewer_ms\":0.0}}", begun.elapsed().as_secs_f64());
    told_to_end().await?;
    endpoint.close().await;
    Ok(())
}
