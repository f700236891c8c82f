//! Loads a certificate from files, and again when another program replaces them.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use anyhow::{Context as _, Result};
use horahora_system::clock::{self, DAY_MS};
use tokio::{fs::File, io::AsyncReadExt as _, time::sleep};

use super::{Cause, Expiry, Problem, Site, certificate::Certificate};

/// Time between two reads. Comparing the content also notices changed links and mounts.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// Maximum size of a file. A chain takes a few kB.
const MAX_BYTES: u64 = 1 << 20;

/// Keeps the certificate current. While the files are invalid, the previous certificate stays in use.
pub(super) async fn watch(site: Arc<Site>, certificate: PathBuf, key: PathBuf) {
    let (mut loaded, mut warned_day) = (None, None);
    loop {
        let result = reload(&site, &certificate, &key, &mut loaded).await;
        site.report(result.err().map(|error| Problem::new(Cause::Files, error)), None);
        let now = clock::now();
        if let Some(validity) = site.validity()
            && validity.expiry(now) != Expiry::Distant
            && warned_day.replace(now.0 / DAY_MS) != Some(now.0 / DAY_MS)
        {
            let until = clock::utc(validity.until).unwrap_or_default();
            tracing::warn!(
                "the HTTPS certificate is only valid until {until}; renew {}",
                certificate.display()
            );
        }
        sleep(CHECK_INTERVAL).await;
    }
}

/// Installs the certificate if the files differ from `loaded`.
async fn reload(
    site: &Site,
    certificate: &Path,
    key: &Path,
    loaded: &mut Option<[Vec<u8>; 2]>,
) -> Result<()> {
    let files = [read(certificate).await?, read(key).await?];
    if loaded.as_ref() != Some(&files) {
        site.install(Certificate::parse(&files[0], &files[1], &site.options.host)?);
        *loaded = Some(files);
    }
    Ok(())
}

pub(super) async fn read(path: &Path) -> Result<Vec<u8>> {
    let failed = || format!("could not read {}", path.display());
    let mut bytes = Vec::new();
    let file = File::open(path).await.with_context(failed)?;
    file.take(MAX_BYTES).read_to_end(&mut bytes).await.with_context(failed)?;
    Ok(bytes)
}
