//! Makes a donated file the unverified capture of a wanted video. This is a recovery, so a failure leaves the video as it was.

use std::path::{Path, PathBuf};

use horahora_ledger::{
    apply::recall::RECALLS, catalogue::Transaction, curation, wanted, withdrawals::GroupWithdrawals,
};
use horahora_protocol::{
    VideoId,
    group::GroupId,
    manifest::{Manifest, Meta},
};
use horahora_sources::Fetched;
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{Code, DonationTag, Failure, State, VideoRow},
};
use horahora_system::clock;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{
    Deps,
    disk_space::check_space,
    local_io,
    recover_error::RecoverError,
    work_folder::{load_fetched, save_fetched},
};
use crate::{audience::Occasion, lookup::mark_unverified, safety::ArchiveState};

/// Key in the `info.json` of a donation. An exported folder has no manifest that could carry the mark.
const DONATED: &str = "horahora_donated";

/// A file that an admin of a group has accepted as a video.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct DonatedFile {
    pub group: GroupId,
    /// The job copies the file, so that the donor keeps it if the acceptance is undone.
    pub path: PathBuf,
    /// The known details of the video.
    pub meta: Meta,
    /// The known thumbnail as JPEG, or nothing.
    pub thumbnail: Vec<u8>,
    pub is_adult: bool,
}

/// Makes the capture job of a video serve the group. A lost video that another member had imported has no request.
pub(super) fn admit(deps: &Deps, id: &VideoId, group: &GroupId) -> Result<(), RecoverError> {
    // After a takeover, a group has only a statement about a missing video outside the selection of its mirror.
    let stated = curation::wanted(&deps.catalogue, group, id)?.and_then(|wanted| wanted.details);
    let described = stated.map(|details| VideoRow {
        state: State::Gone,
        code: Some(Code::Gone),
        groups: Vec::new(),
        added: clock::now(),
        ..wanted::row_of(group, id, &details)
    });
    let mut tx = Transaction::begin(&deps.store);
    let mut video = deps.catalogue.video(id)?.or(described).ok_or(RecoverError::NotRequested)?;
    if !video.groups.contains(group) {
        video.groups.push(*group);
        tx.put_video(&video);
    }
    check(deps, &video, group)?;
    Ok(tx.commit()?)
}

/// Refuses a donation that its group would not get, or that would end a rejection or a take-back.
fn check(deps: &Deps, video: &VideoRow, group: &GroupId) -> Result<(), RecoverError> {
    let groups = deps.audience.groups_for(video, &[], Occasion::Download, &mut Batch::default())?;
    if !groups.contains(group)
        || video.code.is_some_and(Code::is_left_out)
        || deps
            .catalogue
            .approvals()
            .hold(&Batch::default(), video)?
            .is_some_and(|hold| hold.code.is_exclusion())
        || GroupWithdrawals::of(&deps.catalogue, group)?.has_video(&video.id)?
    {
        return Err(RecoverError::Removed);
    }
    // The garbage collector may still be deleting the same bytes.
    if deps.store.readable(&RECALLS)?.iter().any(|(_, recalled)| recalled.video == video.id) {
        return Err(RecoverError::Busy);
    }
    Ok(())
}

/// Puts the file into the folder of a capture, as if it had been downloaded.
pub(super) async fn prepare(
    deps: &Deps,
    video: &VideoId,
    file: &DonatedFile,
    dir: &Path,
) -> Result<(), Failure> {
    if load_fetched(dir).is_some() {
        return Ok(());
    }
    let size = tokio::fs::metadata(&file.path).await;
    let size =
        size.map_err(|_| Failure::new(Code::NoHolder, "The donated file is no longer on this node."))?;
    check_space(&deps.disk, size.len())?;
    // The donor's file name must not become public.
    let media = dir.join("media").with_extension(file.path.extension().unwrap_or_default());
    tokio::fs::copy(&file.path, &media).await.map_err(local_io)?;
    let info = dir.join("media.info.json");
    let fields = info_of(video, &file.meta, file.is_adult);
    tokio::fs::write(&info, fields.to_string()).await.map_err(local_io)?;
    let thumbnail = (!file.thumbnail.is_empty()).then(|| dir.join("media.jpg"));
    if let Some(path) = &thumbnail {
        tokio::fs::write(path, &file.thumbnail).await.map_err(local_io)?;
    }
    save_fetched(dir, &Fetched { media: vec![media], info: Some(info), thumbnail, ..Fetched::default() })
}

/// Marks the draft of a capture that comes from a donated file.
pub(super) fn mark(deps: &Deps, file: &DonatedFile, draft: &mut Manifest) -> Result<(), StoreError> {
    let tools = std::mem::take(&mut draft.tools);
    mark_unverified(draft);
    draft.tools.extend(tools);
    // A verified copy that has arrived since the acceptance is not lost.
    let video = deps.catalogue.video(&draft.video)?;
    let shared = video.map(|video| deps.catalogue.captures.without_household(&video)).transpose()?;
    let state = shared.map(|video| deps.safety.archive_state(&video)).transpose()?.flatten();
    let was_lost = state == Some(ArchiveState::Lost);
    DonationTag {
        group: file.group,
        capture: draft.capture,
        known_duration_ms: file.meta.duration_ms,
        was_lost,
    }
    .write(&mut draft.tools);
    Ok(())
}

/// Marks a draft as unverified if its `info.json` is that of a donation.
pub(super) fn keep_unverified(info: &[u8], draft: &mut Manifest) {
    if is_of_donation(info) {
        let tools = std::mem::take(&mut draft.tools);
        mark_unverified(draft);
        draft.tools.extend(tools);
    }
}

fn is_of_donation(info: &[u8]) -> bool {
    serde_json::from_slice::<Value>(info).is_ok_and(|info| info[DONATED] == true)
}

/// The known length is left out. The capture then has that of its file, and does not count as a download that broke off.
fn info_of(video: &VideoId, meta: &Meta, is_adult: bool) -> Value {
    let creator = meta.creator.as_ref();
    json!({
        "id": video.site_id(),
        "title": meta.title,
        "description": meta.description,
        "tags": meta.tags,
        "uploader": creator.map(|creator| &creator.name),
        "uploader_id": creator.and_then(|creator| creator.id.as_ref()),
        "timestamp": meta.published_at.map(|at| at.0 / 1000),
        "age_limit": if is_adult { 18 } else { 0 },
        (DONATED): true,
    })
}

#[cfg(test)]
mod tests {
    use horahora_ledger::ratings;
    use horahora_protocol::{Timestamp, manifest::Creator};
    use horahora_sources::read_info;

    use super::*;

    #[test]
    fn a_donation_has_the_known_details_except_for_the_length() {
        let meta = Meta {
            title: "やかん".to_owned(),
            creator: Some(Creator { name: "ada".to_owned(), id: Some("42".to_owned()), url: None }),
            description: "A kettle".to_owned(),
            tags: vec!["音MAD".to_owned()],
            published_at: Some(Timestamp(1_258_156_800_000)),
            duration_ms: 61_000,
        };
        for is_adult in [false, true] {
            let info = info_of(&"niconico:sm9".parse().unwrap(), &meta, is_adult).to_string();
            assert_eq!(read_info(info.as_bytes()).0, Meta { duration_ms: 0, ..meta.clone() });
            assert_eq!(ratings::is_adult(info.as_bytes()), is_adult);
            assert!(is_of_donation(info.as_bytes()));
        }
        assert!(!is_of_donation(br#"{"id": "sm9"}"#));
    }
}
