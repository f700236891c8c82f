//! Reduces the danmaku of a video to an amount that players can handle.

use super::Comment;

/// Maximum number of comments. Over an hour, these are 14 per second, which is more than fit on the screen.
const MAX_COMMENTS: usize = 50_000;
/// Maximum size of the comments as JSON.
const MAX_BYTES: usize = 8_000_000;

/// Removes comments at equal distances, so that all parts of the video keep their share. Those of the video's owner are often
/// subtitles, so they can take half of the limits first. Returns the number of removed comments.
pub(super) fn thin_out(comments: &mut Vec<Comment>) -> usize {
    let json_bytes = |comment: &Comment| serde_json::to_vec(comment).map_or(MAX_BYTES, |json| json.len() + 1);
    // Counting a small comment as an average one makes the limit for the size also a limit for the number.
    let costs: Vec<_> =
        comments.iter().map(|comment| json_bytes(comment).max(MAX_BYTES / MAX_COMMENTS)).collect();
    let mut totals = [0, 0];
    comments.iter().zip(&costs).for_each(|(comment, cost)| totals[usize::from(comment.owner)] += cost);
    let of_owner = totals[1].min((MAX_BYTES / 2).max(MAX_BYTES.saturating_sub(totals[0])));
    let budgets = [totals[0].min(MAX_BYTES - of_owner), of_owner];
    let (before, mut costs, mut seen, mut kept) = (comments.len(), costs.into_iter(), [0, 0], [0, 0]);
    comments.retain(|comment| {
        let (kind, cost) = (usize::from(comment.owner), costs.next().unwrap_or_default() as u64);
        seen[kind] += cost;
        let fits = (kept[kind] + cost) * totals[kind] as u64 <= seen[kind] * budgets[kind] as u64;
        kept[kind] += if fits { cost } else { 0 };
        fits
    });
    before - comments.len()
}

#[cfg(test)]
mod tests {
    use super::{super::bilibili::comment, *};

    #[test]
    fn many_comments_are_thinned_evenly_and_those_of_the_owner_stay() {
        let numbered = |number: usize| Comment {
            owner: number % 1_000 == 1,
            ..comment(&number.to_string(), "a").unwrap()
        };
        let mut comments: Vec<_> = (0..2 * MAX_COMMENTS).map(numbered).collect();
        assert_eq!(thin_out(&mut comments[..MAX_COMMENTS].to_vec()), 0);
        assert_eq!(thin_out(&mut comments), MAX_COMMENTS);
        assert_eq!(comments.iter().filter(|comment| comment.owner).count(), 2 * MAX_COMMENTS / 1_000);
        assert!(comments.windows(2).all(|pair| pair[1].t_ms - pair[0].t_ms <= 3_000));
    }

    #[test]
    fn long_comments_stay_within_the_size_limit() {
        let mut comments = vec![comment("1", &"a".repeat(100_000)).unwrap(); 100];
        assert_eq!(thin_out(&mut comments), 21);
        assert!(serde_json::to_vec(&comments).unwrap().len() <= MAX_BYTES);
    }
}
