//! Takeovers of mirrored groups: their size, their start, and the sources for which one is offered.

use std::collections::BTreeSet;

use horahora_archive::group_mirrors::takeover::{self, Omission, Takeover, TakeoverError};
use horahora_ledger::{
    catalogue::Catalogue,
    group_mirrors::{self, takeover::is_taken_over},
    groups::View,
};
use horahora_protocol::{
    Timestamp,
    approval::Subject,
    group::{GroupId, Role},
    moderation::Action,
    request::RequestStatus,
};
use horahora_system::{boxed, secrets};
use horahora_web::{Text, tr};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{
    error::ApiError,
    format::size,
    services::{
        group_mirrors::{Mirroring, bad_mirror, no_consent},
        space_check::{BYTES_A_VIDEO, SpaceCheck, wants_whole_list},
    },
    state::NodeParts,
};

#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewTakeover {
    pub source: String,
    #[serde(default)]
    pub dry_run: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct TakeoverSummary {
    pub name: String,
    pub subscriptions: Vec<TakenSubscription>,
    pub rejections: u64,
    pub takedowns: u64,
    pub adds_approval: bool,
    pub copied: VideoAmount,
    pub to_copy: VideoAmount,
    pub withheld: u64,
    pub to_download: Option<VideoAmount>,
    pub unread_subscriptions: u64,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct TakenSubscription {
    pub url: String,
    pub state: String,
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize, ToSchema)]
pub struct VideoAmount {
    pub videos: u64,
    pub bytes: u64,
}

/// The estimated downloads after a takeover.
struct Downloads {
    amount: VideoAmount,
    /// Number of subscriptions that the estimate lacks, because they could not be read.
    unread_subscriptions: u64,
}

/// A source for which a takeover is offered.
#[derive(Debug, Clone)]
pub struct SilentSource {
    /// The mirroring group.
    pub group: GroupId,
    pub source: GroupId,
    /// Name of the source.
    pub name: String,
    /// Time of its last entry.
    pub since: Timestamp,
}

/// Describes and starts takeovers.
#[derive(Debug, Clone)]
pub struct Takeovers {
    catalogue: Catalogue,
    mirroring: Mirroring,
    space_check: SpaceCheck,
    takeovers: takeover::Takeovers,
}

impl Takeovers {
    pub fn new(parts: &NodeParts) -> Self {
        Self {
            catalogue: parts.catalogue.clone(),
            mirroring: Mirroring::new(parts),
            space_check: SpaceCheck::new(parts),
            takeovers: parts.takeovers.clone(),
        }
    }

    /// Takes over the source of a mirror. Only a dry run asks the sites for the lengths of the subscriptions.
    #[boxed]
    pub async fn run(&self, view: &View, new: &NewTakeover) -> Result<TakeoverSummary, ApiError> {
        self.mirroring.check_admin(view)?;
        let start = self.mirroring.active(view, &new.source)?.ok_or(TakeoverError::NoMirror)?;
        if !new.dry_run {
            return Ok(summary(start.name, &self.takeovers.run(view.id, start.source).await?));
        }
        let takeover = self.takeovers.preview(view.id, start.source).await?;
        let Downloads { amount, unread_subscriptions } = self.downloads(&takeover).await?;
        Ok(TakeoverSummary {
            to_download: Some(amount),
            unread_subscriptions,
            ..summary(start.name, &takeover)
        })
    }

    /// The silent sources that this node could take over.
    pub fn silent_sources(&self) -> Result<Vec<SilentSource>, ApiError> {
        let groups = self.catalogue.groups();
        let mut silent = Vec::new();
        for group in groups.joined().into_iter().filter(|group| groups.role(group) == Some(Role::Admin)) {
            for mirror in group_mirrors::active(&self.catalogue, &group)? {
                let source = mirror.start.source;
                if !is_taken_over(&self.catalogue, &group, &source)?
                    && (groups.is_public(&source)
                        || group_mirrors::consents(&self.catalogue, &source)?.contains(&group))
                    && let Some(since) = self.takeovers.silent_since(&source)?
                {
                    silent.push(SilentSource { group, source, name: mirror.start.name, since });
                }
            }
        }
        Ok(silent)
    }

    /// Estimates the videos that only their sites have.
    async fn downloads(&self, takeover: &Takeover) -> Result<Downloads, ApiError> {
        let mut active: Vec<_> = takeover.subscriptions.iter().collect();
        active.retain(|one| one.status == RequestStatus::Active && one.options.media);
        let links: Vec<_> = active.iter().map(|one| one.url.as_str()).collect();
        let lists = self.space_check.read_lists(&links).await;
        let rejected = takeover.rejected();
        let mut newest = BTreeSet::new();
        let mut listed = 0_u64;
        let mut unread = active.len() as u64;
        for (subscription, list) in active.iter().zip(&lists) {
            let Some(list) = list else { continue };
            let options = &subscription.options;
            unread -= 1;
            // A site gives only the first videos of a long list, so the others are estimated from its length.
            if wants_whole_list(options) {
                listed = listed.saturating_add(list.count.unwrap_or(0));
            }
            for item in list.first.iter().take(options.newest.map_or(usize::MAX, |newest| newest as usize)) {
                if options.wants(item.title.as_deref(), item.published)
                    && !rejected.contains(&Subject::Video(item.id.clone()))
                    && self.catalogue.video(&item.id)?.is_none_or(|video| video.manifest.is_none())
                {
                    newest.insert(&item.id);
                }
            }
        }
        let videos = listed.saturating_sub(takeover.on_site).max(newest.len() as u64);
        let known_bytes = takeover.copied.bytes.saturating_add(takeover.to_copy.bytes);
        let mean = known_bytes.checked_div(takeover.copied.videos + takeover.to_copy.videos);
        let amount = VideoAmount { videos, bytes: videos.saturating_mul(mean.unwrap_or(BYTES_A_VIDEO)) };
        Ok(Downloads { amount, unread_subscriptions: unread })
    }
}

impl TakeoverSummary {
    /// The figures with their labels, for pages and terminals.
    #[must_use]
    pub fn facts(&self) -> Vec<(String, String)> {
        let amount = |text: Text, amount: VideoAmount| -> String {
            match amount.videos {
                0 => "0".to_owned(),
                videos => text.with("n", videos).with("size", size(amount.bytes)).into(),
            }
        };
        let mut facts = vec![
            (tr("takeover-copied"), amount(tr("takeover-amount"), self.copied)),
            (tr("takeover-to-copy"), amount(tr("takeover-amount"), self.to_copy)),
        ];
        facts.extend(
            self.to_download
                .map(|found| (tr("takeover-to-download"), amount(tr("takeover-estimate"), found))),
        );
        if self.unread_subscriptions > 0 {
            facts.push((tr("takeover-unread"), self.unread_subscriptions.to_string()));
        }
        facts.extend([
            (tr("takeover-withheld"), self.withheld.to_string()),
            (tr("takeover-rejections"), self.rejections.to_string()),
            (tr("takeover-takedowns"), self.takedowns.to_string()),
        ]);
        if self.adds_approval {
            facts.push((tr("takeover-approval"), tr("takeover-approval-added").into()));
        }
        facts.into_iter().map(|(label, value)| (label.into(), value)).collect()
    }
}

impl TakenSubscription {
    /// The state as a text.
    #[must_use]
    pub fn label(&self) -> String {
        match self.state.as_str() {
            "active" => tr("takeover-active"),
            "paused" => tr("takeover-paused"),
            "secret" => tr("takeover-secret"),
            _ => tr("takeover-outside"),
        }
        .into()
    }
}

impl From<TakeoverError> for ApiError {
    fn from(error: TakeoverError) -> Self {
        match error {
            TakeoverError::NoMirror => bad_mirror(tr("takeover-no-mirror")),
            TakeoverError::Unreadable => bad_mirror(tr("takeover-unreadable")),
            TakeoverError::StillCopying(videos) => bad_mirror(tr("takeover-still-copying").with("n", videos)),
            TakeoverError::NoConsent => no_consent(tr("group-mirror-revoked-why")),
            TakeoverError::Interrupted => Self::ours(error),
            TakeoverError::Membership(error) => error.into(),
            TakeoverError::Request(error) => error.into(),
            TakeoverError::Store(error) => error.into(),
        }
    }
}

fn summary(name: String, takeover: &Takeover) -> TakeoverSummary {
    let row = |url: &str, state: &str| TakenSubscription {
        url: secrets::hide(url).into_owned(),
        state: state.to_owned(),
    };
    let taken = takeover.subscriptions.iter();
    let taken =
        taken.map(|one| row(&one.url, if one.status == RequestStatus::Paused { "paused" } else { "active" }));
    let omitted = takeover.omitted.iter().map(|(url, omission)| match omission {
        Omission::Secret => row(url, "secret"),
        Omission::OutsideMirror => row(url, "outside-mirror"),
    });
    let amount = |size: takeover::Size| VideoAmount { videos: size.videos, bytes: size.bytes };
    TakeoverSummary {
        name,
        subscriptions: taken.chain(omitted).collect(),
        rejections: takeover.rejected().len() as u64,
        takedowns: takeover.measures.iter().filter(|measure| measure.action > Action::Lift).count() as u64,
        adds_approval: takeover.rules.is_some(),
        copied: amount(takeover.copied),
        to_copy: amount(takeover.to_copy),
        withheld: takeover.withheld,
        to_download: None,
        unread_subscriptions: 0,
    }
}
