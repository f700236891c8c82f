//! The Horahora protocol: the formats of all data that nodes exchange, sign and store, and the rules for computing
//! shared decisions from it.
//!
//! This crate is deterministic. It has no async code, I/O, clock, randomness or unordered maps, so it runs in a
//! simulator and produces the same bytes on every machine.
//!
//! Start with [`entry`] (what a node publishes), [`feed`] (how entries form a signed log), [`group`] (who may
//! publish), [`manifest`] (how a video is stored) and [`message`] (what nodes send each other). [`limits`] has the
//! size limits.

pub mod approval;
pub mod audit;
pub mod belonging;
pub mod car;
pub mod caveats;
pub mod charter;
pub mod claim;
pub mod codec;
pub mod community;
pub mod copying;
pub mod curation;
pub mod encrypted;
pub mod entry;
pub mod feed;
pub mod filter;
pub mod follow_link;
pub mod group;
pub mod group_mirror;
pub mod growing;
pub mod handover;
pub mod heads;
pub mod holdings;
pub mod id;
pub mod last_seen;
pub mod limits;
pub mod loss;
pub mod manifest;
pub mod maps;
pub mod message;
pub mod missing;
pub mod moderation;
pub mod neighbours;
pub mod passed_reports;
pub mod placement;
pub mod preview;
pub mod rank;
pub mod rendezvous;
pub mod request;
pub mod sign;
pub mod step_limit;
pub mod succession;
pub mod summary;
pub mod time;
pub mod transfer;
pub mod viewers;
pub mod void_copy;
pub mod volunteers;
pub mod wanted;
pub mod withdrawal;

pub use codec::{Cid, Codec};
pub use id::{NodeId, VideoId};
pub use sign::{NodeKey, Signed, Verified};
pub use time::Timestamp;
