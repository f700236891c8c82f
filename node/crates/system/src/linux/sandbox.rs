//! Landlock, which blocks a process's access to files and to the network.

use std::path::PathBuf;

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

fn file_rules() -> Result<Ruleset, RulesetError> {
    let ruleset = Ruleset::default().set_compatibility(CompatLevel::HardRequirement);
    ruleset.handle_access(AccessFs::from_all(ABI::V1))
}
