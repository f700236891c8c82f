//! The page with a user's uploads.

use askama::Template;

use crate::{Frame, GroupChoice, StateView};

#[derive(Debug, Clone, Default)]
pub struct UploadPage {
    pub frame: Frame,
    pub error: Option<String>,
    /// The viewer's uploads, newest first.
    pub rows: Vec<UploadRow>,
}

/// The form for files.
#[derive(Debug, Clone, Default)]
pub struct UploadForm {
    /// Whether the viewer can upload files.
    pub may: bool,
    /// Whether the viewer's files need approval.
    pub waits: bool,
    /// Groups to which the videos can be added.
    pub groups: Vec<GroupChoice>,
}

/// An uploaded file, or one that is being uploaded.
#[derive(Debug, Clone, Default)]
pub struct UploadRow {
    pub id: String,
    /// The file's name.
    pub file: String,
    /// Empty if the title is missing.
    pub title: String,
    pub description: String,
    pub tags: Vec<String>,
    pub by: String,
    pub when: String,
    /// `4.1 MB`
    pub size: String,
    /// The name of the video's audience. `None` if the file does not become a video.
    pub audience: Option<String>,
    /// 0 to 1 during the upload.
    pub progress: Option<f64>,
    /// Whether the title is missing.
    pub untitled: bool,
    /// Whether the state still changes automatically.
    pub moves: bool,
    /// Whether the details can be changed.
    pub edits: bool,
    /// Link to the video, once the file is archived.
    pub href: Option<String>,
    /// The ID and the page of the missing video as which the file is offered.
    pub candidate: Option<(String, String)>,
    pub state: StateView,
    pub detail: String,
}

impl UploadRow {
    /// The tags as text for a form.
    pub(crate) fn tag_text(&self) -> String {
        self.tags.join(", ")
    }

    pub(crate) fn name(&self) -> &str {
        if self.title.is_empty() { &self.file } else { &self.title }
    }
}

#[derive(Template)]
#[template(path = "upload.html")]
struct Full<'a> {
    page: &'a UploadPage,
    here: &'static str,
}

#[derive(Template)]
#[template(path = "upload_rows.html")]
struct Rows<'a> {
    page: &'a UploadPage,
}

pub fn upload(page: &UploadPage) -> String {
    crate::render(&Full { page, here: "library" })
}

/// The part that is updated while the page is open.
pub fn upload_live(page: &UploadPage) -> String {
    crate::render(&Rows { page })
}
