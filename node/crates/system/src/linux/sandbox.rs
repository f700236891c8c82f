//! Landlock, which blocks a process's access to files and to the network.

use std::{
    fs,
    path::{Path, PathBuf},
};

use landlock::{
    ABI, Access, AccessFs, AccessNet, CompatLevel, Compatible, Ruleset, RulesetAttr, RulesetCreatedAttr,
    RulesetError, path_beneath_rules,
};

/// Folders with programs and their libraries.
const SYSTEM: [&str; 8] = [
    "/usr",
    "/lib",
    "/lib64",
    "/bin",
    "/etc/ld.so.cache",
    "/etc/localtime",
    "/proc",
    "/sys/devices/system/cpu",
];

/// Whether the kernel can block access to files.
pub(crate) fn can_block_files() -> bool {
    file_rules().and_then(Ruleset::create).is_ok()
}

/// Whether the kernel can block access to files and to the network.
pub(crate) fn can_block_network() -> bool {
    let rules = file_rules().and_then(|ruleset| ruleset.handle_access(AccessNet::from_all(ABI::V4)));
    rules.and_then(Ruleset::create).is_ok()
}

/// Allows this process only to read the system's programs and `read`, and to use `devices`.
pub(crate) fn restrict(read: &[PathBuf], devices: &[PathBuf]) -> Result<(), RulesetError> {
    let abi = ABI::V4;
    // Apply as many of these rules as the kernel supports.
    Ruleset::default()
        .set_compatibility(CompatLevel::BestEffort)
        .handle_access(AccessFs::from_all(abi))?
        .handle_access(AccessNet::from_all(abi))?
        .create()?
        .add_rules(path_beneath_rules(SYSTEM, AccessFs::from_read(abi)))?
        .add_rules(path_beneath_rules(read, AccessFs::from_read(abi)))?
        .add_rules(path_beneath_rules(devices, AccessFs::from_all(abi)))?
        .add_rules(path_beneath_rules(["/dev/null", "/dev/urandom"], AccessFs::from_all(abi)))?
        .restrict_self()?;
    Ok(())
}

/// Allows this process only to read the system's programs and `read`, and to change `write`. It keeps the network. An allowed folder
/// that contains `hidden` does not open the files there.
pub(crate) fn restrict_files(read: &[PathBuf], write: &[PathBuf], hidden: &Path) -> Result<(), RulesetError> {
    let abi = ABI::V4;
    let hidden = hidden.canonicalize().unwrap_or_else(|_| hidden.to_owned());
    let real = |path: &Path| path.canonicalize().ok();
    let read: Vec<_> =
        SYSTEM.map(Path::new).into_iter().chain(read.iter().map(PathBuf::as_path)).filter_map(real).collect();
    let write: Vec<_> = write.iter().map(PathBuf::as_path).filter_map(real).collect();
    let allowed = |paths: &[PathBuf]| paths.iter().flat_map(|path| around(path, &hidden)).collect::<Vec<_>>();
    // The node would follow a link to a file that this process cannot read, or wait for ever at a pipe.
    let special = AccessFs::MakeSym | AccessFs::MakeFifo | AccessFs::MakeChar | AccessFs::MakeBlock;
    Ruleset::default()
        .set_compatibility(CompatLevel::BestEffort)
        .handle_access(AccessFs::from_all(abi))?
        .create()?
        .add_rules(path_beneath_rules(allowed(&read), AccessFs::from_read(abi)))?
        // yt-dlp lists a folder of plugins, and fails if it cannot.
        .add_rules(path_beneath_rules(
            read.iter().filter(|path| hidden.starts_with(path)),
            AccessFs::ReadDir,
        ))?
        .add_rules(path_beneath_rules(allowed(&write), AccessFs::from_all(abi) & !special))?
        .add_rules(path_beneath_rules(["/dev/null", "/dev/random", "/dev/urandom"], AccessFs::from_all(abi)))?
        .restrict_self()?;
    Ok(())
}

/// The paths that cover everything in `path` except `hidden`. Landlock has no rules that deny.
fn around(path: &Path, hidden: &Path) -> Vec<PathBuf> {
    if !hidden.starts_with(path) {
        return vec![path.to_owned()];
    }
    let entries = fs::read_dir(path).into_iter().flatten().flatten().filter(|_| path != hidden);
    entries
        .filter(|entry| entry.file_type().is_ok_and(|kind| !kind.is_symlink()))
        .flat_map(|entry| around(&entry.path(), hidden))
        .collect()
}

fn file_rules() -> Result<Ruleset, RulesetError> {
    let ruleset = Ruleset::default().set_compatibility(CompatLevel::HardRequirement);
    ruleset.handle_access(AccessFs::from_all(ABI::V1))
}
