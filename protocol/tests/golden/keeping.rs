//! Cases of the formats for handovers, withdrawals, missing parts and previews of groups.

use horahora_protocol::{
    Timestamp,
    charter::{Charter, Clause},
    codec,
    copying::Scope,
    entry::Body,
    group_mirror::{Adoption, MirrorChange, Original, Start, Terms},
    handover::Handover,
    loss::AcceptedLoss,
    missing::{MissingPart, MissingParts, Part},
    preview::{GroupPreview, PreviewRequest},
    succession::{self, Succession},
    viewers::{Owners, Viewers},
    void_copy::{Description, VoidChange, VoidCopy},
    volunteers::{VolunteerRequest, VolunteerResponse},
    withdrawal::{PrivateMark, Withdrawal},
};

use crate::{Case, block, claims::body, values::key};

pub(crate) fn handovers() -> Vec<Case> {
    let handover = |active| Body::Handover(Handover { v: 1, node: key().node_id(), active });
    vec![body("start", &handover(true)), body("end", &handover(false))]
}

pub(crate) fn mirrors() -> Vec<Case> {
    let (group, capture, at) =
        (codec::block(&"group").0, codec::block(&"capture").0, Timestamp(1_700_000_000_000));
    let start = Start {
        source: group,
        name: "Keepers".to_owned(),
        link: None,
        scopes: vec![Scope::Tag("音MAD".to_owned())],
    };
    let original = Original { group, capture, author: key().node_id(), after: Timestamp(0) };
    let terms =
        Terms { source: group, copied: capture, started: at, consent: Some(at), personal_consent: None };
    let adoption = Adoption { capture: codec::block(&"copy").0, original, terms: Some(terms) };
    let changes = [
        ("start", MirrorChange::Start(start)),
        ("end", MirrorChange::End { source: group, keep: false }),
        ("keep", MirrorChange::Keep { captures: vec![capture] }),
        ("adoption", MirrorChange::Adoption(Box::new(adoption))),
        ("forward", MirrorChange::Forward { entry: b"entry".to_vec().into(), body: b"body".to_vec().into() }),
        ("hold", MirrorChange::Hold { captures: vec![capture], held: true }),
        ("consent", MirrorChange::Consent { mirror: group, allowed: true }),
        ("personal-consent", MirrorChange::PersonalConsent { mirror: group, allowed: false }),
        ("offer", MirrorChange::Offer { mirror: group, captures: vec![capture], personal: true }),
    ];
    changes.into_iter().map(|(what, change)| body(what, &change.into())).collect()
}

pub(crate) fn losses() -> Vec<Case> {
    let loss = AcceptedLoss { v: 1, captures: vec![codec::block(&"capture").0] };
    vec![body("loss", &Body::AcceptedLoss(loss))]
}

pub(crate) fn void_copies() -> Vec<Case> {
    let [group, capture, manifest, file, request] =
        ["group", "capture", "manifest", "file", "request"].map(|name| codec::block(&name).0);
    let author = key().node_id();
    let description = Description {
        author,
        original: Original { group, capture, author, after: Timestamp(0) },
        manifest,
        video: "niconico:sm9".parse().expect("a valid ID"),
        url: Some("https://www.nicovideo.jp/watch/sm9".to_owned()),
        title: "Title".to_owned(),
        duration_ms: 320_000,
        files: vec![file],
        requests: vec![request],
    };
    let changes = [
        ("stored", VoidChange::Stored(Box::new(description))),
        ("released", VoidChange::Released),
        ("accept", VoidChange::Accept),
        ("discard", VoidChange::Discard),
        ("lost", VoidChange::Lost),
    ];
    changes.map(|(what, change)| body(what, &Body::VoidCopy(VoidCopy { v: 1, capture, change }))).into()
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

pub(crate) fn volunteers() -> Vec<Case> {
    let (group, marks) = (codec::block(&"group").0, horahora_protocol::holdings::write(&[7, 9]));
    let report = VolunteerRequest::Report { group, keep_bytes: 500_000_000_000, marks: marks.clone().into() };
    let response = VolunteerResponse { marks: marks.into(), counts: vec![1, 2].into() };
    vec![
        block("report", &report, 1024),
        block("counts", &VolunteerRequest::Counts { group, part: 15 }, 1024),
        block("response", &response, 1024),
    ]
}

pub(crate) fn charters() -> Vec<Case> {
    let entry = |clause| Body::Charter(Charter { v: 1, clause });
    let govern = Clause::Govern { number: 1, admins_decide: true, last: vec![(key().node_id(), 7, 12)] };
    vec![
        body("govern", &entry(govern)),
        body("revoke", &entry(Clause::Revoke { invite: codec::block(&"invite").0 })),
    ]
}

pub(crate) fn successions() -> Vec<Case> {
    let entry = |clause| Body::Succession(Succession { v: 1, node: key().node_id(), clause });
    vec![
        body("ends", &entry(succession::Clause::Ends { left_in: 9, last: vec![(7, 12)] })),
        body("verdicts", &entry(succession::Clause::Verdicts { stay: true })),
    ]
}

pub(crate) fn viewers() -> Vec<Case> {
    let choice = |allowed| Body::Viewers(Viewers { v: 1, allowed });
    vec![body("allowed", &choice(true)), body("refused", &choice(false))]
}

pub(crate) fn owners() -> Vec<Case> {
    let entry = |users| {
        Body::Owners(Owners { v: 1, videos: vec!["niconico:sm9".parse().expect("a valid ID")], users })
    };
    vec![body("limited", &entry(Some(vec![key().node_id()]))), body("ended", &entry(None))]
}

pub(crate) fn marks() -> Vec<Case> {
    vec![body("mark", &Body::PrivateMark(PrivateMark::of(&"niconico:sm9".parse().expect("a valid ID"))))]
}

pub(crate) fn recalls() -> Vec<Case> {
    let recall = Withdrawal { v: 1, captures: vec![codec::block(&"capture").0], requests: Vec::new() };
    vec![body("recall", &Body::Recall(recall))]
}
