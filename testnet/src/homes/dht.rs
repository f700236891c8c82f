//! A small mainline DHT for the isolated internet.

use std::{
    net::{Ipv4Addr, SocketAddrV4},
    path::Path,
    time::Duration,
};

use anyhow::{Context as _, Result};
use mainline::Dht;

const NODES: u8 = 8;
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// Runs the DHT's nodes until the process is killed. Creates the file `ready` when they are connected.
///
/// # Errors
/// Outside the namespace of an [`Internet`](super::Internet), where the addresses cannot be bound.
pub async fn serve(ready: &Path) -> Result<()> {
    let mut nodes = Vec::new();
    for address in addresses() {
        // A node without bootstrap nodes would list every client, also those behind NAT. Each lookup would wait for them.
        let others: Vec<_> = addresses().filter(|other| *other != address).collect();
        let mut builder = Dht::builder();
        builder.server_mode().bootstrap(&others).port(address.port());
        nodes.push(builder.bind_address(*address.ip()).public_ip(*address.ip()).build()?.as_async());
    }
    let last = nodes.last().context("the DHT has nodes")?;
    while !last.bootstrapped().await {
        tokio::time::sleep(RETRY_PAUSE).await;
    }
    std::fs::write(ready, "")?;
    std::future::pending().await
}

/// Each node has its own IP address, because routing tables limit the nodes per address.
pub(super) fn addresses() -> impl Iterator<Item = SocketAddrV4> {
    (1..=NODES).map(|number| SocketAddrV4::new(Ipv4Addr::new(9, 0, 77, number), 6881))
}

/// The value of `--rendezvous-bootstrap`. The last nodes have found all others at their start.
pub(super) fn bootstrap() -> String {
    let last: Vec<_> = addresses().skip(usize::from(NODES) - 2).map(|address| address.to_string()).collect();
    last.join(",")
}
