//! Reads the files of the repository.

use std::{fs, path::Path, process::Command};

pub(crate) fn assert_no_violations(broken: &[String]) {
    assert!(
        broken.is_empty(),
        "{} violation(s) of the conventions:\n  {}\n",
        broken.len(),
        broken.join("\n  ")
    );
}

pub(crate) fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the workspace's folder")
}

pub(crate) fn read(file: &str) -> String {
    fs::read_to_string(root().join(file)).unwrap_or_else(|error| panic!("{file}: {error}"))
}

pub(crate) fn run(command: &mut Command) -> String {
    let output = command.current_dir(root()).output().unwrap_or_else(|error| panic!("{command:?}: {error}"));
    assert!(
        output.status.success(),
        "{command:?}: {}",
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat())
    );
    String::from_utf8(output.stdout).expect("tools write UTF-8")
}

pub(crate) fn git(arguments: &[&str]) -> Vec<String> {
    let names = run(Command::new("git").arg("-c").arg("core.quotePath=false").args(arguments));
    names.lines().map(str::to_owned).collect()
}

/// Every existing file that is in git or will be added.
pub(crate) fn tracked() -> Vec<String> {
    let mut files = git(&["ls-files", "--cached", "--others", "--exclude-standard"]);
    files.retain(|file| root().join(file).is_file());
    files
}
