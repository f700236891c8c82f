//! One run of yt-dlp's driver script. Reads its events line by line, and allows each request to a site.

use std::{
    ffi::OsString,
    path::{Path, PathBuf},
    pin::{Pin, pin},
    time::Duration,
};

use horahora_protocol::{Timestamp, missing::Part};
use horahora_storage::tables::{Code, Failure};
use horahora_system::{
    clock,
    process::{Folders, Lines, ProcessError, tail},
    read_text, secrets,
    settings::SourceOptions,
    tools::{
        Toolset,
        ytdlp::{LoadedYtDlp, Run, RunOrder, Workspace},
    },
};
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::Value;
use tokio::{
    io::AsyncWriteExt,
    net::unix::{OwnedReadHalf, OwnedWriteHalf},
    sync::mpsc::Sender,
    time::timeout,
};

use super::{CreatorProfile, failure::ReportedFailure, listed_item::ListedItem, parts::ReportedPart};
use crate::{anthology::Anthology, cookies::Cookies, site};

/// Time limit of a run. It is enough for a 12 h stream that is downloaded at playback speed.
const TIMEOUT_MS: u64 = 12 * 3_600_000;
/// Time limit without any output. The driver's sockets time out after 20 s, and retry a few times.
const SILENCE: Duration = Duration::from_secs(600);
/// Time to wait for the error message of loading yt-dlp. There is none if the run itself ended without output.
const LOAD_ERROR: Duration = Duration::from_secs(1);

/// An event of the driver, which is a line of JSON. Its `__init__.py` describes the fields.
#[derive(Debug, Deserialize)]
#[serde(tag = "t", rename_all = "lowercase")]
pub(super) enum Event {
    Ask {
        url: String,
    },
    Inspected {
        kind: String,
        extractor: Option<String>,
        site: Option<String>,
        id: Option<String>,
    },
    Source {
        #[serde(default)]
        title: Value,
        #[serde(default)]
        count: Value,
        #[serde(default)]
        skipped: u64,
        /// The extractor and the availability, in the fields of info.json.
        #[serde(default)]
        about: Value,
        /// The ID of the list's creator.
        #[serde(default)]
        channel: Value,
        /// Whether new videos can follow any number of old ones.
        #[serde(default)]
        hides_new: bool,
    },
    /// An entry that the list has had before.
    Repeated,
    Creator(CreatorProfile),
    /// A nested list was opened.
    List {
        /// Number of entries that it adds to the count of the source.
        #[serde(default)]
        more: i64,
    },
    /// The list can continue with the videos that were uploaded before this Unix time.
    Position {
        before: u64,
    },
    Item(ListedItem),
    /// A part of the list that cannot be archived.
    Unusable {
        #[serde(default)]
        title: Value,
        #[serde(default)]
        reason: Value,
    },
    /// The parts of a video on Bilibili. A download waits for [`Child::choose_part`].
    Anthology(Anthology),
    Names {
        names: Vec<(String, String)>,
        /// Data from the site, in the fields of info.json.
        #[serde(default)]
        about: Value,
    },
    Progress(Progress),
    Done {
        /// The files of each part of the video.
        media: Vec<Vec<PathBuf>>,
        info: Option<PathBuf>,
        missing: Vec<ReportedPart>,
    },
    Failure(ReportedFailure),
}

impl Event {
    /// Reads a line. Returns `None` if it is not an event, because extractors may print other text.
    pub(super) fn read(line: &str) -> Option<Self> {
        parse(line)
    }
}

/// An event that follows [`Event::Done`].
#[derive(Debug, Deserialize)]
#[serde(tag = "t", rename_all = "lowercase")]
pub(super) enum PartEvent {
    Ask { url: String },
    Fetching { part: Part },
    Part(ReportedPart),
    Failure { kind: Code },
}

/// An event about the run itself.
#[derive(Debug, Deserialize)]
#[serde(tag = "t", rename_all = "lowercase")]
enum RunEvent {
    Warning { message: String },
    Redirect { url: String },
    End,
}

fn parse<E: DeserializeOwned>(line: &str) -> Option<E> {
    serde_json::from_value(read_text::json(line.as_bytes()).ok()?).ok()
}

#[derive(Debug, Deserialize)]
pub(super) struct Progress {
    pub file: String,
    pub bytes: u64,
    pub total: Option<f64>,
    pub files: u32,
    pub part: Option<u64>,
    pub parts: Option<u64>,
}

/// A task for the driver.
#[derive(Debug, Clone, Copy)]
pub(super) struct Order<'a> {
    /// `list`, `fetch`, `inspect` or `creator`.
    pub mode: &'a str,
    /// Number of videos to skip at the start of a list.
    pub skip: usize,
    /// Maximum number of videos in a list.
    pub most: usize,
    /// Working folder.
    pub dir: &'a Path,
    /// Additional arguments for yt-dlp.
    pub args: &'a [OsString],
    pub urls: &'a [&'a str],
}

/// A running driver. Dropping it stops the process.
pub(super) struct Child {
    lines: Lines<OwnedReadHalf>,
    input: OwnedWriteHalf,
    complaints: Pin<Box<dyn Future<Output = String> + Send>>,
    complained: Option<String>,
    /// Whether the driver reported the end of its events.
    ended: bool,
    began: Timestamp,
    /// The folders given to the driver. They are removed from its messages.
    folders: Folders,
    /// Temporary cookie file, which is deleted with this value.
    cookies: Option<Cookies>,
    /// Receives yt-dlp's warnings.
    pub warnings: Option<Sender<String>>,
    /// The standard link to which the last redirect has led.
    pub target: Option<String>,
}

impl Child {
    pub(super) async fn start(
        ytdlp: &LoadedYtDlp,
        tools: &Toolset,
        options: &SourceOptions,
        workspace: &Workspace,
        order: Order<'_>,
    ) -> Result<Self, Failure> {
        let url = order.urls.first().copied().unwrap_or_default();
        let (site_args, cookies) = site::args(options, url, order.dir)?;
        let numbers = [order.skip.to_string(), order.most.to_string()];
        let mut args: Vec<OsString> = vec![order.mode.into()];
        args.extend(numbers.map(OsString::from));
        args.push(order.dir.into());
        args.extend_from_slice(order.args);
        args.extend(["--plugin-dirs".into(), workspace.plugins.clone().into()]);
        if let Some(proxy) = site::proxy(options, url) {
            args.extend(["--proxy".into(), proxy.into()]);
        }
        args.extend(site_args);
        args.extend(options.ytdlp_args.iter().map(OsString::from));
        args.push("--".into());
        args.extend(order.urls.iter().map(OsString::from));
        let order = RunOrder {
            allow_private: options.allow_private,
            workspace,
            admin_args: &options.ytdlp_args,
            dir: order.dir,
            args,
        };
        let folders = Folders::of(order.args.iter().map(OsString::as_os_str).chain([order.dir.as_os_str()]));
        let Run { dialog, complaints, load_error } = ytdlp.run(tools, &order).await.map_err(broken)?;
        let (output, input) = dialog.into_split();
        Ok(Self {
            lines: Lines::new(output),
            input,
            complaints: Box::pin(async move {
                let printed = tail(complaints, |_| false).await;
                // If yt-dlp could not be loaded, the run has no output. The error is then in the output of the loading
                // process.
                let reason = async { if printed.is_empty() { load_error.await } else { printed.clone() } };
                timeout(LOAD_ERROR, reason).await.unwrap_or(printed.clone())
            }),
            complained: None,
            ended: false,
            began: clock::steady(),
            folders,
            cookies,
            warnings: None,
            target: None,
        })
    }

    /// Returns the next event, or `None` at the end.
    pub(super) async fn next(&mut self) -> Result<Option<Event>, Failure> {
        let mut event = self.next_with(Event::read).await?;
        if let Some(Event::Failure(ReportedFailure { message, .. })) = &mut event {
            *message = self.folders.hide(message);
        }
        Ok(event)
    }

    /// Returns the next event after [`Event::Done`], or `None` at the end.
    pub(super) async fn next_about_parts(&mut self) -> Result<Option<PartEvent>, Failure> {
        let mut event = self.next_with(parse).await?;
        if let Some(PartEvent::Part(ReportedPart { details, .. })) = &mut event {
            *details = self.folders.hide(details);
        }
        Ok(event)
    }

    async fn next_with<E>(&mut self, read: fn(&str) -> Option<E>) -> Result<Option<E>, Failure> {
        let Self { lines, input, complaints, complained, ended, began, cookies, warnings, target, .. } = self;
        let left = TIMEOUT_MS.saturating_sub(clock::steady().ms_since(*began));
        let work = async {
            loop {
                let mut line = pin!(lines.next());
                let line = loop {
                    tokio::select! {
                        line = &mut line => break line,
                        told = complaints.as_mut(), if complained.is_none() => *complained = Some(told),
                    }
                };
                let line = line?;
                match (parse(&line), read(&line)) {
                    (Some(RunEvent::End), _) => {
                        *ended = true;
                        return None;
                    }
                    (Some(RunEvent::Warning { message }), _) => {
                        cookies.iter().for_each(|cookies| cookies.note_warning(&message));
                        tracing::debug!("yt-dlp warns: {}", secrets::hide(&message));
                        // The first warnings are enough if the channel is full.
                        let _ = warnings.as_ref().map(|warnings| warnings.try_send(message));
                    }
                    (Some(RunEvent::Redirect { url }), _) => {
                        let link = crate::standard_link(&url);
                        let reply = format!("{}\n", Value::from(link.as_str()));
                        *target = Some(link);
                        input.write_all(reply.as_bytes()).await.ok()?;
                    }
                    (None, Some(event)) => return Some(event),
                    // Extractors may print other text.
                    (None, None) => {}
                }
            }
        };
        within(SILENCE.min(Duration::from_millis(left)), work).await
    }

    /// Allows the request to a site that the driver is waiting to send.
    pub(super) async fn allow_request(&mut self) -> Result<(), Failure> {
        let said = self.input.write_all(b"\n").await;
        said.map_err(|error| broken(ProcessError::Io(error)))
    }

    /// Replies to [`Event::Anthology`].
    pub(super) async fn choose_part(&mut self, cid: u64, id: &str) -> Result<(), Failure> {
        let written = self.input.write_all(format!("{cid} {id}\n").as_bytes()).await;
        written.map_err(|error| broken(ProcessError::Io(error)))
    }

    /// Waits until the driver has stopped.
    pub(super) async fn finish(mut self) -> Result<(), Failure> {
        let complaints = match self.complained.take() {
            Some(told) => told,
            None if self.ended => String::new(),
            None => within(SILENCE, self.complaints).await?,
        };
        // The process uses its working folder until it has stopped.
        within(SILENCE, async { while self.lines.next().await.is_some() {} }).await?;
        if self.ended {
            Ok(())
        } else {
            Err(broken(ProcessError::EndedEarly(self.folders.hide(&complaints))))
        }
    }
}

async fn within<T>(limit: Duration, work: impl Future<Output = T>) -> Result<T, Failure> {
    timeout(limit, work).await.map_err(|_| broken(ProcessError::TimedOut(limit)))
}

fn broken(error: ProcessError) -> Failure {
    match error {
        ProcessError::TimedOut(_) => {
            Failure::new(Code::Transient, format!("The site was too slow: {error}."))
        }
        ProcessError::EndedEarly(tail) => {
            let last = tail.lines().next_back().unwrap_or_default();
            let why = format!(
                "yt-dlp does not run on this node. The node checks it and repairs it automatically if necessary. ({last})"
            );
            Failure::new(Code::ToolBroken, why)
        }
        error => Failure::new(Code::ToolBroken, format!("Could not run yt-dlp: {error}")),
    }
}
