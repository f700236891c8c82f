//! Moves the videos of a selection to a group, to the public, or back to this node.

use axum::http::StatusCode;
use horahora_archive::{
    audience::{Audience, Confirmed, Consent, Protection, Target},
    sharing::{Retraction, Sharing},
};
use horahora_ledger::feeds::{Feeds, MembershipError};
use horahora_protocol::{VideoId, group::GroupId};
use horahora_storage::tables::VideoRow;

use super::BulkOptions;
use crate::{
    Service,
    error::ApiError,
    services::{memberships::Memberships, publishing::Publishing},
    state::PrivateCatalogue,
};

crate::services! {
    /// Changes the audience of videos.
    pub(super) struct Mover {
        audience: Service<Audience>,
        catalogue: Service<PrivateCatalogue>,
        feeds: Service<Feeds>,
        memberships: Service<Memberships>,
        publishing: Service<Publishing>,
        sharing: Service<Sharing>,
    }
}

/// A move whose options are valid.
#[derive(Debug, Clone, Copy)]
pub(super) struct Move {
    group: GroupId,
    target: Target,
    consent: Consent,
    keep_public: bool,
}

impl Move {
    pub(super) async fn new(mover: &Mover, options: &BulkOptions) -> Result<Self, ApiError> {
        let group = mover.memberships.destination(&options.group)?.ok_or(MembershipError::UnknownGroup)?;
        let target = mover.audience.target(&group);
        if target != Target::Local && !mover.feeds.writable().await.contains(&group) {
            return Err(MembershipError::UnknownGroup.into());
        }
        mover.sharing.record_earlier().await?;
        let consent =
            Consent::Many(Confirmed { personal: options.personal, marked_private: options.marked_private });
        Ok(Self { group, target, consent, keep_public: options.keep_public })
    }

    fn leaves_public(self) -> bool {
        self.target == Target::Private && !self.keep_public
    }

    /// Does the part that can fail for a single video.
    pub(super) async fn prepare(self, mover: &Mover, row: &VideoRow) -> Result<(), ApiError> {
        mover.publishing.check_own(row)?;
        if self.target == Target::Local {
            mover.publishing.check_not_kept(row, Retraction::MakePrivate)?;
            mover.sharing.check_copy_for_withdrawal(row).await?;
            mover.sharing.take_back(row).await?;
            return Ok(());
        }
        if self.leaves_public() {
            mover.publishing.check_not_kept(row, Retraction::Move)?;
        }
        let records = mover.audience.records();
        let (code, message) = if mover.catalogue.measures().is_taken_down(&row.id)? {
            ("video-taken-down", "The video was taken down.")
        } else if !mover.sharing.is_complete(row)? {
            ("not-stored", "This node stores no complete copy of this video.")
        } else if records.may_widen(&row.id, &self.group, self.consent)? {
            return Ok(());
        } else if records.protection(&row.id)? == Protection::Personal {
            ("personal-video", "The video is personal. Confirm this with `personal`.")
        } else {
            (
                "private-video",
                "The video is for the household only. Confirm this with `marked_private`, and for a personal video with `personal` too, or move it alone.",
            )
        };
        Err(ApiError::new(StatusCode::CONFLICT, code, message))
    }

    /// Moves the prepared videos together. Returns those that a group keeps anyway, with the cause.
    pub(super) async fn finish(
        self,
        mover: &Mover,
        rows: &[VideoRow],
    ) -> Result<Vec<(VideoId, ApiError)>, ApiError> {
        if self.target == Target::Local {
            mover.sharing.mark_private(rows).await.map_err(MembershipError::from)?;
        } else {
            mover.sharing.add(rows, self.group, self.consent).await?;
            if !self.leaves_public() {
                return Ok(Vec::new());
            }
            mover.sharing.withdraw(rows).await.map_err(MembershipError::from)?;
        }
        let message = "The video has moved on this node, but a group of which this node was no longer a member may keep it.";
        let mut kept = Vec::new();
        for row in rows {
            if mover.audience.records().is_in_former_group(row)? {
                kept.push((row.id.clone(), ApiError::new(StatusCode::CONFLICT, "former-group", message)));
            }
        }
        Ok(kept)
    }
}
