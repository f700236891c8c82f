//! The signed reports of copies that members pass on for those that are offline.

use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

use crate::{
    NodeId, Timestamp,
    group::GroupId,
    holdings::{PRINT, SHELVES},
    last_seen::MAX_NODES,
    limits,
    message::Message,
    neighbours::MAX_NEIGHBOURS,
};

/// Name of the libp2p protocol with one [`ReportTimesRequest`] and one [`ReportTimes`].
pub const REPORT_TIMES: &str = "/horahora/report-times/1";
/// Name of the libp2p protocol with one [`ReportRequest`] and one [`PassedReport`].
pub const REPORT: &str = "/horahora/report/1";
/// Size after which a [`PassedReport`] has no further shelves. A slow line must send it within seconds.
pub const PASSED_BYTES: usize = 64 << 10;

/// Asks for the times of the reports that the receiver can pass on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReportTimesRequest {
    /// The group.
    pub group: GroupId,
    /// The members that are not connected to the sender.
    pub nodes: Vec<NodeId>,
}

/// The response to a [`ReportTimesRequest`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReportTimes {
    /// The times in the order of the request.
    pub times: Vec<Option<Timestamp>>,
}

/// Asks for the report of a member.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReportRequest {
    /// The group.
    pub group: GroupId,
    /// The member.
    pub node: NodeId,
    /// Its [`crate::holdings::Holdings::shelves`] as the sender knows them, or nothing.
    pub known: ByteBuf,
}

/// The response to a [`ReportRequest`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PassedReport {
    /// The [`crate::holdings::Holdings`] that the member has signed.
    pub record: ByteBuf,
    /// The shelves that differ, as many as fit: number and marks of each.
    pub shelves: Vec<(u8, ByteBuf)>,
    /// The nodes that the member has found on its storage.
    pub neighbours: Vec<NodeId>,
}

impl Message for ReportTimesRequest {
    const CAP: usize = 8 << 10;

    fn check(&self) -> Result<(), &'static str> {
        if self.nodes.len() <= MAX_NODES { Ok(()) } else { Err("list of nodes") }
    }
}

impl Message for ReportTimes {
    const CAP: usize = 1 << 10;

    fn check(&self) -> Result<(), &'static str> {
        if self.times.len() <= MAX_NODES { Ok(()) } else { Err("list of times") }
    }
}

impl Message for ReportRequest {
    const CAP: usize = 4 << 10;

    fn check(&self) -> Result<(), &'static str> {
        if [0, SHELVES * PRINT].contains(&self.known.len()) { Ok(()) } else { Err("list of shelves") }
    }
}

impl Message for PassedReport {
    const CAP: usize = limits::HOLDINGS_BYTES + PASSED_BYTES + limits::SHELF_BYTES + (16 << 10);

    fn check(&self) -> Result<(), &'static str> {
        if self.shelves.len() > SHELVES {
            return Err("list of shelves");
        }
        if self.neighbours.len() <= MAX_NEIGHBOURS { Ok(()) } else { Err("list of nodes") }
    }
}
