//! The background work on a confirmed selection. Each video passes the same services and checks as a single one.

use std::sync::Arc;

use axum::http::StatusCode;
use horahora_accounts::{Accounts, ListChange};
use horahora_archive::{
    deletion::{Cause, Clearance, DeleteError, Ended, Gate},
    jobs::Jobs,
    safety::blocked,
};
use horahora_ledger::volunteering::is_foreign;
use horahora_net::FeedSync;
use horahora_protocol::{
    Timestamp, VideoId,
    moderation::{Action, Target},
    step_limit::StepLimit,
};
use horahora_storage::tables::VideoRow;
use horahora_system::{boxed, clock, tasks::spawn_blocking};
use horahora_user_actions::{
    moderation::{Decision, Measures, Moderation},
    services::visibility::{Viewer, VisibilityRules},
};
use horahora_web::{Text, tr};
use tokio::task::yield_now;

use super::{
    check_role,
    moving::Mover,
    plan::{BulkOptions, CheckedAction, plan},
};
use crate::{
    Service,
    auth::audit::{ActionText, why},
    error::ApiError,
    services::{
        cleaner::{Cleaner, Record, Subject},
        videos::Videos,
    },
    state::{
        auth::{Auth, Caller},
        selections::{BulkState, SelectedVideo, Selection},
    },
};

/// Videos per step. Deleting, hiding and moving read the whole archive once per step, and a step cannot be stopped.
const BATCH: StepLimit = StepLimit::new("selected videos", 250, 1..=4);
/// Time after which a step takes no further video, so that its proofs are fresh.
const STEP_MS: u64 = 60_000;
/// Code of a proof that the user has stopped.
const STOPPED: &str = "stopping";

crate::services! {
    /// Carries out the actions for selections.
    pub struct BulkWork {
        pub(super) accounts: Service<Accounts>,
        auth: Service<Auth>,
        pub(super) cleaner: Service<Cleaner>,
        gate: Service<Gate>,
        jobs: Service<Jobs>,
        pub(super) measures: Service<Measures>,
        moderation: Service<Moderation>,
        pub(super) mover: Mover,
        sync: Service<FeedSync>,
        videos: Service<Videos>,
        visibility: Service<VisibilityRules>,
    }
}

/// Starts the work on a selection of the sender.
///
/// # Errors
/// If the options do not fit the action, or the work has started before.
#[boxed]
pub async fn start(
    work: &BulkWork,
    caller: &Caller,
    selection: &Arc<Selection>,
    options: BulkOptions,
) -> Result<(), ApiError> {
    {
        let mut progress = selection.progress.lock();
        if progress.state != BulkState::Preview {
            let message = "The work on this selection has already started.";
            return Err(ApiError::new(StatusCode::CONFLICT, "already-started", message));
        }
        progress.state = BulkState::Running;
    }
    let planned = plan(work, caller, selection.action, &options).await;
    let plan = planned.inspect_err(|_| selection.progress.lock().state = BulkState::Preview)?;
    let run = Run {
        work: work.clone(),
        selection: Arc::clone(selection),
        caller: caller.clone(),
        by: caller.name(),
        log_key: (clock::now(), clock::random()),
        plan,
        options,
    };
    work.sync.tasks().spawn("selection", async move { run.all().await });
    Ok(())
}

struct Run {
    work: BulkWork,
    selection: Arc<Selection>,
    /// The login. The work stops when it ends or loses its role.
    caller: Caller,
    by: String,
    log_key: (Timestamp, [u8; 4]),
    plan: CheckedAction,
    options: BulkOptions,
}

/// The videos of a step that wait for its end.
#[derive(Default)]
struct Step {
    rows: Vec<VideoRow>,
    cleared: Vec<Clearance>,
}

impl Run {
    async fn all(&self) {
        // The entry exists from the start, so that a crash cannot hide the action.
        self.log();
        let mut videos = self.selection.preview.videos.iter().peekable();
        while videos.peek().is_some() {
            let (mut step, begun) = (Step::default(), clock::steady());
            for video in videos.by_ref().take(BATCH.get()) {
                let who = self.work.auth.again(&self.caller);
                if self.selection.is_stopping() || check_role(&who, self.selection.action).is_err() {
                    self.log();
                    return;
                }
                let outcome = self.one(who.viewer(), video, &mut step).await;
                if let Err(error) = outcome {
                    if error.code == STOPPED {
                        return;
                    }
                    self.selection.progress.lock().omit(&video.id, &error);
                }
                yield_now().await;
                if clock::steady().ms_since(begun) > STEP_MS {
                    break;
                }
            }
            let Step { rows, cleared } = step;
            if !rows.is_empty()
                && let Err(error) = self.finish(&rows, cleared).await
            {
                let mut progress = self.selection.progress.lock();
                rows.iter().for_each(|row| progress.omit(&row.id, &error));
            }
            self.log();
        }
        self.selection.progress.lock().state = BulkState::Finished;
    }

    /// Does the action for a video, or adds the video to the step.
    async fn one(&self, viewer: Viewer, video: &SelectedVideo, step: &mut Step) -> Result<(), ApiError> {
        let work = &self.work;
        let row = work.visibility.video(viewer, &video.id)?;
        let row = row.ok_or_else(crate::services::videos::unknown_video)?;
        match &self.plan {
            CheckedAction::Delete => step.cleared.push(self.clear(video, &row).await?),
            // Hiding would replace the takedown.
            CheckedAction::Hide => self.check_taken_down(&row)?,
            CheckedAction::Tag { .. } => {}
            CheckedAction::Keep => {
                self.check_taken_down(&row)?;
                work.videos.keep(&row).await?;
            }
            CheckedAction::PersonalList(list) => {
                let (videos, caller, list, id) =
                    (work.videos.clone(), self.caller.clone(), *list, row.id.clone());
                let added = spawn_blocking(move || videos.change_list(&caller, list, id.as_str(), true));
                added.await.map_err(ApiError::ours)??;
            }
            CheckedAction::Playlist { owner, id } => {
                let change = ListChange { add: Some(row.id.clone()), ..ListChange::default() };
                work.accounts.playlists.change(owner, id, change).await?;
            }
            CheckedAction::Move(moving) => moving.prepare(&work.mover, &row).await?,
        }
        if matches!(
            self.plan,
            CheckedAction::Delete | CheckedAction::Hide | CheckedAction::Tag { .. } | CheckedAction::Move(_)
        ) {
            step.rows.push(row.into_row());
        } else {
            self.selection.progress.lock().done += 1;
        }
        Ok(())
    }

    /// Does the action for all videos of a step together.
    async fn finish(&self, rows: &[VideoRow], cleared: Vec<Clearance>) -> Result<(), ApiError> {
        let (work, options, reason) = (&self.work, &self.options, self.options.reason.trim());
        let videos: Vec<VideoId> = rows.iter().map(|row| row.id.clone()).collect();
        let (mut freed, mut refused) = (0, Vec::new());
        match self.plan {
            // The copies go without a mark, so that the group stores the videos again if their block is undone.
            CheckedAction::Delete if self.selection.preview.frees_blocked => {
                let safety = &work.gate.safety;
                let is_freeable = |id: &VideoId| blocked::is_freeable(safety, id).unwrap_or(false);
                freed = work.jobs.deleter().delete_copies(cleared, &is_freeable).await?.0;
                let kept = rows.iter().filter(|row| safety.is_stored_here(row));
                refused.extend(kept.map(|row| (row.id.clone(), refusal(DeleteError::Busy))));
            }
            CheckedAction::Delete => {
                let (bytes, kept) = work.cleaner.delete_cleared(cleared, self.deletion_record()).await?;
                freed = bytes;
                refused.extend(kept.into_iter().map(|(video, error)| (video, refusal(error))));
            }
            CheckedAction::Hide => {
                let hide = |video: &VideoId| Decision {
                    target: Target::Video(video.clone()),
                    action: Action::Hide,
                    reason: reason.to_owned(),
                    by: self.by.clone(),
                    tell: false,
                };
                let decisions: Vec<_> = videos.iter().map(hide).collect();
                work.measures.decide_all(decisions).await?;
            }
            CheckedAction::Tag { is_admin } => {
                work.measures.retag(videos, options.add.clone(), options.remove.clone(), is_admin).await?
            }
            CheckedAction::Move(moving) => refused = moving.finish(&work.mover, rows).await?,
            CheckedAction::Keep | CheckedAction::PersonalList(_) | CheckedAction::Playlist { .. } => {}
        }
        let mut progress = self.selection.progress.lock();
        progress.done += (rows.len() - refused.len()) as u64;
        progress.freed_bytes += freed;
        for (video, error) in refused {
            progress.omit(&video, &error);
        }
        Ok(())
    }

    /// The confirmation covers only the last copies and the removals from sites that the preview counted.
    async fn clear(&self, video: &SelectedVideo, row: &VideoRow) -> Result<Clearance, ApiError> {
        if self.work.gate.catalogue.holdings.footprint(row)?.is_none() {
            return Err(not_stored());
        }
        if self.selection.preview.frees_blocked && !blocked::is_freeable(&self.work.gate.safety, &row.id)? {
            return Err(skip(
                "no-longer-blocked",
                "The video is no longer blocked, or this node now keeps it.",
            ));
        }
        if row.gone.is_some() && !(self.options.gone && video.is_gone) {
            return Err(skip("gone-from-site", "The video is gone from its site. Confirm this with `gone`."));
        }
        // Members give a volunteer no proofs, and no group relies on its copies.
        if self.selection.preview.frees_blocked
            && (self.options.last_copies || video.last_versions.is_empty())
            && is_foreign(&self.work.gate.catalogue, row)?
        {
            return self.work.gate.clear_ended(&row.id, Ended::Offer).map_err(refusal);
        }
        let versions = if self.options.last_copies { video.last_versions.clone() } else { Vec::new() };
        let cause = Cause::Admin { versions, wanted: self.options.wanted };
        self.selection.progress.lock().proving = Some(row.id.clone());
        let cleared = self.selection.stop.run_until_cancelled(self.work.gate.clear(&row.id, cause)).await;
        self.selection.progress.lock().proving = None;
        cleared.ok_or_else(|| skip(STOPPED, "The work was stopped."))?.map_err(refusal)
    }

    /// The usual message has the reason of one takedown, but one message stands for several videos here.
    fn check_taken_down(&self, row: &VideoRow) -> Result<(), ApiError> {
        self.work.videos.check_taken_down(row).map_err(|error| match error.code {
            "taken-down" => skip("video-taken-down", "The video is blocked on this node."),
            _ => error,
        })
    }

    /// Writes or updates the one entry in the moderation log. Lists are private, so they have none.
    fn log(&self) {
        if matches!(self.plan, CheckedAction::PersonalList(_) | CheckedAction::Playlist { .. }) {
            return;
        }
        let (at, suffix) = self.log_key;
        let logged = if matches!(self.plan, CheckedAction::Delete) {
            self.deletion_record().log(&self.work.moderation)
        } else {
            self.work.moderation.note_at(at, suffix, &self.by, ActionText::new(|| self.description()).0)
        };
        if let Err(error) = logged {
            tracing::error!("could not write the moderation log for a selection of videos: {error}");
        }
    }

    fn deletion_record(&self) -> Record {
        let record = Record::new(
            &self.by,
            &self.options.reason,
            Subject::Selection(self.selection.preview.videos.len()),
        );
        let progress = self.selection.progress.lock();
        Record { log_key: self.log_key, done: progress.done, freed_bytes: progress.freed_bytes, ..record }
    }

    fn description(&self) -> Text {
        let done = self.selection.progress.lock().done;
        let videos = tr("did-selected").with("done", done).with("n", self.selection.preview.videos.len());
        let reason = why(self.options.reason.trim());
        let (add, remove) = (self.options.add.join(", "), self.options.remove.join(", "));
        match self.plan {
            CheckedAction::Hide => tr("did-hide").with("what", videos).with("why", reason),
            CheckedAction::Tag { .. } if remove.is_empty() => {
                tr("did-tags-add").with("add", add).with("of", videos)
            }
            CheckedAction::Tag { .. } if add.is_empty() => {
                tr("did-tags-remove").with("remove", remove).with("of", videos)
            }
            CheckedAction::Tag { .. } => {
                tr("did-tags-both").with("add", add).with("remove", remove).with("of", videos)
            }
            CheckedAction::Move(_) => tr("did-visibility").with("what", videos),
            CheckedAction::Keep => tr("did-keep").with("what", videos),
            CheckedAction::Delete | CheckedAction::PersonalList(_) | CheckedAction::Playlist { .. } => videos,
        }
    }
}

/// Work that ends in any other way than after its last video counts as stopped, also after a panic.
impl Drop for Run {
    fn drop(&mut self) {
        let mut progress = self.selection.progress.lock();
        if progress.state == BulkState::Running {
            progress.state = BulkState::Stopped;
        }
    }
}

fn refusal(error: DeleteError) -> ApiError {
    match error {
        // The usual message names the versions of one video.
        DeleteError::Last(_) | DeleteError::Damaged | DeleteError::Interrupted => {
            skip("last-copy", "No other member has proved a complete copy. Confirm this with `last_copies`.")
        }
        other => other.into(),
    }
}

fn not_stored() -> ApiError {
    skip("not-stored", "This node stores no complete copy of this video.")
}

fn skip(code: &'static str, message: &str) -> ApiError {
    ApiError::new(StatusCode::CONFLICT, code, message)
}
