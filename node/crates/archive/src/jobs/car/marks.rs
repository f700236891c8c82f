//! The private audiences in a CAR file. Each is a block `["horahora_audience", audience, manifest]` before the videos. It is
//! no root, so earlier versions and IPFS tools skip it.

use horahora_import_readers::Mark;
use horahora_protocol::{Cid, car, codec};
use horahora_storage::db::StoreError;

use crate::{audience::FileAudience, jobs::Deps};

/// A mark has about 70 bytes.
const MAX_BYTES: usize = 256;

/// The sections with the marks of these manifests.
pub(in crate::jobs) fn sections(deps: &Deps, manifests: &[Cid]) -> Result<Vec<u8>, StoreError> {
    let mut sections = Vec::new();
    for manifest in manifests {
        let Some(made) = deps.catalogue.captures.manifest(manifest)? else { continue };
        let Some(mark) = deps.audience.records().mark(&made.video)? else { continue };
        let (cid, block) = codec::block(&(Mark::KEY, mark.name(), manifest));
        sections.extend(car::section(&cid, block.len()));
        sections.extend(block);
    }
    Ok(sections)
}

/// The manifest and its audience, if the block is a mark.
pub(super) fn read(block: &[u8]) -> Option<(Cid, FileAudience)> {
    let (key, name, manifest): (String, String, Cid) = codec::decode(block, MAX_BYTES).ok()?;
    let audience =
        if name == Mark::Household.name() { FileAudience::Household } else { FileAudience::OnlyMe };
    (key == Mark::KEY).then_some((manifest, audience))
}
