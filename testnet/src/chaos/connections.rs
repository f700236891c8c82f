//! Opens thousands of connections that send nothing, or one character per second (Slowloris). Other users must be served as
//! before.

use std::{fs, time::Duration};

use anyhow::{Context, Result, ensure};
use horahora_system::clock;
use tokio::{io::AsyncWriteExt, net::TcpStream};

use super::Figures;
use crate::cluster::Node;

const TIMES: usize = 5_000;
/// Maximum response time for a normal request, in ms.
const LATE_MS: u64 = 2_000;
/// Maximum memory of the node per connection, in bytes.
const EACH: u64 = 64 << 10;

pub(super) async fn run(times: Option<usize>, figures: &mut Figures) -> Result<()> {
    let node = Node::start(&[]).await?;
    let address = node.url("").trim_start_matches("http://").to_owned();
    let pid = node.pid().context("it runs")?;
    let memory = || -> Result<u64> {
        let pages = fs::read_to_string(format!("/proc/{pid}/statm"))?;
        Ok(pages.split(' ').nth(1).context("pages")?.parse::<u64>()? * 4096)
    };
    node.bytes("/").await?;
    let (before, times) = (memory()?, times.unwrap_or(TIMES));
    let mut open = Vec::new();
    for number in 0..times {
        let mut stream =
            TcpStream::connect(&address).await.with_context(|| format!("connection {number}"))?;
        if number % 2 == 0 {
            stream.write_all(b"GET / HTTP/1.1\r\nX-Slow: ").await?;
        }
        open.push(stream);
    }
    let mut slowest = 0;
    for round in 0..10 {
        for stream in open.iter_mut().step_by(2) {
            // The node may have closed the connection, which is correct.
            let _ = stream.write_all(b"a").await;
        }
        let begun = clock::steady();
        node.bytes("/").await.with_context(|| format!("round {round}"))?;
        slowest = slowest.max(clock::steady().ms_since(begun));
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    let grown = memory()?.saturating_sub(before);
    figures.extend([("connections", times as u64), ("slowest ms", slowest), ("MiB more", grown >> 20)]);
    ensure!(slowest <= LATE_MS, "the page came after {slowest} ms");
    ensure!(grown <= EACH * times as u64, "{} MiB more memory", grown >> 20);
    drop(open);
    let files = async || Ok(fs::read_dir(format!("/proc/{pid}/fd"))?.count() < 200);
    node.until("the node let go of them", files).await
}
