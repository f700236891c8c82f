//! Decides which links of a table's row are meant. Tables of videos often also link to each uploader, and a request for that
//! link would archive a whole channel.

use horahora_sources::sites::{self, SitePage};
use horahora_system::links;

use crate::folder::link_of_id;

/// Parts of the names of columns, in lower case. The first match counts, as in `video_author`.
const NAMES: [(Role, &str); 3] = [
    (Role::Image, "thumb avatar image サムネ 封面 头像"),
    (
        Role::Creator,
        "uploader channel creator author owner artist profile user 投稿者 チャンネル ユーザ 作者 up主 频道 主页",
    ),
    (Role::Video, "video original reupload mirror 動画 転載 视频 转载"),
];

/// The content of a column, according to its name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
enum Role {
    Image,
    Creator,
    Video,
    #[default]
    Unknown,
}

#[derive(Debug, Clone, Copy, Default)]
struct Column {
    role: Role,
    has_links: bool,
    /// Whether most of its cells are ids or links. In other columns, a word only looks like an id.
    has_ids: bool,
}

#[derive(Debug)]
pub(super) struct Columns {
    all: Vec<Column>,
    /// Number of columns that can name the subject of a row.
    pub(super) candidates: usize,
}

/// The links of a row.
#[derive(Debug, Default)]
pub(super) struct RowLinks {
    pub(super) wanted: Vec<String>,
    /// Links to creators and lists, which only describe the row's video.
    pub(super) related: Vec<String>,
    /// Links that can lead to a video or to a channel.
    pub(super) unclear: Vec<String>,
}

impl Columns {
    /// `names` is empty for a table without a header.
    pub(super) fn of(names: &[String], rows: &[&[String]]) -> Self {
        let mut cells = Vec::<Vec<&str>>::new();
        for row in rows {
            cells.resize(cells.len().max(row.len()), Vec::new());
            for (column, cell) in cells.iter_mut().zip(*row).filter(|(_, cell)| !cell.trim().is_empty()) {
                column.push(cell);
            }
        }
        let column = |(number, cells): (usize, Vec<&str>)| {
            let name = names.get(number).map(|name| name.to_lowercase()).unwrap_or_default();
            let named = NAMES.iter().find(|(_, words)| words.split(' ').any(|word| name.contains(word)));
            let role = named.map_or(Role::Unknown, |(role, _)| *role);
            let links = cells.iter().filter(|cell| !links_in(cell, role).is_empty()).count();
            let ids = cells.iter().filter(|cell| id_in(cell, false).is_some()).count();
            let has_ids = role != Role::Creator && ids > 0 && (ids + links) * 2 >= cells.len();
            Column { role, has_links: links > 0, has_ids }
        };
        let all: Vec<Column> = cells.into_iter().enumerate().map(column).collect();
        let is_candidate =
            |column: &&Column| column.role != Role::Creator && (column.has_links || column.has_ids);
        Self { candidates: all.iter().filter(is_candidate).count(), all }
    }

    pub(super) fn links(&self, row: &[String]) -> RowLinks {
        let column = |number: usize| self.all.get(number).copied().unwrap_or_default();
        let mut found = RowLinks::default();
        for (number, cell) in row.iter().enumerate() {
            let Column { role, has_links, .. } = column(number);
            for link in links_in(cell, role) {
                if self.candidates == 1 && has_links && role != Role::Creator {
                    found.wanted.push(link);
                    continue;
                }
                match (SitePage::of(&link), role) {
                    (Some(SitePage::Video(_)), _) | (None, Role::Video) => found.wanted.push(link),
                    (Some(SitePage::Other(_)), _) | (None, Role::Creator) => found.related.push(link),
                    (None, _) => found.unclear.push(link),
                }
            }
        }
        let has_link = !found.wanted.is_empty();
        for (_, cell) in row.iter().enumerate().filter(|(number, _)| column(*number).has_ids) {
            // Beside a link, an id mostly repeats it, and YouTube's ids look like the names of users.
            let is_further =
                sites::of_id(cell).is_some() && !found.wanted.iter().any(|link| link.contains(cell.trim()));
            found.wanted.extend(id_in(cell, true).filter(|_| !has_link || is_further));
        }
        found
    }
}

/// Whether a cell is a link or the id of a video.
pub(super) fn is_source(cell: &str) -> bool {
    !links_in(cell, Role::Unknown).is_empty() || id_in(cell, false).is_some()
}

/// Whether a cell is the link or the id of a video.
pub(super) fn is_video(cell: &str) -> bool {
    let is_video = |link: &String| matches!(SitePage::of(link), Some(SitePage::Video(_)));
    id_in(cell, false).is_some() || links_in(cell, Role::Unknown).iter().any(is_video)
}

/// Links within other text are mostly those of a description.
fn links_in(cell: &str, role: Role) -> Vec<String> {
    let is_image = |link: &str| {
        let path = link.split('?').next().unwrap_or(link);
        [".jpg", ".jpeg", ".png", ".webp"].iter().any(|end| path.ends_with(end))
    };
    let links::Links { mut found, words } = links::read(cell);
    found.retain(|link| role != Role::Image && (!words || role == Role::Video) && !is_image(link));
    found
}

fn id_in(cell: &str, expects_id: bool) -> Option<String> {
    // The codec has the form of an id of Bilibili.
    let id = sites::of_id(cell).filter(|_| !["av1", "av01"].contains(&cell.trim().to_lowercase().as_str()));
    // A name such as `Total_Views` has the form of an id of YouTube.
    let is_word = |word: &str| word.chars().skip(1).all(|letter| letter.is_ascii_lowercase());
    let text = Some(cell.trim()).filter(|text| !text.split(['_', '-']).all(is_word));
    id.and_then(|id| sites::link_of(&id)).or_else(|| link_of_id(text?, expects_id))
}
