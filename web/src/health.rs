//! The results of health checks, and charts.

/// Size of a chart, in SVG units.
const WIDTH: f64 = 600.0;
const HEIGHT: f64 = 120.0;

/// A fact about the storage.
#[derive(Debug, Clone)]
pub struct StorageRow {
    pub text: String,
    /// The name of the action that changes it, and the label of its button.
    pub action: Option<(&'static str, String)>,
}

/// An imported folder.
#[derive(Debug, Clone)]
pub struct ImportedFolderRow {
    /// Its path as it is shown, and as forms send it.
    pub name: String,
    pub dir: String,
    pub text: String,
    pub questions: Vec<FolderQuestion>,
    /// The names of its actions, and the labels of their buttons.
    pub actions: Vec<(&'static str, String)>,
}

/// A decision that a folder needs.
#[derive(Debug, Clone)]
pub struct FolderQuestion {
    pub text: String,
    pub files: Vec<String>,
    pub actions: Vec<(&'static str, String)>,
}

/// The result of a check.
#[derive(Debug, Clone)]
pub struct Finding {
    /// Fixed name of the check. It stays the same when the title changes.
    pub name: &'static str,
    pub severity: Severity,
    pub title: String,
    pub message: String,
    /// The fix for the problem.
    pub todo: Option<String>,
}

/// The numbers are the values of the metric `health`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Severity {
    Good = 0,
    Warning = 1,
    Bad = 2,
}

/// A chart of values over time.
#[derive(Debug, Clone, Default)]
pub struct Chart {
    pub title: String,
    /// Text for the value at the top of the chart.
    pub top: String,
    pub curves: Vec<Curve>,
}

/// A line of a chart.
#[derive(Debug, Clone, Default)]
pub struct Curve {
    pub label: String,
    /// Text for the latest value.
    pub now: String,
    /// Times and values, oldest first.
    pub points: Vec<(f64, f64)>,
}

impl Severity {
    /// The name in JSON and style sheets.
    pub fn name(self) -> &'static str {
        match self {
            Self::Good => "ok",
            Self::Warning => "warn",
            Self::Bad => "bad",
        }
    }

    pub(crate) fn class(self) -> &'static str {
        if self == Self::Good { "" } else { self.name() }
    }

    pub(crate) fn icon(self) -> &'static str {
        if self == Self::Good { "info" } else { "warn" }
    }
}

impl Chart {
    fn span(&self) -> (f64, f64, f64) {
        let points = || self.curves.iter().flat_map(|curve| &curve.points);
        let first = points().map(|(at, _)| *at).fold(f64::INFINITY, f64::min);
        let last = points().map(|(at, _)| *at).fold(f64::NEG_INFINITY, f64::max);
        let top = points().map(|(_, value)| *value).fold(0.0, f64::max);
        (first, (last - first).max(1.0), top.max(f64::MIN_POSITIVE))
    }

    /// The curve as an SVG path.
    pub(crate) fn path(&self, curve: &Curve) -> String {
        let (first, long, top) = self.span();
        let place = |(at, value): &(f64, f64)| {
            format!("{:.1} {:.1}", (at - first) / long * WIDTH, HEIGHT - value / top * (HEIGHT - 4.0) - 2.0)
        };
        let places: Vec<_> = curve.points.iter().map(place).collect();
        // A single value becomes a horizontal line.
        match places.as_slice() {
            [only] => format!("M{only}H{WIDTH}"),
            several => format!("M{}", several.join("L")),
        }
    }

    /// A text version of the chart for screen readers.
    pub(crate) fn spoken(&self) -> String {
        let words: Vec<_> =
            self.curves.iter().map(|curve| format!("{}: {}", curve.label, curve.now)).collect();
        words.join(", ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_fills_the_width_of_the_chart() {
        let curve = |points| Curve { points, ..Curve::default() };
        let curves = vec![curve(vec![(0.0, 0.0), (5.0, 10.0), (10.0, 5.0)]), curve(vec![(10.0, 0.0)])];
        let chart = Chart { curves, ..Chart::default() };
        assert_eq!(chart.path(&chart.curves[0]), "M0.0 118.0L300.0 2.0L600.0 60.0");
        assert_eq!(chart.path(&chart.curves[1]), "M600.0 118.0H600");
        let still = Chart { curves: vec![curve(vec![(7.0, 0.0)])], ..Chart::default() };
        assert_eq!(still.path(&still.curves[0]), "M0.0 118.0H600");
    }
}
