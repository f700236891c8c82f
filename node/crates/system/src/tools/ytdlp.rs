//! The Python code for yt-dlp: the driver that runs it, and plugins that fix or add sites.

use std::{
    io,
    path::{Path, PathBuf},
};

mod loaded;

pub use loaded::{LoadedYtDlp, Run, RunOrder};

/// The program that runs yt-dlp. It writes events and failures as lines of JSON. `driver.py` describes their format.
pub const DRIVER: &str = concat!(
    include_str!("ytdlp/patterns.py"),
    "\n\n",
    include_str!("ytdlp/outside.py"),
    "\n\n",
    include_str!("ytdlp/values.py"),
    "\n\n",
    include_str!("ytdlp/failures.py"),
    "\n\n",
    include_str!("ytdlp/lists.py"),
    "\n\n",
    include_str!("ytdlp/parts.py"),
    "\n\n",
    include_str!("ytdlp/originals.py"),
    "\n\n",
    include_str!("ytdlp/resume.py"),
    "\n\n",
    include_str!("ytdlp/attachments.py"),
    "\n\n",
    include_str!("ytdlp/driver.py"),
    "\n\n",
    include_str!("ytdlp/serve.py")
);
const PACKAGE: &str = "horahora/yt_dlp_plugins/extractor";
const FILES: [(&str, &str); 8] = [
    (
        "bilibili_danmaku.py",
        include_str!("ytdlp/plugins/horahora/yt_dlp_plugins/extractor/bilibili_danmaku.py"),
    ),
    (
        "bilibili_mobile.py",
        include_str!("ytdlp/plugins/horahora/yt_dlp_plugins/extractor/bilibili_mobile.py"),
    ),
    (
        "bilibili_search.py",
        include_str!("ytdlp/plugins/horahora/yt_dlp_plugins/extractor/bilibili_search.py"),
    ),
    ("bilibili_space.py", include_str!("ytdlp/plugins/horahora/yt_dlp_plugins/extractor/bilibili_space.py")),
    ("web_archives.py", include_str!("ytdlp/plugins/horahora/yt_dlp_plugins/extractor/web_archives.py")),
    ("niconico_user.py", include_str!("ytdlp/plugins/horahora/yt_dlp_plugins/extractor/niconico_user.py")),
    ("niconico_lists.py", include_str!("ytdlp/plugins/horahora/yt_dlp_plugins/extractor/niconico_lists.py")),
    (
        "niconico_recent.py",
        include_str!("ytdlp/plugins/horahora/yt_dlp_plugins/extractor/niconico_recent.py"),
    ),
];

/// Writes the plugins to the data folder. Returns the folder for yt-dlp's option `--plugin-dirs`.
pub fn write_plugins(data: &Path) -> io::Result<PathBuf> {
    let root = data.join("yt-dlp-plugins");
    // Delete the plugins of earlier versions, because yt-dlp would load them as well.
    match std::fs::remove_dir_all(&root) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let package = root.join(PACKAGE);
    std::fs::create_dir_all(&package)?;
    for (name, text) in FILES {
        std::fs::write(package.join(name), text)?;
    }
    Ok(root)
}
