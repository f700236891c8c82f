//! Keeps yt-dlp loaded in a Python process that forks for each run.
//!
//! Most of the time of a short run would be spent on loading yt-dlp and the link patterns of its 1,800 extractors. Each version
//! in use has its own process, and so has each set of paths that its sandbox allows.
//! It exits when it has been idle for a while, which frees its memory.

use std::{
    ffi::{OsStr, OsString},
    io::{self, IoSlice},
    mem::MaybeUninit,
    os::{
        fd::{AsFd as _, OwnedFd},
        unix::{ffi::OsStrExt as _, fs::MetadataExt as _, net::UnixStream as Socket},
    },
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use futures::{
    FutureExt as _,
    future::{BoxFuture, Shared},
};
use horahora_protocol::Timestamp;
use parking_lot::Mutex;
use rustix::{
    net::{SendAncillaryBuffer, SendAncillaryMessage, SendFlags, sendmsg},
    pipe::{PipeFlags, pipe_with},
};
use tokio::{
    io::AsyncWriteExt as _,
    net::{UnixStream, unix::pipe::Receiver},
};

use super::{Sandbox, Workspace, driver, sandbox::NamedPath};
use crate::{
    clock,
    process::{ProcessError, Running, tail},
    tasks::Tasks,
    tools::Toolset,
};

/// Idle time after which the process exits.
const IDLE: Duration = Duration::from_secs(120);

/// Handle to the loaded yt-dlp. Cheap to clone.
#[derive(Debug, Clone)]
pub struct LoadedYtDlp {
    processes: Arc<Mutex<Vec<Process>>>,
    /// The node's data folder.
    data: Arc<Path>,
    tasks: Tasks,
}

/// The process that forks for each run.
#[derive(Debug)]
struct Process {
    /// The paths that yt-dlp was loaded from.
    python: PathBuf,
    ytdlp: OsString,
    allowed: Vec<AllowedPath>,
    running: Running,
    orders: Socket,
    complaints: Complaints,
    last_used: Timestamp,
}

/// A path with the number of its inode. The sandbox allows the inode, so a replaced file needs a new process.
type AllowedPath = (NamedPath, Option<u64>);

/// The last lines of the process's error output, available after it exits. They are needed only if a run does not start.
type Complaints = Shared<BoxFuture<'static, String>>;

/// The input of a run.
#[derive(Debug)]
pub struct RunOrder<'a> {
    /// Whether links may lead to this computer and its network.
    pub allow_private: bool,
    pub workspace: &'a Workspace,
    /// The admin's arguments for yt-dlp, which are also among `args`. The run can use the paths that they name.
    pub admin_args: &'a [String],
    /// A folder in the workspace.
    pub dir: &'a Path,
    /// Arguments for the driver.
    pub args: Vec<OsString>,
}

/// A run of yt-dlp. Dropping `dialog` ends it together with all processes that it started.
#[derive(Debug)]
pub struct Run {
    /// Connection to the driver: it sends lines and receives responses.
    pub dialog: UnixStream,
    /// Its error output.
    pub complaints: Receiver,
    /// The reason why yt-dlp could not be loaded. Pending while it is loaded.
    pub load_error: Complaints,
}

impl LoadedYtDlp {
    /// Creates a handle. yt-dlp is loaded at the first run.
    #[must_use]
    pub(in crate::tools) fn new(data: &Path, tasks: &Tasks) -> Self {
        Self { processes: Arc::default(), data: data.into(), tasks: tasks.clone() }
    }

    /// Starts a run. Loads yt-dlp first if necessary.
    ///
    /// # Errors
    /// If Python could not be started.
    pub async fn run(&self, tools: &Toolset, order: &RunOrder<'_>) -> Result<Run, ProcessError> {
        let mut run = self.fork(tools, order)?;
        run.dialog.write_all(&order.bytes()).await?;
        Ok(run)
    }

    fn fork(&self, tools: &Toolset, order: &RunOrder<'_>) -> Result<Run, ProcessError> {
        let with_inode = |named: NamedPath| {
            named.create();
            let inode = named.path.metadata().ok().map(|found| found.ino());
            (named, inode)
        };
        let allowed: Vec<_> = NamedPath::all_in(order.admin_args).into_iter().map(with_inode).collect();
        let mut processes = self.processes.lock();
        processes.retain_mut(|known| known.running.is_running());
        let is_usable = |known: &Process| {
            known.python == tools.python && known.ytdlp == tools.overlay() && known.allowed == allowed
        };
        let index = processes.iter().position(is_usable).unwrap_or(processes.len());
        if index == processes.len() {
            processes.push(Process::start(tools, &self.data, order.workspace, allowed)?);
            self.end_when_idle();
        }
        processes[index].last_used = clock::steady();
        Ok(processes[index].fork()?)
    }

    fn end_when_idle(&self) {
        let processes = Arc::downgrade(&self.processes);
        self.tasks.spawn("yt-dlp", async move {
            loop {
                tokio::time::sleep(IDLE).await;
                let Some(processes) = processes.upgrade() else { return };
                let mut processes = processes.lock();
                processes
                    .retain(|known| u128::from(clock::steady().ms_since(known.last_used)) < IDLE.as_millis());
                if processes.is_empty() {
                    return;
                }
            }
        });
    }
}

impl RunOrder<'_> {
    /// The input in the format that the driver reads: see `serve.py` there.
    fn bytes(&self) -> Vec<u8> {
        let flag = OsStr::new(if self.allow_private { "1" } else { "" });
        let parts = [flag, self.dir.as_os_str()].into_iter().chain(self.args.iter().map(OsString::as_os_str));
        let parts: Vec<u8> = parts.flat_map(|part| part.as_bytes().iter().copied().chain([0])).collect();
        [format!("{:08x}", parts.len()).as_bytes(), &parts].concat()
    }
}

impl Process {
    fn start(
        tools: &Toolset,
        data: &Path,
        workspace: &Workspace,
        allowed: Vec<AllowedPath>,
    ) -> Result<Self, ProcessError> {
        let Workspace { plugins, temporary, cache, jobs } = workspace;
        // Python keeps the compiled plugins beside their code.
        let sandbox = Sandbox { data, temporary, cache, writable: &[jobs, plugins] };
        let named: Vec<_> = allowed.iter().map(|(named, _)| named.clone()).collect();
        let (orders, theirs) = Socket::pair()?;
        let inherited = std::env::var_os("PATH").unwrap_or_default();
        let path =
            std::env::join_paths(std::iter::once(tools.bin.clone()).chain(std::env::split_paths(&inherited)));
        let mut running = driver(sandbox.python_with(tools, &named), tools, plugins)
            .dir(temporary)
            .args(["serve"])
            .env("PATH", path.unwrap_or_default())
            // The node installs a fixed version of Deno.
            .env("DENO_NO_UPDATE_CHECK", "1")
            .connected(theirs.into())
            .start()?;
        let (_, stderr) = running.pipes();
        let complaints = async move { tail(stderr, |_| false).await }.boxed().shared();
        let (python, ytdlp) = (tools.python.clone(), tools.overlay());
        Ok(Self { python, ytdlp, allowed, running, orders, complaints, last_used: clock::steady() })
    }

    fn fork(&self) -> io::Result<Run> {
        let (dialog, theirs) = Socket::pair()?;
        let (complaints, their_complaints) = pipe_with(PipeFlags::CLOEXEC)?;
        self.send(&theirs.into(), &their_complaints)?;
        dialog.set_nonblocking(true)?;
        Ok(Run {
            dialog: UnixStream::from_std(dialog)?,
            complaints: Receiver::from_owned_fd(complaints)?,
            load_error: self.complaints.clone(),
        })
    }

    fn send(&self, dialog: &OwnedFd, complaints: &OwnedFd) -> io::Result<()> {
        let ends = [dialog.as_fd(), complaints.as_fd()];
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(2))];
        let mut attached = SendAncillaryBuffer::new(&mut space);
        attached.push(SendAncillaryMessage::ScmRights(&ends));
        sendmsg(&self.orders, &[IoSlice::new(b"r")], &mut attached, SendFlags::NOSIGNAL)?;
        Ok(())
    }
}
