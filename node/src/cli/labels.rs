//! Values of the API as text for people. `--json` prints the values themselves.

/// The state of a video, job or request, as the pages name it.
pub(super) fn state(name: &str) -> &str {
    match name {
        "needs-operator" => "action needed",
        "done" => "complete",
        "gone" => "missing",
        "refused" => "skipped",
        other => other,
    }
}

/// The deleted videos within a list of counts. Most lists have none.
pub(super) fn deleted(videos: u64) -> String {
    if videos == 0 { String::new() } else { format!("{videos} deleted, ") }
}

/// The same for the videos that are left out on purpose.
pub(super) fn skipped(videos: u64) -> String {
    if videos == 0 { String::new() } else { format!("{videos} skipped, ") }
}

/// The kind of a job.
pub(super) fn job(kind: &str) -> &str {
    match kind {
        "list" => "list videos",
        "capture" => "download",
        "rendition" => "encode",
        "keep" => "copy to this node",
        "look" => "check for changes",
        other => other,
    }
}

/// The part of a video that a node stores.
pub(super) fn copy(held: &str) -> &str {
    match held {
        "whole" => "complete",
        "part" => "partial",
        other => other,
    }
}

/// The restrictions under which ffmpeg runs.
pub(super) fn sandbox(strength: &str) -> &str {
    match strength {
        "whole" => "ffmpeg has only its own files and no network",
        "files" => "ffmpeg has only its own files, but can use the network",
        "limits" => "ffmpeg has only limits for memory and time",
        other => other,
    }
}

/// Replaces the line breaks and terminal codes in text from sites, users and other nodes.
pub(super) fn one_line(text: &str) -> String {
    text.replace(char::is_control, " ")
}
