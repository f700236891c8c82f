//! The Python code for yt-dlp: the driver that runs it, and plugins that fix or add sites.

use horahora_system::tools::ytdlp::Scripts;

macro_rules! files {
    ($folder:literal: $($name:literal),+) => {
        &[$(($name, include_str!(concat!("../python/", $folder, "/", $name)))),+]
    };
}

/// `horahora_driver/__init__.py` describes the driver's arguments and events.
pub static SCRIPTS: Scripts = Scripts {
    driver: files!(
        "driver":
        "__main__.py",
        "horahora_driver/__init__.py",
        "horahora_driver/attachments.py",
        "horahora_driver/canned.py",
        "horahora_driver/client.py",
        "horahora_driver/command.py",
        "horahora_driver/creators.py",
        "horahora_driver/events.py",
        "horahora_driver/failures.py",
        "horahora_driver/fetch.py",
        "horahora_driver/gaps.py",
        "horahora_driver/hooks.py",
        "horahora_driver/links.py",
        "horahora_driver/lists.py",
        "horahora_driver/metadata.py",
        "horahora_driver/order.py",
        "horahora_driver/originals.py",
        "horahora_driver/outside.py",
        "horahora_driver/parts.py",
        "horahora_driver/patterns.py",
        "horahora_driver/resume.py",
        "horahora_driver/run.py",
        "horahora_driver/self_test.py",
        "horahora_driver/serve.py",
        "horahora_driver/values.py"
    ),
    extractors: files!(
        "plugins/horahora/yt_dlp_plugins/extractor":
        "_bilibili_api.py",
        "_bilibili_comments.py",
        "_bilibili_danmaku.py",
        "_bilibili_danmaku_formats.py",
        "_bilibili_parts.py",
        "bilibili_mobile.py",
        "bilibili_search.py",
        "bilibili_space.py",
        "bilibili_video.py",
        "niconico_lists.py",
        "niconico_recent.py",
        "niconico_user.py",
        "niconico_video.py",
        "web_archives.py"
    ),
};
