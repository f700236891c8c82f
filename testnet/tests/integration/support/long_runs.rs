//! Sizes and measurements of the long tests.

use horahora_system::clock;
use horahora_testnet::cluster::shared_dir;

/// A number that an environment variable can change.
pub(crate) fn env_or<T: std::str::FromStr>(name: &str, default: T) -> T {
    std::env::var(name).ok().and_then(|size| size.parse().ok()).unwrap_or(default)
}

/// Prints the progress and measurements, for manual runs.
pub(crate) fn record_measurement(text: &str) {
    use std::io::Write;
    let path = shared_dir().unwrap().join("mesh.txt");
    let mut file = std::fs::OpenOptions::new().create(true).append(true).open(path).unwrap();
    writeln!(file, "{} {text}", clock::now().0).unwrap();
}
