//! Joins the mainline DHT, also while its few bootstrap hosts are offline or blocked.

use std::net::Ipv4Addr;

use horahora_storage::db::{Batch, Store, Table};
use serde::{Deserialize, Serialize};

use super::dht::Client;

const SAVED: Table<SavedNodes> = Table::named("meta");
const SAVED_KEY: &[u8] = b"dht_nodes";
/// The library contacts all bootstrap nodes in each query that starts with fewer nodes, and a query starts with 20.
const MAX_NODES: usize = 16;

#[derive(Serialize, Deserialize)]
struct SavedNodes {
    /// The hosts that led to the nodes. Other hosts may belong to another DHT.
    hosts: Vec<String>,
    nodes: Vec<String>,
}

/// Joins through `hosts`, or else through the nodes of the last success.
pub(crate) async fn join(store: &Store, hosts: &[String], public_ip: Option<Ipv4Addr>) -> Option<Client> {
    let client = match Client::open(hosts.to_vec(), public_ip).await {
        Some(client) => client,
        None => Client::open(saved_nodes(store, hosts)?, public_ip).await?,
    };
    let nodes: Vec<String> = client.nodes().await.into_iter().take(MAX_NODES).collect();
    // An empty list would select the default hosts.
    if !nodes.is_empty() {
        let mut batch = Batch::default();
        batch.put(&SAVED, SAVED_KEY, &SavedNodes { hosts: hosts.to_vec(), nodes });
        store.defer(batch);
    }
    Some(client)
}

fn saved_nodes(store: &Store, hosts: &[String]) -> Option<Vec<String>> {
    let saved = store.get_deferred(&SAVED, SAVED_KEY).ok()??;
    (saved.hosts == hosts).then_some(saved.nodes)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test]
    async fn saved_nodes_replace_a_host_that_is_offline() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let mut dht = mainline::Testnet::builder(2).build().unwrap();
        let (hosts, other) = dht.bootstrap.split_at(1);
        // On a busy computer, a query can time out.
        let steps = async {
            while !saved_nodes(&store, hosts).is_some_and(|nodes| nodes.contains(&other[0])) {
                join(&store, hosts, None).await;
            }
            assert_eq!(saved_nodes(&store, other), None);
            drop(dht.nodes.remove(0));
            while Client::open(hosts.to_vec(), None).await.is_some() {}
            while join(&store, hosts, None).await.is_none() {}
        };
        tokio::time::timeout(Duration::from_secs(120), steps).await.unwrap();
    }
}
