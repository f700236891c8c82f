//! Answers of the malicious peer to questions and blob requests.

use std::sync::Arc;

use futures::{AsyncWriteExt, StreamExt};
use horahora_protocol::{
    Cid, Codec, NodeKey, limits,
    manifest::Rendition,
    message::{self, Answer, EntryBlocks, Gossip, GroupHeads, Heads, Held, Message, Request, Response, Want},
    transfer::Frame,
};
use libp2p::{Stream, identity::Keypair};
use libp2p_stream::IncomingStreams;
use parking_lot::Mutex;
use serde_bytes::ByteBuf;
use tokio::task::JoinSet;

use super::{
    Liar,
    forge::{broken, next_entry, padded_growing, signed, signed_by},
    key_of,
    story::{Chronicle, Story, entry_of, genesis, presence},
    wire::{self, Reply},
};

/// Answers to blob requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Wants {
    /// The correct blob.
    #[default]
    Truth,
    /// Other bytes of the correct size.
    OtherBytes,
    /// The blob with an additional byte.
    TooLong,
    /// The blob without its last byte.
    TooShort,
    /// A blob that is larger than the limit.
    TooLarge,
    /// No answer.
    Never,
    /// The correct first half, and then nothing.
    Half,
    /// The correct size, followed by wrong data without an end.
    Endless,
    /// A frame that announces 4 GB.
    HugeFrame,
    /// Bytes that are not a frame.
    Garbage,
    /// A blob under an ID that was not requested.
    OtherName,
    /// The largest allowed blob without its last byte. Also for manifests.
    AlmostAll,
}

/// Answers to questions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Says {
    /// Correct answers, but the peer claims to have all data.
    #[default]
    Truth,
    /// No answer.
    Nothing,
    /// Half of an answer, and then nothing.
    Half,
    /// An answer that is larger than the limit.
    Oversize,
    /// Data that is not DAG-CBOR.
    Malformed,
    /// DAG-CBOR that is not in canonical form.
    NotCanonical,
    /// The answer to another question.
    OtherAnswer,
    /// The presence of another node.
    OtherPresence,
    /// Its own presence with an invalid signature.
    BrokenPresence,
    /// A group that its founder did not sign.
    BrokenGenesis,
    /// Entries with this fault.
    Entries(Lie),
    /// Endless records of a capture in progress, each as large as allowed.
    PaddedGrowing,
}

/// Faults of entries.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Lie {
    /// The next entry of the honest founder, with an invalid signature.
    BrokenSignature,
    /// The next entry of the honest founder, signed by this peer.
    OwnSignature,
    /// An entry of this peer in the founder's feed.
    OtherFeed,
    /// The founder's entry with another body.
    OtherBody,
    /// The founder's entries without the first one.
    Gap,
    /// An entry in its own feed that does not continue the previous one.
    Fork,
    /// More entries than an answer may contain.
    TooMany,
    /// No entries, although it always reports that there are more.
    None,
    /// No answer.
    Silence,
}

/// Behaviour of the peer.
#[derive(Debug, Clone, Default)]
pub struct Conduct {
    /// Its data.
    pub story: Arc<Story>,
    /// Answers to blob requests. Manifests are sent correctly unless the variant includes them.
    pub wants: Wants,
    /// Answers to questions.
    pub says: Says,
    /// Copies that it reports without having them.
    pub liar: Option<Liar>,
    /// Number of blob requests and questions so far.
    pub asked: u64,
    pub media_requests: u64,
    /// Gossip received so far, by subscription or directly.
    pub gossip: Vec<Gossip>,
}

/// Answers questions.
pub(super) struct Answerer {
    pub(super) key: Arc<NodeKey>,
    pub(super) conduct: Arc<Mutex<Conduct>>,
}

impl Answerer {
    /// The false report of copies, if there is one.
    pub(super) fn liar(&self) -> Option<Liar> {
        self.conduct.lock().liar.clone()
    }

    /// The answer to a question, or none to leave it open.
    pub(super) fn answer(&self, request: &[u8]) -> Option<Reply> {
        let (says, story) = {
            let mut conduct = self.conduct.lock();
            conduct.asked += 1;
            (conduct.says, Arc::clone(&conduct.story))
        };
        let Ok(request) = Request::decode(request) else { return Some(Reply::Bytes(Vec::new())) };
        if let Request::News { gossip, .. } = &request {
            self.conduct.lock().gossip.push(gossip.clone());
        }
        // "holding" with an empty list, whose length has two bytes instead of one.
        let odd = [b"\xA1\x67holding".as_slice(), &[0x98, 0x00]].concat();
        Some(match says {
            Says::Nothing => return None,
            Says::Half => Reply::Hang(vec![0, 0, 1, 0, 0xA1]),
            Says::Oversize => Reply::Bytes(wire::oversize(limits::RESPONSE_BYTES)),
            Says::Malformed => Reply::Bytes(wire::frame(&[0xFF; 64])),
            Says::NotCanonical => Reply::Bytes(wire::frame(&odd)),
            Says::OtherAnswer => {
                let other = match request {
                    Request::Holding { .. } => Response::Entries(Vec::new()),
                    _ => Response::Holding(Vec::new()),
                };
                reply(&other)
            }
            Says::Entries(Lie::Silence) if matches!(request, Request::Entries { .. }) => return None,
            _ => reply(&self.response(&request, says, &story)),
        })
    }

    fn response(&self, request: &Request, says: Says, story: &Story) -> Response {
        match request {
            Request::Heads(_) => Response::Heads(self.heads(says, story)),
            Request::Entries { feed, from } => {
                let known = [&story.learned, &story.own].into_iter().flatten().find(|c| c.feed == *feed);
                let entries =
                    known.map_or_else(Vec::new, |chronicle| self.entries(chronicle, *from, says, story));
                Response::Entries(entries)
            }
            Request::Growing { have, .. } => {
                let from = have.values().copied().max().unwrap_or(0);
                let like = story.manifest.as_ref().and_then(|(_, manifest)| manifest.renditions.first());
                let records =
                    like.filter(|_| says == Says::PaddedGrowing).map(|like| self.padded(like, from));
                Response::Growing(records.unwrap_or_default())
            }
            Request::Holding { manifests } => Response::Holding(
                manifests.iter().map(|_| Held { blobs: u64::MAX, bytes: u64::MAX }).collect(),
            ),
            Request::Videos { videos } => {
                Response::Videos(videos.iter().map(|_| message::Copies::Whole).collect())
            }
            Request::Kept { group, .. } => {
                let liar = self.liar().filter(|liar| liar.group == *group);
                liar.map_or(Response::Refused(message::Refusal::Unknown), |liar| liar.says(&self.key))
            }
            Request::KeepBack { .. } | Request::Deposit { .. } => Response::Heard,
            Request::Captures { .. }
            | Request::Prove { .. }
            | Request::Withdraw { .. }
            | Request::Join { .. }
            | Request::News { .. }
            | Request::Claim { .. }
            | Request::Claims { .. } => Response::Refused(message::Refusal::Unknown),
        }
    }

    fn heads(&self, says: Says, story: &Story) -> Heads {
        let word = match says {
            Says::OtherPresence => presence(&key_of("somebody else")).block().1,
            Says::BrokenPresence => broken(presence(&self.key).block().1),
            _ => presence(&self.key).block().1,
        };
        let mut groups: Vec<_> =
            [&story.own, &story.learned].into_iter().flatten().map(Chronicle::told).collect();
        if says == Says::BrokenGenesis {
            let block = broken(genesis(&self.key, "nobody signed this").block().1);
            let (genesis, feeds) = (ByteBuf::from(block), Some(Vec::new()));
            groups.insert(0, GroupHeads { genesis, feeds, forks: Vec::new(), presences: Vec::new() });
        }
        if matches!(says, Says::Entries(_)) {
            // There is always another entry to request.
            groups
                .iter_mut()
                .flat_map(|group| group.feeds.iter_mut().flatten())
                .for_each(|(_, _, head)| head.seq += 1);
        }
        Heads { v: 2, presence: ByteBuf::from(word), groups }
    }

    fn entries(&self, chronicle: &Chronicle, from: u64, says: Says, story: &Story) -> Vec<EntryBlocks> {
        let from = usize::try_from(from).unwrap_or(usize::MAX);
        let truth = chronicle.entries.get(from..).unwrap_or_default();
        let own = story.own.as_ref().is_some_and(|own| own.feed == chronicle.feed);
        let Says::Entries(lie) = says else { return truth.to_vec() };
        if own != (lie == Lie::Fork) {
            return truth.to_vec();
        }
        match lie {
            Lie::Gap => return truth.iter().skip(1).cloned().collect(),
            Lie::TooMany => return vec![chronicle.entries[0].clone(); limits::BATCH_ENTRIES + 1],
            Lie::None | Lie::Silence => return Vec::new(),
            Lie::OtherBody => {
                let mut entries = truth.to_vec();
                for entry in &mut entries {
                    entry.body = Some(ByteBuf::from(horahora_protocol::codec::encode(&"forged")));
                }
                return entries;
            }
            Lie::Fork | Lie::BrokenSignature | Lie::OwnSignature | Lie::OtherFeed if !truth.is_empty() => {
                return truth.to_vec();
            }
            Lie::Fork | Lie::BrokenSignature | Lie::OwnSignature | Lie::OtherFeed => {}
        }
        let (mut entry, mut blocks) = next_entry(chronicle.feed, chronicle.head);
        let keypair = Keypair::ed25519_from_bytes(self.key.secret()).expect("a key is a key");
        match lie {
            Lie::OtherFeed => entry.node = self.key.node_id(),
            Lie::Fork => entry.previous = entry_of(&chronicle.entries[0].entry).ok().map(|first| first.body),
            _ => {}
        }
        blocks.entry = ByteBuf::from(signed_by(&keypair, entry));
        if lie == Lie::BrokenSignature {
            blocks.entry = ByteBuf::from(broken(blocks.entry.into_vec()));
        }
        vec![blocks]
    }

    /// As many records as fit into an answer.
    fn padded(&self, like: &Rendition, from: u32) -> Vec<ByteBuf> {
        let max = limits::RESPONSE_BYTES / limits::GROWING_BYTES;
        let record = |number| ByteBuf::from(signed(&self.key, padded_growing(&self.key, like, number)));
        (from..from + max as u32).map(record).collect()
    }
}

fn reply(response: &Response) -> Reply {
    Reply::Bytes(wire::frame(&response.encode()))
}

/// Answers the blob requests on all incoming streams.
pub(super) async fn give(mut incoming: IncomingStreams, conduct: Arc<Mutex<Conduct>>) {
    let mut streams = JoinSet::new();
    while let Some((_, stream)) = incoming.next().await {
        let conduct = Arc::clone(&conduct);
        // An error means that the other node has closed the stream.
        streams.spawn(async move { _ = serve(stream, conduct).await });
    }
}

async fn serve(mut stream: Stream, conduct: Arc<Mutex<Conduct>>) -> anyhow::Result<()> {
    loop {
        let Frame::Want(Want::Blob { id, cid, .. }) = Frame::decode(&wire::read_frame(&mut stream).await?)?
        else {
            continue;
        };
        let (wants, story) = {
            let mut conduct = conduct.lock();
            conduct.media_requests += u64::from(cid.codec() == Codec::Raw);
            conduct.asked += 1;
            (conduct.wants, Arc::clone(&conduct.story))
        };
        let honest = cid.codec() == Codec::DagCbor && wants != Wants::AlmostAll;
        let wants = if honest { Wants::Truth } else { wants };
        lie(&mut stream, id, cid, wants, &story).await?;
        stream.flush().await?;
    }
}

async fn lie(stream: &mut Stream, id: u32, cid: Cid, wants: Wants, story: &Story) -> anyhow::Result<()> {
    let Some(blob) = story
        .blobs
        .get(&cid)
        .filter(|_| wants != Wants::AlmostAll)
        .cloned()
        .or_else(|| (wants == Wants::AlmostAll).then(|| vec![0xAB; limits::BLOB_BYTES].into()))
    else {
        stream.write_all(&wire::frame(&Answer { id, bytes: None }.encode())).await?;
        return Ok(());
    };
    let size = blob.len() as u64;
    let head = |bytes: u64| wire::frame(&Answer { id, bytes: Some(bytes) }.encode());
    let wrong: Vec<u8> = blob.iter().take(1 << 16).map(|byte| !byte).collect();
    match wants {
        Wants::Truth => stream.write_all(&[head(size).as_slice(), &blob].concat()).await?,
        Wants::OtherBytes => {
            let mut other = blob.to_vec();
            // Only the last byte is wrong, so checking the beginning is not enough.
            if let Some(last) = other.last_mut() {
                *last ^= 1;
            }
            stream.write_all(&[head(size).as_slice(), &other].concat()).await?;
        }
        Wants::TooLong => stream.write_all(&[head(size + 1).as_slice(), &blob, &[0]].concat()).await?,
        Wants::TooShort => stream.write_all(&[head(size - 1).as_slice(), &blob[1..]].concat()).await?,
        Wants::TooLarge => {
            stream.write_all(&head(limits::BLOB_BYTES as u64 + 1)).await?;
            endless(stream, &wrong).await?;
        }
        Wants::Never => {}
        Wants::Half => stream.write_all(&[head(size).as_slice(), &blob[..blob.len() / 2]].concat()).await?,
        Wants::Endless => {
            stream.write_all(&head(size)).await?;
            endless(stream, &wrong).await?;
        }
        Wants::HugeFrame => {
            stream.write_all(&u32::MAX.to_be_bytes()).await?;
            endless(stream, &wrong).await?;
        }
        Wants::Garbage => stream.write_all(&wire::frame(&[0xFF; 200])).await?,
        Wants::OtherName => {
            let response = Answer { id: id.wrapping_add(1000), bytes: Some(size) };
            stream.write_all(&[wire::frame(&response.encode()).as_slice(), &blob].concat()).await?;
        }
        Wants::AlmostAll => {
            stream.write_all(&head(size)).await?;
            stream.write_all(&blob[1..]).await?;
        }
    }
    Ok(())
}

async fn endless(stream: &mut Stream, bytes: &[u8]) -> anyhow::Result<()> {
    loop {
        stream.write_all(bytes).await?;
    }
}
