//! A member that reports copies which it does not have, and forwards storage checks to another node.

use anyhow::{Context, Result, anyhow, ensure};
use bytes::Bytes;
use futures::{AsyncReadExt, AsyncWriteExt};
use horahora_protocol::{
    Cid, NodeId, NodeKey,
    audit::{NONCE, PROOF, proof},
    group::GroupId,
    holdings::{self, Holdings, SHELVES},
    message::{self, Answer, Message, Request, Response, Want},
    transfer::Frame,
};
use libp2p::{Stream, StreamProtocol};
use libp2p_stream::Control;
use serde_bytes::{ByteArray, ByteBuf};

use super::{Reply, peer_id, story::THEN, wire};

/// The false report, and the node that has the data.
#[derive(Debug, Clone)]
pub struct Liar {
    /// The group.
    pub group: GroupId,
    /// Captures that the member claims to have.
    pub captures: Vec<Cid>,
    /// Node from which it downloads blobs when it has to prove them.
    pub from: NodeId,
}

impl Liar {
    /// Its signed report of copies.
    pub(super) fn says(&self, key: &NodeKey) -> Response {
        let mut shelves = vec![Vec::new(); SHELVES];
        for mark in self.captures.iter().map(holdings::mark) {
            shelves[holdings::shelf(mark)].push(mark);
        }
        shelves.iter_mut().for_each(|shelf| shelf.sort_unstable());
        let prints: Vec<u8> = shelves.iter().flat_map(|shelf| holdings::print(shelf)).collect();
        let holdings = Holdings {
            v: 1,
            node: key.node_id(),
            group: self.group,
            at: THEN,
            shelves: ByteBuf::from(prints),
            capacity: 1 << 40,
            room: 0,
            domain: String::new(),
            never: ByteBuf::new(),
            audits: Vec::new(),
        };
        let numbered = (0..=u8::MAX).zip(&shelves).filter(|(_, shelf)| !shelf.is_empty());
        let shelves =
            numbered.map(|(number, shelf)| (number, ByteBuf::from(holdings::write(shelf)))).collect();
        Response::Kept { record: ByteBuf::from(key.sign(holdings).block().1), shelves }
    }

    /// Answers a storage check by downloading the blobs first.
    pub(super) async fn proves(
        self,
        mut control: Control,
        me: NodeId,
        nonce: ByteArray<NONCE>,
        blobs: Vec<(Cid, Cid)>,
    ) -> Reply {
        let mut proofs: Vec<Option<ByteArray<PROOF>>> = Vec::new();
        for (of, cid) in blobs {
            let blob = fetch(&mut control, &self.from, cid, of).await.ok();
            proofs.push(blob.map(|blob| ByteArray::new(proof(&nonce, &me, &blob))));
        }
        Reply::Bytes(wire::frame(&Response::Proofs(proofs).encode()))
    }
}

/// The blobs that a question asks to prove, if it is a storage check.
pub(super) fn asked(request: &[u8]) -> Option<(ByteArray<NONCE>, Vec<(Cid, Cid)>)> {
    match Request::decode(request) {
        Ok(Request::Prove { nonce, blobs }) => Some((nonce, blobs)),
        _ => None,
    }
}

async fn fetch(control: &mut Control, from: &NodeId, cid: Cid, of: Cid) -> Result<Bytes> {
    let opening = control.open_stream(peer_id(from)?, StreamProtocol::new(message::BLOBS));
    let mut stream = opening.await.map_err(|error| anyhow!("{error}"))?;
    let want = Want::Blob { id: 1, cid, of, urgent: true };
    stream.write_all(&wire::frame(&Frame::Want(want).encode())).await?;
    stream.flush().await?;
    read(&mut stream, cid).await
}

/// Reads the response to a blob request.
pub(super) async fn read(stream: &mut Stream, cid: Cid) -> Result<Bytes> {
    let response = Answer::decode(&wire::read_frame(stream).await?)?;
    let size = response.bytes.context("the node does not have it")?;
    let mut blob = vec![0; usize::try_from(size)?];
    stream.read_exact(&mut blob).await?;
    ensure!(cid.matches(&blob), "the node gave something else");
    Ok(Bytes::from(blob))
}
