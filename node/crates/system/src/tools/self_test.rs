//! Tests the tools with real work: ffmpeg encodes a frame, and Deno runs a script. `--version` also works where those fail.
//!
//! The tests are child processes of the node. They therefore have the restrictions of its service, which a command in a terminal
//! does not have.

use std::{
    path::{Path, PathBuf},
    sync::{Arc, OnceLock},
    time::Duration,
};

use parking_lot::Mutex;

use super::{ToolFault, Toolset, hardware::FFMPEG_MEMORY, ytdlp::Sandbox};
use crate::{
    file_system,
    process::{Confinement, Invocation},
};

const CHECK_DENO: &str = include_str!("check_deno.py");
/// Two frames, so that the encoder also predicts one from the other.
const FRAMES: &str = "testsrc2=s=320x180:r=25:d=0.08";
/// The header of the result has less than 1,000 bytes, and the frames have several thousand.
const MIN_OUTPUT_BYTES: usize = 1_500;
const MAX_OUTPUT_BYTES: usize = 1 << 20;
/// A test takes a tenth of a second, but its program may have to be read from a sleeping disk.
const TIME_LIMIT: Duration = Duration::from_secs(60);

pub type TestResult = Result<(), ToolFault>;

/// The test and its latest result. Cheap to clone.
#[derive(Debug, Clone)]
pub(super) struct SelfTest(Arc<Inner>);

#[derive(Debug, Default)]
struct Inner {
    /// The node's data folder.
    data: PathBuf,
    encoder_args: OnceLock<Vec<String>>,
    latest: Mutex<Option<TestResult>>,
    /// Many requests must not start many programs at once.
    running: tokio::sync::Mutex<()>,
}

impl SelfTest {
    pub(super) fn new(data: &Path) -> Self {
        Self(Arc::new(Inner { data: data.to_owned(), ..Inner::default() }))
    }

    /// Makes the test encode with these arguments of ffmpeg. They come from a higher layer, and are set once.
    pub(super) fn set_encoder_args(&self, args: Vec<String>) {
        self.0.encoder_args.get_or_init(|| args);
    }

    /// Runs the test. Logs a fault that is new.
    pub(super) async fn run(&self, tools: &Toolset) -> TestResult {
        let _running = self.0.running.lock().await;
        let result = self.test(tools).await;
        let before = self.0.latest.lock().replace(result.clone());
        if let Err(fault) = &result
            && before.as_ref() != Some(&result)
        {
            tracing::error!("the test of the tools failed: {fault}");
        }
        result
    }

    pub(super) fn latest(&self) -> Option<TestResult> {
        self.0.latest.lock().clone()
    }

    async fn test(&self, tools: &Toolset) -> TestResult {
        if file_system::is_noexec(&tools.ffmpeg) {
            return Err(ToolFault::NoExec);
        }
        let sandbox = || Confinement::reading(&[&tools.bin], FFMPEG_MEMORY);
        if let Some(args) = self.0.encoder_args.get() {
            let ffmpeg = Invocation::new(&tools.ffmpeg)
                .args(["-nostdin", "-v", "error", "-f", "lavfi", "-i", FRAMES])
                .args(args)
                .args(["pipe:1"]);
            if output("ffmpeg", ffmpeg.confined(sandbox())).await?.len() < MIN_OUTPUT_BYTES {
                return Err(ToolFault::Broken {
                    tool: "ffmpeg",
                    why: "the test frame is missing".to_owned(),
                });
            }
        }
        output("ffprobe", Invocation::new(&tools.ffprobe).args(["-version"]).confined(sandbox())).await?;
        let folder = tempfile::TempDir::with_prefix("horahora-check-")
            .map_err(|error| ToolFault::of("Deno", &error.into()))?;
        let python = Sandbox::for_test(&self.0.data, folder.path()).python(tools);
        output("Deno", python.args(["-c", CHECK_DENO]).dir(folder.path())).await.map(drop)
    }
}

async fn output(tool: &'static str, program: Invocation) -> Result<Vec<u8>, ToolFault> {
    program.output(TIME_LIMIT, MAX_OUTPUT_BYTES).await.map_err(|error| ToolFault::of(tool, &error))
}
