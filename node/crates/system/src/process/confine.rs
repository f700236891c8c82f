//! Sandbox for child processes. It limits ffmpeg's access to files, the network and memory, and lowers its priority. For yt-dlp, it
//! limits only the files.
//!
//! The node starts itself as `horahora confine … -- PROGRAM ARGS`. That process drops its privileges with Landlock and resource
//! limits, ties its life to that of the node, and then becomes the program. This avoids unsafe code between fork and exec. On
//! kernels without Landlock, the resource limits and ffmpeg's own whitelists still apply.

use std::{
    convert::Infallible,
    ffi::OsString,
    os::unix::process::CommandExt,
    path::{Path, PathBuf},
};

use clap::Args;
use rustix::process::{Pid, Resource, Rlimit, getppid, nice, setrlimit};
use serde::Serialize;

use crate::linux::{
    memory_file::is_memory_file,
    process::{OWN_PROGRAM, end_with_parent},
    sandbox,
};

/// Amount by which the priority of a sandboxed program is lowered, see nice(2).
const NICER: i32 = 10;

/// Resources that a sandboxed program can use.
#[derive(Debug, Clone, Args)]
pub struct Confinement {
    /// Files and folders that it can read
    #[arg(long)]
    read: Vec<PathBuf>,
    /// Devices that it can use
    #[arg(long)]
    device: Vec<PathBuf>,
    /// Files and folders that it can change
    #[arg(long, requires = "hidden")]
    write: Vec<PathBuf>,
    /// Limit only its files, and keep this folder closed even if a folder above it is allowed
    #[arg(long)]
    hidden: Option<PathBuf>,
    /// Maximum address space in bytes
    #[arg(long)]
    memory: u64,
    /// Process ID of the node. The program ends with it
    #[arg(long)]
    parent: i32,
    /// Maximum size of its output file in bytes
    #[arg(long, default_value_t = 0)]
    output: u64,
}

/// The sandbox features that this computer's kernel supports.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Strength {
    /// Blocks access to other files and to the network.
    Whole,
    /// Blocks access to other files.
    Files,
    /// Limits only memory and time, because the kernel has no Landlock.
    Limits,
}

impl Strength {
    /// The features on this computer.
    #[must_use]
    pub fn here() -> Self {
        if sandbox::can_block_network() {
            Self::Whole
        } else if sandbox::can_block_files() {
            Self::Files
        } else {
            Self::Limits
        }
    }
}

/// Arguments of `horahora confine`.
#[derive(Debug, Args)]
pub struct ConfineArgs {
    #[command(flatten)]
    confinement: Confinement,
    /// Program and arguments
    #[arg(last = true, required = true)]
    command: Vec<OsString>,
}

impl Confinement {
    /// Allows reading below `read`, writing to its pipes and up to `memory` bytes of memory. Everything else is blocked.
    #[must_use]
    pub fn reading(read: &[&Path], memory: u64) -> Self {
        let parent = std::process::id().cast_signed();
        let read = read.iter().map(|path| path.to_path_buf()).collect();
        Self { read, device: Vec::new(), write: Vec::new(), hidden: None, memory, parent, output: 0 }
    }

    /// Allows reading below `read`, changes below `write`, the network and any amount of memory. The folder `hidden` is closed,
    /// except for the parts that these lists name.
    #[must_use]
    pub fn of_files(read: Vec<PathBuf>, write: Vec<PathBuf>, hidden: &Path) -> Self {
        // The program can start in another folder.
        let hidden = std::path::absolute(hidden).unwrap_or_else(|_| hidden.to_owned());
        Self { read, write, hidden: Some(hidden), ..Self::reading(&[], 0) }
    }

    /// Also allows devices. Missing ones are ignored.
    #[must_use]
    pub fn using(mut self, devices: &[&str]) -> Self {
        self.device = devices.iter().map(PathBuf::from).collect();
        self
    }

    /// Allows writing up to this number of bytes to its output file.
    #[must_use]
    pub fn writing(mut self, bytes: u64) -> Self {
        self.output = bytes;
        self
    }

    /// Removes and returns a readable file in memory. Landlock does not restrict such files, and refuses rules for them.
    pub(super) fn take_memory_file(&mut self) -> Option<PathBuf> {
        let index = self.read.iter().position(|path| is_memory_file(path))?;
        Some(self.read.remove(index))
    }

    pub(super) fn command(&self, program: &Path) -> tokio::process::Command {
        let mut command = tokio::process::Command::new(OWN_PROGRAM);
        // A preloaded library may need files that the sandbox blocks.
        command.arg0("horahora").env_remove("LD_PRELOAD");
        // The node's settings can have its token and passwords.
        for (name, _) in
            std::env::vars_os().filter(|(name, _)| name.as_encoded_bytes().starts_with(b"HORAHORA_"))
        {
            command.env_remove(name);
        }
        command.arg("confine").arg("--memory").arg(self.memory.to_string());
        command.arg("--parent").arg(self.parent.to_string());
        command.arg("--output").arg(self.output.to_string());
        for path in self.read.iter().map(PathBuf::as_path).chain([program]) {
            command.arg("--read").arg(path);
        }
        for path in &self.device {
            command.arg("--device").arg(path);
        }
        for path in &self.write {
            command.arg("--write").arg(path);
        }
        if let Some(path) = &self.hidden {
            command.arg("--hidden").arg(path);
        }
        command.arg("--").arg(program);
        command
    }
}

/// Drops the privileges and runs the program. Returns only if this fails.
///
/// # Errors
/// If a limit could not be set or the program could not be started.
pub fn exec(args: &ConfineArgs) -> anyhow::Result<Infallible> {
    end_with_parent()?;
    anyhow::ensure!(getppid() == Pid::from_raw(args.confinement.parent), "the node is no longer running");
    let limit = |value| Rlimit { current: Some(value), maximum: Some(value) };
    let Confinement { read, device, write, hidden, memory, output, .. } = &args.confinement;
    setrlimit(Resource::Core, limit(0))?;
    if let Some(hidden) = hidden {
        sandbox::restrict_files(read, write, hidden)?;
    } else {
        setrlimit(Resource::As, limit(*memory))?;
        setrlimit(Resource::Fsize, limit(*output))?;
        // The web interface, playback and other programs have priority.
        nice(NICER)?;
        sandbox::restrict(read, device)?;
    }
    let (program, rest) = args.command.split_first().expect("clap requires one");
    Err(std::process::Command::new(program).args(rest).exec().into())
}
