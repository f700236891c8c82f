//! Cases of the formats for handovers, withdrawals, missing parts and previews of groups.

use horahora_protocol::{
    Timestamp, codec,
    entry::Body,
    handover::Handover,
    missing::{MissingPart, MissingParts, Part},
    preview::{GroupPreview, PreviewRequest},
    withdrawal::Withdrawal,
};

use crate::{Case, block, claims::body, values::key};

pub(crate) fn handovers() -> Vec<Case> {
    let handover = |active| Body::Handover(Handover { v: 1, node: key().node_id(), active });
    vec![body("start", &handover(true)), body("end", &handover(false))]
}

pub(crate) fn withdrawals() -> Vec<Case> {
    let ids = |text: &str| vec![codec::block(&text).0];
    let withdrawal = Withdrawal { v: 1, captures: ids("capture"), requests: ids("request") };
    vec![body("withdrawal", &Body::Withdrawal(withdrawal))]
}

pub(crate) fn missing_parts() -> Vec<Case> {
    let refused = MissingPart {
        part: Part::Subtitles,
        language: Some("ja".to_owned()),
        code: Some("rate_limited".to_owned()),
        details: "HTTP Error 429".to_owned(),
    };
    let pending = MissingPart { part: Part::Chat, language: None, code: None, details: String::new() };
    let (capture, since) = (codec::block(&"capture").0, Timestamp(1_700_000_000_000));
    let entry = |parts| Body::MissingParts(MissingParts { v: 1, capture, since, parts });
    vec![body("missing", &entry(vec![refused, pending])), body("complete", &entry(Vec::new()))]
}

pub(crate) fn previews() -> Vec<Case> {
    let request = PreviewRequest { invite: b"invitation".to_vec().into() };
    let preview = GroupPreview {
        private: true,
        members: 3,
        videos: 36,
        bytes: 4_000_000,
        copies: 1,
        lacking_bytes: 500,
    };
    vec![block("request", &request, 1024), block("response", &preview, 1024)]
}
