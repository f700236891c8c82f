//! The rules of a takeover, as functions of plain facts.

use horahora_ledger::catalogue::source_names::source_key;
use horahora_protocol::{
    Timestamp,
    approval::{Approve, Rules},
    copying::Scope,
    moderation::Measure,
};
use horahora_system::{clock::DAY_MS, secrets::has_secret, source_url::check_link, text::fold};
use url::{Url, form_urlencoded};

/// Time without entries after which a source counts as silent. A group with a subscription lists it at least every eight days.
const SILENCE_MS: u64 = 30 * DAY_MS;

/// The reason why a subscription is not taken over.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Omission {
    /// Its link has a secret, or is not one that a member may request.
    Secret,
    /// The mirror is limited to other tags and creators.
    OutsideMirror,
}

/// `has_admin`: whether an admin of the source is this node, or connected to it.
pub(super) fn is_silent(last_entry: Timestamp, has_admin: bool, now: Timestamp) -> bool {
    !has_admin && now.ms_since(last_entry) >= SILENCE_MS
}

/// `creator_links` are the links to the uploads of the creators in `scopes`.
pub(super) fn omission(link: &str, scopes: &[Scope], creator_links: &[String]) -> Option<Omission> {
    let Some(url) = check_link(link).ok().filter(|_| !has_secret(link)) else {
        return Some(Omission::Secret);
    };
    let is_inside = scopes.is_empty()
        || scopes.iter().any(|scope| matches!(scope, Scope::Tag(tag) if names_tag(&url, tag)))
        || creator_links.iter().any(|known| source_key(known) == source_key(link));
    (!is_inside).then_some(Omission::OutsideMirror)
}

/// The rules of the group with the source's need for approval, if that is stricter in any step.
pub(super) fn stricter_rules(own: &Rules, source: &Rules) -> Option<Rules> {
    let stricter = |own, source| match (own, source) {
        (Approve::Never, _) | (_, Approve::Always) => source,
        _ => own,
    };
    let rules = Rules {
        approve: stricter(own.approve, source.approve),
        show: stricter(own.show, source.show),
        ..own.clone()
    };
    (rules != *own).then_some(rules)
}

/// Whether a measure of the source is added. It neither weakens the group's own one, nor overrules a later one.
pub(super) fn adds_measure(source: &Measure, own: Option<&Measure>) -> bool {
    own.is_none_or(|own| own.at < source.at && own.action < source.action)
}

/// Whether a link lists a tag, as in `/tag/NAME`, `/hashtag/NAME` and `?tag=NAME`. A search for the word finds other videos too.
fn names_tag(url: &Url, tag: &str) -> bool {
    // A plus sign is a space only in a query.
    let decode = |segment: &str| {
        let escaped = segment.replace('+', "%2B").replace('&', "%26").replace('=', "%3D");
        form_urlencoded::parse(escaped.as_bytes()).map(|(text, _)| text).collect::<String>()
    };
    let segments: Vec<_> = url.path_segments().into_iter().flatten().map(decode).collect();
    let mut pairs =
        segments.iter().cloned().zip(segments.iter().skip(1).cloned()).chain(url.query_pairs().into_owned());
    pairs
        .any(|(name, value)| ["tag", "tags", "hashtag"].contains(&name.as_str()) && fold(&value) == fold(tag))
}

#[cfg(test)]
mod tests {
    use horahora_protocol::moderation::{Action, Target};

    use super::*;

    #[test]
    fn a_limited_mirror_takes_only_the_subscriptions_to_its_tags_and_creators() {
        let scopes = [Scope::Tag("音mad".to_owned())];
        let creators = ["https://www.nicovideo.jp/user/12/video".to_owned()];
        let outside = Some(Omission::OutsideMirror);
        for (link, expected) in [
            ("https://www.nicovideo.jp/tag/%E9%9F%B3MAD?sort=f", None),
            ("https://example.org/list?tag=音MAD", None),
            ("https://www.nicovideo.jp/tag/音ＭＡＤ", None),
            ("https://sp.nicovideo.jp/user/12", None),
            ("https://www.nicovideo.jp/search/音MAD", outside),
            ("https://www.nicovideo.jp/tag/音MAD2", outside),
            ("https://www.nicovideo.jp/user/123", outside),
        ] {
            assert_eq!(omission(link, &scopes, &creators), expected, "{link}");
            assert_eq!(omission(link, &[], &[]), None, "{link}");
        }
    }

    #[test]
    fn secret_and_local_links_are_never_taken_over() {
        for link in ["https://example.org/feed?token=Zx81kQp0Lm27Vb55Tr93", "file:///srv/"] {
            assert_eq!(omission(link, &[], &[]), Some(Omission::Secret), "{link}");
        }
    }

    #[test]
    fn the_need_for_approval_only_grows() {
        let levels = [Approve::Never, Approve::NewCreators, Approve::Always];
        let rules = |show| Rules { show, copies: 2, ..Rules::default() };
        for (own_rank, own) in levels.into_iter().enumerate() {
            for (source_rank, show) in levels.into_iter().enumerate() {
                let found = stricter_rules(&rules(own), &Rules { show, ..Rules::default() });
                assert_eq!(found, (source_rank > own_rank).then(|| rules(show)), "{own:?} {show:?}");
            }
        }
    }

    #[test]
    fn later_and_stronger_measures_of_the_group_stay() {
        let measure = |at, action| Measure {
            v: 1,
            at: Timestamp(at),
            target: Target::Video("niconico:sm9".parse().unwrap()),
            action,
            reason: String::new(),
        };
        let source = measure(5, Action::Hide);
        assert!(adds_measure(&source, None) && adds_measure(&source, Some(&measure(4, Action::Lift))));
        for own in [source.clone(), measure(6, Action::Lift), measure(4, Action::TakeDown)] {
            assert!(!adds_measure(&source, Some(&own)), "{own:?}");
        }
    }

    #[test]
    fn a_source_is_silent_after_a_month_without_entries_and_admins() {
        let is_silent_on = |day, has_admin| is_silent(Timestamp(0), has_admin, Timestamp(day * DAY_MS));
        assert!(is_silent_on(30, false) && !is_silent_on(29, false) && !is_silent_on(30, true));
    }
}
