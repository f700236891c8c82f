//! Selects the downloads that a viewer may see, for their numbers and filters. A download that is shown is checked again.

use std::{collections::BTreeMap, sync::Arc};

use horahora_ledger::reuse::{Pass, Revision};
use horahora_protocol::Cid;
use horahora_system::clock;
use horahora_user_actions::services::visibility::{Viewer, VisibilityRules};
use parking_lot::Mutex;

/// Number of viewers whose results are kept. All visitors are one viewer.
const MAX_VIEWERS: usize = 8;

/// The results for the latest viewers. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub(super) struct VisibleDownloads(Arc<Mutex<Vec<Checked>>>);

#[derive(Debug)]
struct Checked {
    viewer: Viewer,
    is_shown: BTreeMap<Cid, bool>,
    /// The revision before the first check.
    revision: Revision,
    pass: Pass,
}

impl VisibleDownloads {
    /// Removes the downloads that the viewer may not see. This blocks.
    pub(super) fn retain(&self, visibility: &VisibilityRules, viewer: Viewer, ids: &mut Vec<Cid>) {
        // The lock is held during the checks, so that simultaneous pages share them.
        let mut all = self.0.lock();
        let (revision, begun) = (Revision::of(&visibility.catalogue), clock::steady());
        all.retain(|checked| checked.pass.is_current(revision, begun) || checked.pass.is_recent(begun));
        let mut checked = match all.iter().position(|checked| checked.viewer == viewer) {
            Some(position) => all.remove(position),
            None => {
                Checked { viewer, is_shown: BTreeMap::new(), revision, pass: Pass::end(revision, begun, 0) }
            }
        };
        let known = checked.is_shown.len();
        let shows = |id: &Cid| visibility.shows_request(viewer, id).unwrap_or(false);
        ids.retain(|id| *checked.is_shown.entry(*id).or_insert_with(|| shows(id)));
        // The largest pass sets the pause. A few new downloads must not prolong it.
        if checked.is_shown.len() > 2 * known {
            checked.pass = Pass::end(checked.revision, begun, checked.is_shown.len());
        }
        all.insert(0, checked);
        all.truncate(MAX_VIEWERS);
    }
}
