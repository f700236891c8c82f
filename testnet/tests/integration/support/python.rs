//! Virtual environments for tests that use Python programs, and tests of the driver that are written in Python.

use std::{fs, path::PathBuf, process::Command};

use horahora_sources::SCRIPTS;
use horahora_testnet::cluster::{shared_dir, tools};
use parking_lot::Mutex;

use crate::support::repository::{root, run};

/// Runs a script of `testnet/tests` with the driver and the plugins, as the node writes them.
pub(crate) async fn test_driver(script: &str) {
    let dir = tempfile::tempdir().unwrap();
    let plugins = SCRIPTS.write(dir.path()).unwrap();
    let mut python = tokio::process::Command::new(tools().await.unwrap().python);
    python.args(["-s", "-P", "-X", "utf8"]).env("PYTHONPATH", plugins.join("driver"));
    let output = python.arg(root().join("testnet/tests").join(script)).arg(plugins).output().await.unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// Programs of a virtual environment with the packages of a file, created at the first call.
pub(crate) fn python_environment(name: &str, list: &str) -> PathBuf {
    static ONE: Mutex<()> = Mutex::new(());
    let _one = ONE.lock();
    let venv = shared_dir().unwrap().join(format!("{name}-venv"));
    let (wanted, marker) = (root().join(list), venv.join("installed"));
    // The programs of an environment contain its path, so a moved one is made again.
    let list = format!("{}\n{}", venv.display(), fs::read_to_string(&wanted).unwrap());
    if fs::read_to_string(&marker).is_ok_and(|installed| installed == list) {
        return venv.join("bin");
    }
    let own = venv.join("bin/python");
    let mut pip = Command::new("python3");
    pip.args(["-m", "venv", "--clear"]).arg(&venv);
    // Using the pip of the nodes' tools is faster than creating another one.
    if let Some(tools) = horahora_system::tools::find(&shared_dir().unwrap().join("tools")) {
        run(pip.arg("--without-pip"));
        pip = Command::new(tools.python);
        pip.args(["-m", "pip", "--python"]).arg(&own);
    } else {
        run(&mut pip);
        pip = Command::new(&own);
        pip.args(["-m", "pip"]);
    }
    pip.args([
        "install",
        "--quiet",
        "--disable-pip-version-check",
        "--no-deps",
        "--no-compile",
        "--requirement",
    ]);
    run(pip.arg(&wanted));
    fs::write(marker, list).unwrap();
    venv.join("bin")
}
