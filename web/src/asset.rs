//! Scripts, styles and images that are embedded in the program, and their addresses.
//! Each address contains a hash of the content, so browsers can cache the files for ever.

use std::fmt;

/// A file the node serves at `/assets/NAME`.
#[derive(Clone, Copy)]
pub struct Asset {
    pub name: &'static str,
    pub content_type: &'static str,
    pub bytes: &'static [u8],
    /// The content compressed with gzip (RFC 1952).
    pub gzip: &'static [u8],
    pub hash: &'static str,
}

impl fmt::Debug for Asset {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Asset({}, {} bytes, {})", self.name, self.bytes.len(), self.hash)
    }
}

include!(concat!(env!("OUT_DIR"), "/assets.rs"));

pub fn asset(name: &str) -> Option<&'static Asset> {
    ASSETS.iter().find(|asset| asset.name == name)
}

/// The asset with a file name such as `app.HASH.js`. `None` if the hash is that of another release.
pub fn hashed(file: &str) -> Option<&'static Asset> {
    let (stem, rest) = file.split_once('.')?;
    let (hash, extension) = rest.split_once('.')?;
    asset(&format!("{stem}.{extension}")).filter(|asset| asset.hash == hash)
}

/// `/assets/app.HASH.js`. A member with another version refuses this address, so a load balancer asks the next one.
pub fn url(name: &str) -> String {
    match (asset(name), name.split_once('.')) {
        (Some(asset), Some((stem, extension))) => format!("/assets/{stem}.{}.{extension}", asset.hash),
        _ => format!("/assets/{name}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_asset_is_embedded_and_addressed_by_its_hash() {
        for name in ["app.js", "watch.js", "shaka.js", "style.css", "icons.svg"] {
            let asset = asset(name).unwrap();
            assert!(!asset.bytes.is_empty(), "{name} is empty");
            let file = url(name).replace("/assets/", "");
            assert_eq!(hashed(&file).unwrap().name, name);
            assert!(hashed(&file.replace(asset.hash, "0123456789abcdef")).is_none());
        }
        assert!(asset("../Cargo.toml").is_none());
    }

    #[test]
    fn compressed_downloads_stay_small() {
        let packed = |names: &[&str]| names.iter().map(|name| asset(name).unwrap().gzip.len()).sum::<usize>();
        assert!(packed(&["style.css", "app.js", "icons.svg", "logo.svg"]) < 30_000);
        // The watch page is visible before its largest script has arrived.
        assert!(packed(&["style.css", "app.js", "icons.svg", "logo.svg", "watch.js"]) < 45_000);
        assert!(packed(&["shaka.js"]) < 180_000);
        assert!(packed(&["upload.js"]) < 30_000);
    }

    #[test]
    fn bundles_stay_small() {
        assert!(asset("style.css").unwrap().bytes.len() < 40_000, "style.css");
        assert!(asset("app.js").unwrap().bytes.len() < 17_000, "app.js");
        assert!(asset("watch.js").unwrap().bytes.len() < 50_000, "watch.js");
        assert!(asset("shaka.js").unwrap().bytes.len() < 510_000, "shaka.js");
    }
}
