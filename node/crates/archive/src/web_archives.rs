//! The mark on captures that come from a web archive.

use horahora_protocol::manifest::Manifest;

use crate::lookup::mark_unverified;

/// The entry in [`Manifest::tools`] with the address of the copy. It reaches all members and survives a rebuild.
const SOURCE: &str = "web-archive";
const WAYBACK: &str = "https://web.archive.org/web/";
const ITEMS: &str = "https://archive.org/details/";

/// Returns the page in a web archive from which a capture comes. Other nodes write manifests, so other hosts are ignored.
#[must_use]
pub fn source_of(manifest: &Manifest) -> Option<&str> {
    let link = manifest.tools.get(SOURCE)?;
    (link.starts_with(WAYBACK) || link.starts_with(ITEMS)).then_some(link.as_str())
}

/// Records the source. The Wayback Machine downloads from the site itself, but anybody can upload an item.
pub(crate) fn mark(manifest: &mut Manifest, link: &str) {
    if !link.starts_with(WAYBACK) {
        let tools = std::mem::take(&mut manifest.tools);
        mark_unverified(manifest);
        manifest.tools.extend(tools);
    }
    manifest.tools.insert(SOURCE.to_owned(), link.to_owned());
}
