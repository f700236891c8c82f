//! Adapts the settings of a backup to this computer.

use std::{fs, net::SocketAddr, path::Path};

use anyhow::{Result, ensure};

use crate::config::{self, Assignment, Config, RunOptions};

/// The unchanged settings of the backup.
pub(super) const ORIGINAL: &str = "config-of-backup.toml";

/// Settings that keep their present value. Addresses and paths of the old computer could prevent the start, and an uploaded
/// file must not choose programs to run.
const OF_THIS_COMPUTER: [&str; 8] = [
    "http",
    "listen",
    "https_certificate",
    "https_key",
    "acme_root",
    "shared_blobs",
    "tools_dir",
    "ytdlp_args",
];

/// Changes `config.toml` in `folder`. Fails if the node could not start with the result.
pub(super) fn adapt(folder: &Path, running: &Config) -> Result<()> {
    if folder.join("config.toml").exists() {
        fs::copy(folder.join("config.toml"), folder.join(ORIGINAL))?;
    }
    let read = |dir: &Path| config::options(dir, RunOptions::default());
    let (present, old) = (read(&running.data_dir)?, read(folder)?);
    let mut keys = OF_THIS_COMPUTER.to_vec();
    // Without its own certificate, the node would order one that the admin never chose.
    if old.sets("https_certificate") || present.sets("https_host") {
        keys.extend(["https_host", "https_listen", "https_redirect"]);
    }
    // The admin's browser may be using one of these names and proxies.
    keys.extend(["hosts", "trusted_proxies"].into_iter().filter(|key| present.sets(key)));
    let keep = |key: &&str| Assignment::of_file(key, &running.data_dir);
    Assignment::save(folder, &running.given, &keys.iter().map(keep).collect::<Result<Vec<_>, _>>()?)?;
    let adapted = read(folder)?;
    for key in keys {
        ensure!(adapted.sets(key) == present.sets(key), "could not replace the setting {key}");
    }
    Ok(())
}

/// Whether other computers could open the node of the backup, but cannot open the restored one.
#[must_use]
pub fn has_lost_remote_access(running: &Config) -> bool {
    let old = || config::options_in(&running.data_dir.join(ORIGINAL)).ok()?.text_of("http")?.parse().ok();
    running.http.ip().is_loopback()
        && !running.set.sets("https_host")
        && old().is_some_and(|old: SocketAddr| !old.ip().is_loopback())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_and_programs_do_not_come_from_the_backup() {
        let [node, backup] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        fs::write(node.path().join("config.toml"), "http = \"127.0.0.1:81\"\n").unwrap();
        let old = "name = \"attic\"\nhttp = \"127.0.0.9:80\"\nYTDLP-ARGS = \"--verbose\"\n\"tools_dir\" = \"old\"\n";
        fs::write(backup.path().join("config.toml"), old).unwrap();
        adapt(backup.path(), &Config::load(node.path(), RunOptions::default()).unwrap()).unwrap();
        let adapted = Config::load(backup.path(), RunOptions::default()).unwrap();
        assert_eq!((adapted.name.as_str(), adapted.http.port()), ("attic", 81));
        assert!(!adapted.set.sets("ytdlp_args") && !adapted.set.sets("tools_dir"));
        assert_eq!(fs::read_to_string(backup.path().join(ORIGINAL)).unwrap(), old);
        assert!(!has_lost_remote_access(&adapted));
        fs::write(backup.path().join(ORIGINAL), "http = \"0.0.0.0:80\"\n").unwrap();
        assert!(has_lost_remote_access(&adapted));
    }

    #[test]
    fn settings_of_this_computer_keep_their_exact_values() {
        let lists = r#"
            hosts = ["a.example", "::1"]
            TRUSTED-PROXIES = [
                "192.0.2.1", # nginx
                "10.1.0.0/16" # containers
            ] # both
            listen = ["/ip4/127.0.0.1/tcp/4150", "/ip4/127.0.0.1/tcp/4151"]
            shared_blobs = ["/mnt/films, old/blobs", "/mnt/two\nlines"]
            ytdlp_args = "--sub-langs en,ja\n--no-mtime\n"
        "#;
        let empty = "trusted_proxies = \"192.0.2.1\"\nytdlp_args = \"\"\nhttps_host = \"\"\n";
        let old = "trusted_proxies = [\n\"192.0.2.9\", # old\n]\nytdlp_args = \"--verbose\"\n";
        for present in [lists, empty] {
            let [node, backup] = [(); 2].map(|()| tempfile::tempdir().unwrap());
            fs::write(node.path().join("config.toml"), present).unwrap();
            fs::write(backup.path().join("config.toml"), old).unwrap();
            let running = Config::load(node.path(), RunOptions::default()).unwrap();
            adapt(backup.path(), &running).unwrap();
            let adapted = Config::load(backup.path(), RunOptions::default()).unwrap();
            for key in config::keys() {
                assert_eq!(adapted.set.text_of(key), running.set.text_of(key), "{key}");
            }
            assert_eq!(adapted.shared_blobs, running.shared_blobs);
        }
    }
}
