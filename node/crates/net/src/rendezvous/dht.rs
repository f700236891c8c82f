//! The BitTorrent mainline DHT: encrypted contacts as mutable items (BEP 44), and lists of peers (BEP 5).

use std::net::{Ipv4Addr, SocketAddrV4};

use chacha20poly1305::{KeyInit, XChaCha20Poly1305, XNonce, aead::Aead};
use futures::StreamExt;
use horahora_protocol::{
    Verified,
    rendezvous::{Contact, Slot},
};
use horahora_system::{clock, tasks::spawn_blocking};
use libp2p::Multiaddr;
use mainline::{Dht, MutableItem, SigningKey, async_dht::AsyncDht};

use super::addresses::PUBLIC;
use crate::swarm::reach;

const NONCE_BYTES: usize = 24;
/// Maximum number of lists of peers that one search reads.
const MAX_RESPONSES: usize = 64;

/// A client of the DHT. Dropping it ends its thread and closes its socket.
pub(crate) struct Client(AsyncDht);

impl Client {
    /// Joins the DHT through these hosts, or through the default ones if the list is empty. `None` if no node responds.
    pub(super) async fn open(bootstrap: Vec<String>, public_ip: Option<Ipv4Addr>) -> Option<Self> {
        // The builder resolves host names, which blocks.
        let built = spawn_blocking(move || {
            let mut builder = Dht::builder();
            if !bootstrap.is_empty() {
                builder.bootstrap(bootstrap.as_slice());
            }
            // Some nodes refuse a client whose ID is not derived from its address (BEP 42).
            if let Some(ip) = public_ip {
                builder.public_ip(ip);
            }
            builder.port(0).build()
        });
        let client = Self(built.await.ok()?.ok()?.as_async());
        client.is_connected().await.then_some(client)
    }

    pub(crate) async fn is_connected(&self) -> bool {
        self.0.bootstrapped().await
    }

    /// The addresses in the routing table.
    pub(super) async fn nodes(&self) -> Vec<String> {
        self.0.to_bootstrap().await
    }

    /// This node's IP address according to the nodes that responded to the latest query.
    pub(super) async fn public_ip(&self) -> Option<Ipv4Addr> {
        let ip = *self.0.info().await.public_address()?.ip();
        (reach(&Multiaddr::from(ip)) == PUBLIC).then_some(ip)
    }

    /// The addresses that are listed under a hash.
    pub(crate) async fn peers(&self, hash: [u8; 20]) -> Vec<SocketAddrV4> {
        self.0.get_peers(hash.into()).take(MAX_RESPONSES).concat().await
    }

    /// Lists a port of this computer under a hash. Returns whether it was stored.
    pub(crate) async fn list(&self, hash: [u8; 20], port: u16) -> bool {
        self.0.announce_peer(hash.into(), Some(port)).await.is_ok()
    }

    /// Returns whether the contact was stored.
    pub(super) async fn put(&self, slot: Slot, contact: &Verified<Contact>) -> bool {
        // The library would reuse write tokens for five minutes, but they are bound to an IP address that may have changed.
        self.get(slot).await;
        let sequence = i64::try_from(contact.at.0).unwrap_or(i64::MAX);
        let key = SigningKey::from_bytes(&slot.item_key());
        let item = MutableItem::new(key, &seal(slot, contact), sequence, None);
        let stored = self.0.put_mutable(item, None).await;
        stored.inspect_err(|error| tracing::debug!("could not publish addresses in the DHT: {error}")).is_ok()
    }

    /// The newest valid contact in a slot.
    pub(super) async fn get(&self, slot: Slot) -> Option<Verified<Contact>> {
        let key = SigningKey::from_bytes(&slot.item_key()).verifying_key().to_bytes();
        let items: Vec<MutableItem> = self.0.get_mutable(&key, None, None).collect().await;
        items.iter().filter_map(|item| unseal(slot, item.value())).max_by_key(|contact| contact.at)
    }
}

fn cipher(slot: Slot) -> XChaCha20Poly1305 {
    XChaCha20Poly1305::new(&slot.cipher_key().into())
}

fn seal(slot: Slot, contact: &Verified<Contact>) -> Vec<u8> {
    let nonce = clock::random::<NONCE_BYTES>();
    let sealed = cipher(slot).encrypt(&XNonce::from(nonce), contact.block().1.as_slice());
    [nonce.to_vec(), sealed.expect("a contact is far below the cipher's size limit")].concat()
}

fn unseal(slot: Slot, value: &[u8]) -> Option<Verified<Contact>> {
    let (nonce, sealed) = value.split_first_chunk::<NONCE_BYTES>()?;
    Contact::decode(&cipher(slot).decrypt(&XNonce::from(*nonce), sealed).ok()?)
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{NodeKey, Timestamp};

    use super::*;

    #[tokio::test]
    async fn the_id_is_derived_from_the_public_address() {
        let dht = mainline::Testnet::builder(2).build().unwrap();
        let ip = Ipv4Addr::new(203, 0, 113, 7);
        // On a busy computer, a query can time out.
        let join = async {
            loop {
                if let Some(client) = Client::open(dht.bootstrap.clone(), Some(ip)).await {
                    return client;
                }
            }
        };
        let client = tokio::time::timeout(std::time::Duration::from_secs(120), join).await.unwrap();
        assert!(client.0.info().await.id().is_valid_for_ip(ip));
    }

    #[test]
    fn only_the_slot_opens_a_record() {
        let key = NodeKey::from_secret(&[1; 32]);
        let node = key.node_id();
        let contact = key.sign(Contact { v: 1, node, invite: None, at: Timestamp(1), addresses: Vec::new() });
        let (slot, other) = (Slot::joining(&[2; 32], 0), Slot::joining(&[2; 32], 1));
        let value = seal(slot, &contact);
        assert!(!value.windows(32).any(|bytes| bytes == node.public_key()));
        assert_eq!((unseal(slot, &value), unseal(other, &value)), (Some(contact), None));
    }
}
