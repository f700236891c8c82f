//! The parts that a video lacks, as pages and the API show them.

use horahora_archive::jobs::Jobs;
use horahora_ledger::missing_parts;
use horahora_protocol::{
    NodeKey, Timestamp,
    missing::{MissingPart, Part},
};
use horahora_storage::{
    db::StoreError,
    tables::{JobKey, State, VideoRow},
};
use horahora_system::clock;
use horahora_web::{tr, tr_find};

use crate::{Service, state::PrivateCatalogue};

crate::services! {
    /// Finds the missing parts of videos, and the jobs that look for them.
    pub struct MissingParts {
        catalogue: Service<PrivateCatalogue>,
        jobs: Service<Jobs>,
        key: Service<NodeKey>,
    }
}

/// The missing parts of the capture that plays.
#[derive(Debug)]
pub struct Missing {
    pub parts: Vec<MissingPart>,
    /// Time of this node's next attempt, if one is scheduled.
    pub retry_at: Option<Timestamp>,
}

impl Missing {
    pub fn of(finder: &MissingParts, video: &VideoRow) -> Result<Self, StoreError> {
        let parts = missing_parts::of_video(&finder.catalogue.store, video, &finder.key.node_id())?;
        let job = if parts.is_empty() {
            None
        } else {
            finder.jobs.queue().get(&JobKey::Look { video: video.id.clone() })?
        };
        let open = job.filter(|job| matches!(job.state, State::Queued | State::Waiting | State::Running));
        Ok(Self { parts, retry_at: open.map(|job| job.not_before.max(clock::now())) })
    }

    /// Why the video is not in the site's best quality, if it is not.
    pub fn about_formats(&self) -> Option<String> {
        self.parts.iter().find(|part| part.part == Part::Formats).map(reason)
    }
}

/// Names a missing part and the cause.
pub fn reason(part: &MissingPart) -> String {
    let kind = if missing_parts::is_about_length(part) { "length" } else { part.part.name() };
    let name = tr_find(&format!("missing-part-{kind}")).unwrap_or_default();
    let name = part.language.as_ref().map_or_else(|| name.clone(), |language| format!("{name} ({language})"));
    let cause = match (part.part, part.code.as_deref()) {
        (Part::Formats, Some("forbidden")) => tr("missing-withheld").into(),
        (_, code) => tr_find(&format!("missing-because-{}", code.unwrap_or("pending")))
            .unwrap_or_else(|| tr("missing-other-cause").into()),
    };
    tr("missing-reason").with("part", name).with("cause", cause).into()
}
