//! Texts for the numbers of views and likes on the original site.

use horahora_storage::db::StoreError;
use horahora_user_actions::services::{video_records::VideoRecords, visibility::VisibleVideo};
use horahora_web::{Lang, tr};

/// The site's views for a card: "784K views".
pub(crate) fn rounded_views(video_records: &VideoRecords, video: &VisibleVideo) -> Option<String> {
    let views = video_records.site_counts(video).ok()?.views?;
    let text = match abbreviated(views, Lang::now()) {
        Some(number) => tr("count-views-rounded").with("n", number),
        None => tr("count-views").with("n", views),
    };
    Some(text.into())
}

/// The site's counts for the watch page: "784,325 views · 1,203 likes on niconico".
pub(crate) fn exact(
    video_records: &VideoRecords,
    video: &VisibleVideo,
) -> Result<Option<String>, StoreError> {
    let counts = video_records.site_counts(video)?;
    let views = counts.views.map(|views| tr("count-views").with("n", views).to_string());
    let likes = counts.likes.map(|likes| tr("count-likes").with("n", likes).to_string());
    let text = views.into_iter().chain(likes).collect::<Vec<_>>().join(" · ");
    let on_site = || tr("talk-site-counts").with("counts", &text).with("site", video.id.site()).to_string();
    Ok((!text.is_empty()).then(on_site))
}

/// A large number in the units of a language, rounded down. `None` if it is below the smallest unit.
fn abbreviated(number: u64, lang: Lang) -> Option<String> {
    let units: &[(u64, &str)] = match lang {
        Lang::En => &[(1_000_000_000, "B"), (1_000_000, "M"), (1_000, "K")],
        Lang::Ja => &[(100_000_000, "億"), (10_000, "万")],
        Lang::Zh => &[(100_000_000, "亿"), (10_000, "万")],
    };
    let (size, unit) = units.iter().copied().find(|(size, _)| number >= *size)?;
    let (whole, tenths) = (number / size, number % size * 10 / size);
    Some(if whole < 10 && tenths > 0 { format!("{whole}.{tenths}{unit}") } else { format!("{whole}{unit}") })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_numbers_use_the_units_of_the_language() {
        let english = [999, 1_000, 1_290, 784_325, 12_900_000].map(|number| abbreviated(number, Lang::En));
        assert_eq!(english.map(Option::unwrap_or_default), ["", "1K", "1.2K", "784K", "12M"]);
        assert_eq!(abbreviated(784_325, Lang::Ja).unwrap(), "78万");
        assert_eq!(abbreviated(150_000_000, Lang::Zh).unwrap(), "1.5亿");
    }
}
