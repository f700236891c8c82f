//! Reads the filters that users enter, and previews the videos that they keep.

use horahora_archive::requests::Requests;
use horahora_ledger::filters::{Details, exclusion};
use horahora_protocol::filter::FilteredOptions;
use horahora_sources::sites::pasted_links;
use horahora_storage::tables::VideoRow;
use horahora_system::{source_url::SourceError, text::fold};
use horahora_web::{FilterPreview, PreviewedVideo, tr};
use serde_json::Value;

use crate::{
    error::ApiError,
    format::{duration, translated},
};

/// Number of kept videos that a preview names, and of those that are left out.
const NAMED: usize = 8;

/// The effect of options on the first videos of the first pasted link. It costs the site one page.
pub async fn preview_link(
    requests: &Requests,
    text: &str,
    wanted: &FilteredOptions,
) -> Result<FilterPreview, ApiError> {
    let link = pasted_links(text)?.into_iter().next().ok_or(SourceError::NotAUrl)?;
    let items = requests.inspect(&link, false).await?.map(|found| found.first).unwrap_or_default();
    let videos = items.into_iter().map(|item| {
        let title = item.title.unwrap_or_else(|| item.id.to_string());
        VideoRow {
            duration_ms: item.duration_s.map_or(0, |seconds| (seconds * 1000.0) as u64),
            tags: item.tags,
            published_at: item.published,
            ..VideoRow::queued(item.id, title, item.url, horahora_system::clock::now())
        }
    });
    Ok(preview(wanted, &Vec::from_iter(videos)))
}

/// The effect of options on the first videos of a list.
pub fn preview<'a>(
    wanted: &FilteredOptions,
    videos: impl IntoIterator<Item = &'a VideoRow>,
) -> FilterPreview {
    let FilteredOptions { options, filters } = wanted;
    let has_length_limit = filters.min_length_s.or(filters.max_length_s).is_some();
    let mut preview = FilterPreview::default();
    for (place, video) in (0..).zip(videos) {
        let details = Details::from(video);
        let is_selected = options.newest.is_none_or(|newest| place < newest)
            && options.wants(details.title, video.published_at);
        let why = match exclusion(filters, details) {
            Some(exclusion) => Some(translated(&exclusion.to_string())),
            None => (!is_selected).then(|| tr("failure-unwanted").into()),
        };
        let lacks_details = (has_length_limit && video.duration_ms == 0)
            || (!filters.without_tags.is_empty() && video.tags.is_empty());
        preview.total += 1;
        preview.kept += u64::from(why.is_none());
        preview.undecided += u64::from(why.is_none() && lacks_details);
        let named = if why.is_none() { &mut preview.first_kept } else { &mut preview.first_left_out };
        if named.len() < NAMED {
            let length = (video.duration_ms > 0).then(|| duration(video.duration_ms / 1_000 * 1_000));
            named.push(PreviewedVideo { title: video.title.clone(), length, why });
        }
    }
    preview
}

/// Reads a length such as `90`, `1:30`, `10m` or `2 hours`, in seconds. Null and an empty text give 0.
pub(super) fn length_s(value: &Value) -> Option<u32> {
    let text = match value {
        Value::Null => return Some(0),
        Value::String(text) => fold(text),
        value => return value.as_u64()?.try_into().ok(),
    };
    let number = text.trim().trim_end_matches(char::is_alphabetic);
    let unit_s = match &text.trim()[number.len()..] {
        "" if number.is_empty() => return Some(0),
        "" | "s" | "sec" | "second" | "seconds" | "秒" => 1,
        _ if number.contains(':') => return None,
        "m" | "min" | "minute" | "minutes" | "分" | "分钟" => 60,
        "h" | "hour" | "hours" | "時間" | "小时" => 3_600,
        _ => return None,
    };
    let mut total = 0_u32;
    for (place, part) in number.trim().split(':').enumerate() {
        let part = part.parse().ok().filter(|part| place == 0 || (place < 3 && *part < 60))?;
        total = total.checked_mul(60)?.checked_add(part)?;
    }
    total.checked_mul(unit_s)
}

/// Reads a list of tags, or a text with commas between them. Tags can contain spaces.
pub(super) fn tags(value: &Value) -> Option<Vec<String>> {
    let tags: Vec<&str> = match value {
        Value::Null => Vec::new(),
        Value::String(text) => text.split([',', '，', '、']).collect(),
        value => value.as_array()?.iter().map(Value::as_str).collect::<Option<_>>()?,
    };
    Some(tags.into_iter().map(str::trim).filter(|tag| !tag.is_empty()).map(str::to_owned).collect())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn lengths_are_read_with_colons_or_units() {
        for (text, seconds) in [
            ("90", 90),
            ("1:30", 90),
            ("１：００：００", 3_600),
            ("10m", 600),
            ("2 Hours", 7_200),
            ("5分", 300),
            (" ", 0),
        ] {
            assert_eq!(length_s(&json!(text)), Some(seconds), "{text}");
        }
        for wrong in ["long", "m", "1:75", "1:30m", "-5", "1.5h", "1:1:1:1", "9999999h"] {
            assert_eq!(length_s(&json!(wrong)), None, "{wrong}");
        }
    }

    #[test]
    fn tags_are_separated_by_commas() {
        assert_eq!(tags(&json!("切り抜き、 let's play,")).unwrap(), ["切り抜き", "let's play"]);
        assert_eq!(tags(&json!(["a, b"])).unwrap(), ["a, b"]);
        assert_eq!(tags(&json!([1])), None);
    }
}
