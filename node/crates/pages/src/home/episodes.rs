//! The next episodes on the home page: the videos that follow those which a user has finished in a folder.

use horahora_accounts::{Accounts, Progress};
use horahora_files::corrections::has_no_site;
use horahora_import_readers::episode_numbers;
use horahora_protocol::NodeId;
use horahora_storage::tables::Place;
use horahora_user_actions::services::visibility::{Viewer, VisibilityRules, VisibleVideo};
use horahora_web_services::{Service, error::ApiError, services::browsing::Browsing};

/// Maximum number of folders, because each is read completely.
const MAX_FOLDERS: usize = 6;
/// The letters of folder names that stand for a season, if they also have a number.
const SEASON_NAMES: [&str; 6] = ["season", "series", "s", "シーズン", "第期", "第季"];

horahora_web_services::services! {
    /// Finds the next episodes of a user.
    pub(crate) struct Episodes {
        accounts: Service<Accounts>,
        browsing: Service<Browsing>,
        visibility: Service<VisibilityRules>,
    }
}

/// At most one video for each folder, the last watched folder first.
pub(super) async fn next(services: &Episodes, viewer: Viewer) -> Result<Vec<VisibleVideo>, ApiError> {
    let Some(user) = viewer.user else { return Ok(Vec::new()) };
    let mut folders = Vec::<String>::new();
    let mut videos = Vec::<VisibleVideo>::new();
    for (id, progress) in services.accounts.positions.current(&user)? {
        if folders.len() == MAX_FOLDERS {
            break;
        }
        if !has_no_site(&id) {
            continue;
        }
        let Some(video) = services.visibility.video(viewer, &id)? else { continue };
        let Some(place) = services.browsing.folders.places(viewer, &video)?.into_iter().next() else {
            continue;
        };
        if folders.iter().any(|folder| folder == place.folder()) {
            continue;
        }
        folders.push(place.folder().to_owned());
        // An unfinished video stands for its folder under "Continue watching".
        if progress.resume_ms() == 0 {
            let next = after(services, (viewer, &user), &video, &place).await?;
            videos.extend(next.filter(|next| videos.iter().all(|known| known.id != next.id)));
        }
    }
    Ok(videos)
}

/// The first later video of a folder that the user has not watched. Only a series continues in the next folder.
async fn after(
    Episodes { accounts, browsing, visibility }: &Episodes,
    (viewer, user): (Viewer, &NodeId),
    video: &VisibleVideo,
    place: &Place,
) -> Result<Option<VisibleVideo>, ApiError> {
    let is_new = |progress: Progress| !progress.watched && progress.resume_ms() == 0;
    let ids = browsing.folders.videos_beside(viewer, video, place.folder()).await?;
    for id in ids.iter().skip_while(|id| **id != video.id).skip(1) {
        let progress = accounts.positions.get(user, id)?.unwrap_or_default();
        if !progress.watched
            && let Some(next) = visibility.video(viewer, id)?.filter(|next| next.manifest.is_some())
        {
            return Ok(is_new(progress).then_some(next));
        }
    }
    if !is_episode(place) {
        return Ok(None);
    }
    let Some(next) = browsing.folders.next_season(viewer, place.folder()).await? else { return Ok(None) };
    let places = browsing.folders.places(viewer, &next)?;
    let continues = places.iter().any(|other| are_one_series(place, other));
    Ok((continues && accounts.positions.get(user, &next.id)?.is_none_or(is_new)).then_some(next))
}

fn is_episode(place: &Place) -> bool {
    let folder = place.folder().rsplit('/').next().unwrap_or_default();
    let is_season = folder.contains(char::is_numeric) && SEASON_NAMES.contains(&letters(folder).as_str());
    is_season || place.episode.is_some() || episode_numbers(place.name()).is_some()
}

/// The next folder can hold a further season, or another series. The folders of seasons differ only in their numbers.
fn are_one_series(one: &Place, other: &Place) -> bool {
    match (series(one), series(other)) {
        (Some(one), Some(other)) => one == other,
        _ => letters(one.folder()) == letters(other.folder()),
    }
}

/// The letters before the numbers of an episode, if there are any.
fn series(place: &Place) -> Option<String> {
    let name = place.episode.as_deref().unwrap_or(place.name());
    let (start, _) = name.char_indices().rfind(|(at, _)| episode_numbers(&name[*at..]).is_some())?;
    Some(letters(&name[..start])).filter(|series| !series.is_empty())
}

fn letters(text: &str) -> String {
    text.to_lowercase().replace(|letter: char| !letter.is_alphabetic(), "")
}

#[cfg(test)]
mod tests {
    use horahora_protocol::Timestamp;

    use super::{Place, are_one_series, is_episode};

    fn place(path: &str) -> Place {
        Place { file: Vec::new(), path: path.to_owned(), bytes: 0, modified: Timestamp(0), episode: None }
    }

    #[test]
    fn an_episode_has_numbers_in_its_name_or_lies_in_the_folder_of_a_season() {
        for path in ["Birds/S01E02.mp4", "Birds/Season 1/Ep 2.mp4", "海鳥/第2期/卵.mp4"] {
            assert!(is_episode(&place(path)), "{path}");
        }
        for path in ["Holidays/2019/Beach 2.mp4", "Series/Beach.mp4", "Beach.mp4"] {
            assert!(!is_episode(&place(path)), "{path}");
        }
    }

    #[test]
    fn a_series_is_recognised_by_its_name_or_else_by_its_folders() {
        for (one, other, expected) in [
            ("First/Sea Birds S01E09.mp4", "Second/sea.birds.s2e1.mkv", true),
            ("Season 9/Birds S09E09.mp4", "Season 10/Eggs.mp4", true),
            ("Season 1/Ep 2.mp4", "Season 2/Ep 1.mp4", true),
            ("1/海鳥S01E01.mp4", "2/嵐S02E01.mp4", false),
            ("Birds/S01E09.mp4", "Storms/S02E01.mp4", false),
        ] {
            assert_eq!(are_one_series(&place(one), &place(other)), expected, "{other}");
        }
    }
}
