//! Active attacks: invalid questions, floods, blob requests without reading the answer, and forged gossip.

use anyhow::{Result, bail};
use futures::{AsyncReadExt, AsyncWriteExt, future::join_all};
use horahora_protocol::{
    Cid, Codec, NodeId,
    feed::{FeedId, Head},
    group::GroupId,
    growing::CaptureProgress,
    limits,
    maps::{MAPS, MapsRequest},
    message,
    message::{Gossip, Message, Request},
};
use libp2p::Stream;
use serde_bytes::ByteBuf;

use super::{
    Hostile,
    forge::{broken, signed_by},
    wire, within,
};

/// Number of addresses per provider. This is as many as fit into a message of the hash table.
const ADDRESSES: usize = 60;

/// A question that nodes must reject.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BadQuestion {
    /// Larger than the limit for questions, with all of its data.
    Oversize,
    /// Not DAG-CBOR.
    Malformed,
    /// DAG-CBOR that is not in canonical form.
    NotCanonical,
    /// More manifests than a question may contain.
    LongList,
}

impl BadQuestion {
    /// All types.
    pub const ALL: [Self; 4] = [Self::Oversize, Self::Malformed, Self::NotCanonical, Self::LongList];

    fn bytes(self) -> Vec<u8> {
        match self {
            Self::Oversize => wire::oversize(limits::REQUEST_BYTES),
            Self::Malformed => wire::frame(&[0xFF; 64]),
            Self::NotCanonical => {
                // An empty list of manifests, with its length in two bytes instead of one.
                wire::frame(&[b"\xA1\x67holding\xA1\x69manifests".as_slice(), &[0x98, 0x00]].concat())
            }
            Self::LongList => wire::frame(&holding(limits::HOLDINGS + 1).encode()),
        }
    }
}

fn holding(count: usize) -> Request {
    Request::Holding { manifests: vec![Cid::of(Codec::DagCbor, b"nothing"); count] }
}

impl Hostile {
    /// Sends bytes in place of a question. Returns the response until the end of the stream.
    ///
    /// # Errors
    /// When no stream can be opened, or no response arrives in time.
    pub async fn say(&self, node: &NodeId, bytes: &[u8]) -> Result<Vec<u8>> {
        let mut stream = self.open(node, message::SYNC).await?;
        let talking = async {
            stream.write_all(bytes).await?;
            stream.flush().await?;
            let mut response = Vec::new();
            stream.read_to_end(&mut response).await?;
            Ok(response)
        };
        within("the question is answered", talking).await?
    }

    /// Whether a node sends anything in response to a request for the maps of a video.
    ///
    /// # Errors
    /// When no stream can be opened, or the node neither responds nor ends the stream.
    pub async fn gets_maps(&self, node: &NodeId, manifest: Cid) -> Result<bool> {
        let mut stream = self.open(node, MAPS).await?;
        stream.write_all(&wire::frame(&MapsRequest { manifest }.encode())).await?;
        stream.flush().await?;
        let mut response = Vec::new();
        // A refusal resets the stream.
        let _ = within("the request for maps ends", stream.read_to_end(&mut response)).await?;
        Ok(!response.is_empty())
    }

    /// Sends an invalid question. The node may answer or disconnect.
    ///
    /// # Errors
    /// When no stream can be opened.
    pub async fn ask_badly(&self, node: &NodeId, question: BadQuestion) -> Result<()> {
        let _ = self.say(node, &question.bytes()).await;
        Ok(())
    }

    /// Sends this number of expensive questions at once. Returns the number of answers.
    pub async fn flood_questions(&self, node: &NodeId, count: usize) -> usize {
        let question = wire::frame(&holding(limits::HOLDINGS).encode());
        let responses = join_all((0..count).map(|_| self.say(node, &question))).await;
        responses.iter().filter(|response| response.as_ref().is_ok_and(|bytes| !bytes.is_empty())).count()
    }

    /// Sends this number of questions at once that take almost no work.
    pub async fn flood_cheaply(&self, node: &NodeId, count: usize) {
        let question = wire::frame(&holding(1).encode());
        join_all((0..count).map(|_| self.say(node, &question))).await;
    }

    /// Opens streams for blobs, and requests an unknown blob on each. Accepted streams stay open until the returned value is
    /// dropped. A busy node closes some of them immediately.
    pub async fn open_streams(&self, node: &NodeId, count: u32) -> Held {
        let mut streams = Vec::new();
        for number in 0..count {
            if let Ok(stream) = self.want(node, &[(number + 1, nobodys(number))], nobodys(number)).await {
                streams.push(stream);
            }
        }
        Held(streams)
    }

    /// Requests blobs on one stream and never reads the data.
    ///
    /// # Errors
    /// When no stream can be opened.
    pub async fn want_unread(&self, node: &NodeId, wants: &[Cid], of: Cid) -> Result<Held> {
        let wants: Vec<_> = (1..).zip(wants.iter().copied()).collect();
        Ok(Held(vec![self.want(node, &wants, of).await?]))
    }

    /// Requests unknown blobs one after the other, and reads the answers. Returns the number of answers.
    ///
    /// # Errors
    /// When the node disconnects.
    pub async fn want_in_vain(&self, node: &NodeId, count: u32) -> Result<u32> {
        let mut stream = self.want(node, &[], nobodys(0)).await?;
        for number in 0..count {
            let want =
                message::Want::Blob { id: number + 1, cid: nobodys(number), of: nobodys(0), urgent: true };
            stream.write_all(&wire::frame(&horahora_protocol::transfer::Frame::Want(want).encode())).await?;
            stream.flush().await?;
            let response = message::Answer::decode(&wire::read_frame(&mut stream).await?)?;
            if response.bytes.is_some() {
                bail!("the node has what nobody has");
            }
        }
        Ok(count)
    }

    /// Sends a record that names another node as its author but is signed by this peer.
    ///
    /// # Errors
    /// When no node receives it.
    pub async fn gossip_forged(&self, group: &GroupId, record: CaptureProgress) -> Result<()> {
        let block = signed_by(&self.keypair, record);
        self.gossip(group, &gossip_of(Vec::new(), vec![block]).encode()).await
    }

    /// Sends a record with an invalid signature.
    ///
    /// # Errors
    /// When no node receives it.
    pub async fn gossip_broken(&self, group: &GroupId, record: CaptureProgress) -> Result<()> {
        let block = broken(signed_by(&self.keypair, record));
        self.gossip(group, &gossip_of(Vec::new(), vec![block]).encode()).await
    }

    /// Sends more feed heads than a message may contain.
    ///
    /// # Errors
    /// When no node receives them.
    pub async fn gossip_long(&self, feed: FeedId) -> Result<()> {
        let heads = (0..=limits::GOSSIP_FEEDS as u64).map(|seq| (feed, unknown_head(seq)));
        self.gossip(&feed.group, &gossip_of(heads.collect(), Vec::new()).encode()).await
    }

    /// Reports new entries of a feed this number of times, each time with different content. Returns the number of sent
    /// messages.
    ///
    /// # Errors
    /// When no node receives them.
    pub async fn flood_gossip(&self, feed: FeedId, count: u64) -> Result<u64> {
        // Nodes drop repeated messages before they count them.
        let first = u64::from(u32::from_le_bytes(horahora_system::clock::random()));
        self.gossip(&feed.group, &gossip_of(vec![(feed, unknown_head(first))], Vec::new()).encode()).await?;
        let mut said = 0;
        for seq in first + 1..first + count {
            let message = gossip_of(vec![(feed, unknown_head(seq))], Vec::new());
            said += u64::from(self.try_gossip(&feed.group, message.encode()).await.is_ok());
        }
        Ok(said)
    }

    /// Reports heads of many incarnations that do not exist.
    ///
    /// # Errors
    /// When no node receives them.
    pub async fn gossip_lives(&self, feed: FeedId, salt: u64) -> Result<()> {
        let life = |number| FeedId { incarnation: salt * 1000 + number + 2, ..feed };
        let heads = (0..limits::GOSSIP_FEEDS as u64).map(|number| (life(number), unknown_head(number)));
        self.try_gossip(&feed.group, gossip_of(heads.collect(), Vec::new()).encode()).await
    }

    /// Registers itself in the hash table this number of times, each time with as many addresses as fit. Returns the number
    /// of sent bytes.
    ///
    /// When the node disconnects.
    pub async fn flood_providers(&self, node: &NodeId, count: u32) -> Result<u64> {
        let mut stream = self.open(node, message::KADEMLIA).await?;
        let id = self.keypair.public().to_peer_id().to_bytes();
        let mut sent = 0;
        for number in 0..count {
            let mut provider = wire::field(1, &id);
            for address in 0..ADDRESSES {
                provider.extend(wire::field(2, &long_address(number, address)?));
            }
            // Type 2 is ADD_PROVIDER. The key and the provider follow.
            let mut body = vec![1 << 3, 2];
            body.extend(wire::field(2, nobodys(number).hash()));
            body.extend(wire::field(9, &provider));
            let message = [wire::varint(body.len()), body].concat();
            stream.write_all(&message).await?;
            sent += message.len() as u64;
        }
        stream.flush().await?;
        Ok(sent)
    }
}

/// Streams that stay open without being read, until this value is dropped.
pub struct Held(Vec<Stream>);

impl std::fmt::Debug for Held {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Held({})", self.0.len())
    }
}

fn gossip_of(heads: Vec<(FeedId, Head)>, growing: Vec<Vec<u8>>) -> Gossip {
    Gossip { v: 1, heads, growing: growing.into_iter().map(ByteBuf::from).collect(), claims: Vec::new() }
}

fn unknown_head(seq: u64) -> Head {
    Head { seq: 1_000_000 + seq, entry: Cid::of(Codec::DagCbor, &seq.to_be_bytes()) }
}

fn nobodys(number: u32) -> Cid {
    Cid::of(Codec::Raw, format!("nobody has {number}").as_bytes())
}

/// A valid address with about 250 bytes.
fn long_address(number: u32, address: usize) -> Result<Vec<u8>> {
    let name = format!("{}.{number}.{address}.example", ["a"; 200].concat());
    let address: libp2p::Multiaddr = format!("/dns4/{name}/tcp/4150").parse()?;
    Ok(address.to_vec())
}
