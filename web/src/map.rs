//! The map of connections: this node in the middle, the others around it. This module only computes positions and sizes.

use crate::{text, tr};

/// Maximum number of nodes on the map. The list below it has all nodes.
const MAX_NODES: usize = 80;
/// Maximum number of nodes with a visible name. With more nodes, the map shows small symbols, and the names only as tooltips.
const NAMED: usize = 24;
const CENTRE: f64 = 250.0;
/// Leaves enough space on each side for the longest label on a phone, where the text is larger.
const RADIUS_X: f64 = 105.0;
/// Symbols without names can use the whole width.
const WIDE_X: f64 = 230.0;
const WIDE_Y: f64 = 150.0;
/// Up to this number of nodes, the symbols are larger.
const FEW: usize = 8;
/// Maximum widths of labels, measured in average lower-case letters.
const LABEL: f64 = 13.0;
const OWN_LABEL: f64 = 22.0;

/// A node on the map.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Point<'a> {
    pub(crate) name: &'a str,
    pub(crate) connected: bool,
    /// Whether data is being transferred.
    pub(crate) moving: bool,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Map {
    pub(crate) height: String,
    pub(crate) middle: String,
    pub(crate) own: Label,
    pub(crate) dots: Vec<Dot>,
    /// Legend for the symbols and lines on this map.
    pub(crate) key: Vec<&'static str>,
    /// A text version of the map for screen readers.
    pub(crate) spoken: String,
    /// Number of nodes that are not on the map.
    pub(crate) more: usize,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Label {
    pub(crate) text: String,
    pub(crate) lang: Option<&'static str>,
    pub(crate) x: String,
    pub(crate) y: String,
    pub(crate) anchor: &'static str,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Dot {
    /// The full name, shown as a tooltip.
    pub(crate) name: String,
    pub(crate) line: String,
    pub(crate) line_class: &'static str,
    pub(crate) arch: String,
    pub(crate) arch_class: &'static str,
    pub(crate) label: Label,
}

/// Draws the map. Connected nodes come first, clockwise from the top.
pub(crate) fn draw(own: &str, points: &[Point<'_>]) -> Map {
    let (near, far): (Vec<&Point<'_>>, Vec<_>) = points.iter().partition(|point| point.connected);
    let drawn: Vec<_> = near.iter().chain(&far).take(MAX_NODES).copied().collect();
    let (middle, dots) = if drawn.len() <= NAMED { with_names(&drawn) } else { without_names(&drawn) };
    Map {
        height: format!("{:.0}", 2.0 * middle),
        dots,
        own: label(own, OWN_LABEL, CENTRE, middle + 38.0, "middle"),
        key: key(points),
        spoken: spoken(own, near.len(), &far, points.len()),
        more: points.len() - drawn.len(),
        middle: format!("{middle:.0}"),
    }
}

fn key(points: &[Point<'_>]) -> Vec<&'static str> {
    let any = |test: fn(&Point<'_>) -> bool| points.iter().any(test);
    let words = [
        (any(|point| point.connected), "map-direct"),
        (any(|point| !point.connected), "map-away"),
        (any(|point| point.moving), "map-moving"),
    ];
    words.into_iter().filter_map(|(there, word)| there.then_some(word)).collect()
}

/// Places the nodes on an ellipse. Within each half the vertical distances are equal, so that labels do not overlap.
fn with_names(points: &[&Point<'_>]) -> (f64, Vec<Dot>) {
    let right = points.len().div_ceil(2);
    let radius_y = (80.0 + 25.0 * right as f64).clamp(100.0, 165.0);
    let middle = radius_y + 18.0;
    let arch = if points.len() <= FEW { 13.0 } else { 10.0 };
    let dots = points.iter().enumerate().map(|(at, point)| {
        let (side, step, steps) =
            if at < right { (1.0, at, right) } else { (-1.0, points.len() - 1 - at, points.len() - right) };
        let sine = (2 * step + 1) as f64 / steps as f64 - 1.0;
        let x = CENTRE + side * RADIUS_X * (1.0 - sine * sine).sqrt();
        let y = middle + radius_y * sine;
        let anchor = if side > 0.0 { "start" } else { "end" };
        let name = label(point.name, LABEL, x + side * (arch + 6.0), y + 3.0, anchor);
        dot(point, arch, (x, y), middle, name)
    });
    (middle, dots.collect())
}

/// Places small symbols on an ellipse.
fn without_names(points: &[&Point<'_>]) -> (f64, Vec<Dot>) {
    let middle = WIDE_Y + 18.0;
    let arch = if points.len() <= MAX_NODES / 2 { 7.0 } else { 4.0 };
    let dots = points.iter().enumerate().map(|(at, point)| {
        let (sine, cosine) = (std::f64::consts::TAU * (at as f64 + 0.5) / points.len() as f64).sin_cos();
        let place = (CENTRE + WIDE_X * sine, middle - WIDE_Y * cosine);
        dot(point, arch, place, middle, Label::default())
    });
    (middle, dots.collect())
}

fn dot(point: &Point<'_>, arch: f64, (x, y): (f64, f64), middle: f64, label: Label) -> Dot {
    let (left, foot) = (x - arch, y + 0.8 * arch);
    Dot {
        name: point.name.to_owned(),
        line: format!("M{CENTRE:.0} {middle:.0}L{x:.1} {y:.1}"),
        line_class: match (point.connected, point.moving) {
            (true, true) => "ln flow",
            (true, false) => "ln",
            (false, _) => "ln relay",
        },
        arch: format!("M{left:.1} {foot:.1}V{y:.1}a{arch:.1} {arch:.1} 0 0 1 {:.1} 0V{foot:.1}z", 2.0 * arch),
        arch_class: if point.connected { "dot" } else { "dot away" },
        label,
    }
}

fn label(name: &str, width: f64, x: f64, y: f64, anchor: &'static str) -> Label {
    Label {
        text: fit(name, width),
        lang: text::lang_of(name),
        x: format!("{x:.1}"),
        y: format!("{y:.1}"),
        anchor,
    }
}

fn spoken(own: &str, near: usize, far: &[&Point<'_>], all: usize) -> String {
    let rest = match far {
        [] => tr("map-all").to_string(),
        [one] => tr("map-one-away").with("name", one.name).into(),
        many => tr("map-many-away").with("n", many.len()).into(),
    };
    tr("map-spoken").with("own", own).with("near", near).with("all", all).with("rest", rest).into()
}

/// Shortens a name to the available width.
fn fit(name: &str, room: f64) -> String {
    let (mut used, mut cut) = (0.0, 0);
    for (count, (at, letter)) in name.char_indices().enumerate() {
        used += width(letter);
        // Combining marks have no width, so a name could have thousands of them. This limits its length.
        if used > room || count >= 40 {
            return format!("{}…", name[..cut].trim_end());
        }
        if used <= room - 1.0 {
            cut = at + letter.len_utf8();
        }
    }
    name.to_owned()
}

/// Estimated width of a letter, compared to an average lower-case letter. It is rather too large, because fonts differ.
fn width(letter: char) -> f64 {
    match letter {
        'm' | 'w' | 'M' | 'W' | '@' | '%' => 1.6,
        'i' | 'j' | 'l' | 'f' | 't' | 'r' | 'I' | ' '..='/' | ':' | ';' => 0.7,
        '0'..='9' | '<'..='>' => 1.1,
        'A'..='Z' => 1.2,
        '\0'..='\u{2ff}' => 1.0,
        '\u{300}'..='\u{36f}' | '\u{200b}'..='\u{200f}' => 0.0,
        '\u{370}'..='\u{10ff}' => 1.2,
        _ => 1.9,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn point(name: &str, connected: bool) -> Point<'_> {
        Point { name, connected, moving: false }
    }

    #[test]
    fn names_are_shortened_to_the_available_width() {
        let cases = [
            ("kurobune", "kurobune"),
            ("basement-7-under-the-stairs", "basement-7-u…"),
            ("WWWWWWWWWWWWWWWWWWWW", "WWWWWWW…"),
            ("港の倉庫", "港の倉庫"),
            ("港の倉庫の三番目の古い機械", "港の倉庫の三…"),
            ("", ""),
        ];
        for (name, label) in cases {
            assert_eq!(fit(name, LABEL), label, "{name}");
        }
        assert!(fit(&"a\u{301}".repeat(5), LABEL).ends_with('\u{301}'));
        assert!(fit(&"\u{301}".repeat(1000), LABEL).chars().count() < 50);
    }

    #[test]
    fn labels_and_symbols_do_not_overlap() {
        for count in 1..=90 {
            let points = vec![point("node", true); count];
            let map = draw("here", &points);
            assert_eq!((map.dots.len(), map.more), (count.min(MAX_NODES), count.saturating_sub(MAX_NODES)));
            let height: f64 = map.height.parse().unwrap();
            let named: Vec<_> = map.dots.iter().filter(|dot| !dot.label.text.is_empty()).collect();
            assert_eq!(named.len(), if count <= NAMED { count } else { 0 });
            let mut places: Vec<(&str, f64)> =
                named.iter().map(|dot| (dot.label.anchor, dot.label.y.parse().unwrap())).collect();
            places.sort_by(|a, b| a.partial_cmp(b).unwrap());
            for pair in places.windows(2) {
                assert!(pair[0].0 != pair[1].0 || pair[1].1 - pair[0].1 > 26.0, "{count}: {pair:?}");
            }
            assert!(places.iter().all(|(_, y)| *y > 15.0 && *y < height - 10.0), "{count}");
            let boxes: Vec<_> = map.dots.iter().map(covers).collect();
            for (at, one) in boxes.iter().enumerate() {
                assert!(
                    one[0] > 0.0 && one[2] < 500.0 && one[1] > 0.0 && one[3] < height,
                    "{count}: {one:?}"
                );
                let apart = |other: &[f64; 4]| {
                    one[2] < other[0] || other[2] < one[0] || one[3] < other[1] || other[3] < one[1]
                };
                assert!(boxes[at + 1..].iter().all(apart), "{count}: {one:?}");
            }
        }
    }

    /// Left, top, right and bottom of a symbol.
    fn covers(dot: &Dot) -> [f64; 4] {
        let numbers: Vec<f64> = dot
            .arch
            .split(|letter: char| !letter.is_ascii_digit() && letter != '.')
            .filter_map(|number| number.parse().ok())
            .collect();
        let (left, foot, top, radius) = (numbers[0], numbers[1], numbers[2], numbers[3]);
        [left, top - radius, left + 2.0 * radius, foot]
    }

    #[test]
    fn each_kind_of_connection_has_its_own_style() {
        for (connected, line, arch) in [(true, "ln", "dot"), (false, "ln relay", "dot away")] {
            let map = draw("here", &[point("a", connected)]);
            assert_eq!((map.dots[0].line_class, map.dots[0].arch_class), (line, arch));
        }
    }

    #[test]
    fn connected_nodes_come_first() {
        let mut points = vec![point("away", false)];
        points.extend(vec![point("near", true); MAX_NODES]);
        let map = draw("here", &points);
        assert!(map.dots.iter().all(|dot| dot.name == "near"));
        assert_eq!(map.spoken, "here is connected to 80 of 81 nodes; away is not connected.");
        assert_eq!(draw("here", &[point("a", true)]).spoken, "here is connected to 1 of 1 node.");
    }
}
