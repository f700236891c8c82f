//! The command `testnet bench`: its arguments, and the output of the results.

use std::{fmt::Display, io::Write as _, path::PathBuf};

use anyhow::Result;
use clap::{Args, Parser, Subcommand};
use serde::Serialize;
use serde_json::Value;

use super::{
    all, claims, cost, exchange, growth, history, lines, lists, lookup, media, page, peers,
    prepared::Prepared, rest, search, serve, sync,
};

/// Options of the command.
#[derive(Debug, Args)]
pub struct Arguments {
    /// Print the results of a single benchmark as JSON
    #[arg(long, global = true)]
    json: bool,
    /// Keep the large archives of a single benchmark in this folder, for later runs. Empty it when stored data changes
    #[arg(long, global = true, value_name = "DIR")]
    archives: Option<PathBuf>,
    #[command(subcommand)]
    what: What,
}

#[derive(Debug, Subcommand)]
enum What {
    /// Measure the tables of docs/development/BENCHMARKS.md, and write them. Run it in the top folder of the repository
    All(all::AllOptions),
    #[command(flatten)]
    One(Bench),
}

#[derive(Debug, Parser)]
#[command(no_binary_name = true)]
pub(super) enum Bench {
    /// Simulated nodes that share jobs, compared with a central queue
    Claims(claims::ClaimsOptions),
    /// Transfer of blobs between nodes, compared with a plain TCP copy
    Exchange(exchange::ExchangeOptions),
    /// Every route and command in each role, with a small and a large archive. Lists those whose time grows most
    Growth(growth::GrowthOptions),
    /// Memory of a node that imports large watch histories
    History(history::HistoryOptions),
    /// Memory for a Jellyfin app's list of all videos, compared with the size of the list
    Lists(lists::ListsOptions),
    /// Search for videos in a network with offline nodes, compared with a request to a connected node
    Lookup(lookup::LookupOptions),
    /// Packaging and encoding of a video, compared with the plain commands
    Media(media::MediaOptions),
    /// Pages of a large archive, compared with an empty handler
    Page(page::PageOptions),
    /// Copying folders of videos to a second node, compared with IPFS and Syncthing
    Peers(peers::PeersOptions),
    /// An idle node: start time, memory and processor time. Also the scrub, compared with hashing alone
    Rest(rest::RestOptions),
    /// Search in the subtitles of a large archive, compared with an empty handler
    Search(search::SearchOptions),
    /// Blobs over HTTP, compared with nginx
    Serve(serve::ServeOptions),
    /// Disk space, files, processor time and traffic of videos at real bit rates
    Cost(cost::CostOptions),
    /// Copying and watching over home connections, compared with plain TCP and Syncthing; needs root
    Lines(lines::LinesOptions),
    /// A node that joins a large group, compared with hashing its entries and writing them to disk
    Sync(sync::SyncOptions),
}

/// Results of one run of a benchmark.
pub(super) struct Figures {
    text: String,
    pub(super) json: Value,
}

/// Runs the command.
pub async fn run(Arguments { json, archives, what }: Arguments) -> Result<()> {
    match what {
        What::All(options) => Box::pin(all::run(&options)).await,
        What::One(bench) => {
            let prepared = archives.map_or_else(Prepared::new, Prepared::kept_in)?;
            let figures = Box::pin(bench.measure(&prepared)).await?;
            let text = if json { format!("{:#}\n", figures.json) } else { figures.text };
            Ok(std::io::stdout().write_all(text.as_bytes())?)
        }
    }
}

impl Bench {
    pub(super) async fn measure(&self, prepared: &Prepared) -> Result<Figures> {
        match self {
            Self::Claims(options) => figures(&claims::claims(options)),
            Self::Exchange(options) => figures(&exchange::exchange(options).await?),
            Self::Growth(options) => figures(&Box::pin(growth::growth(options, prepared)).await?),
            Self::History(options) => figures(&history::history(options).await?),
            Self::Lists(options) => figures(&lists::lists(options, prepared).await?),
            Self::Lookup(options) => figures(&lookup::lookup(options).await?),
            Self::Media(options) => figures(&media::media(options).await?),
            Self::Page(options) => figures(&page::page(options, prepared).await?),
            Self::Peers(options) => figures(&Box::pin(peers::peers(options)).await?),
            Self::Rest(options) => figures(&rest::rest(options, prepared).await?),
            Self::Search(options) => figures(&search::search(options, prepared).await?),
            Self::Serve(options) => figures(&serve::serve(options).await?),
            Self::Cost(options) => figures(&cost::cost(options).await?),
            Self::Lines(options) => figures(&lines::lines(options).await?),
            Self::Sync(options) => figures(&sync::sync(options).await?),
        }
    }
}

fn figures(results: &(impl Display + Serialize)) -> Result<Figures> {
    Ok(Figures { text: results.to_string(), json: serde_json::to_value(results)? })
}
