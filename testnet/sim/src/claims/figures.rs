//! Draws the charts of docs/development/DESIGN.md, which compare each step of the algorithm with the previous ones. The SVG files are
//! readable on light and dark backgrounds.

use super::{Coordination, Report, table};
use crate::chart::{self, Bar, Panel, Shade};

/// A panel of the chart: title, unit, value, and the maximum of the bars.
type Measure = (&'static str, &'static str, fn(&Report) -> f64, f64);

const MEASURES: [Measure; 3] = [
    ("work done in vain", " %", |report| report.work_wasted * 100.0, 100.0),
    (
        "time until all is done, as a multiple of a central queue's",
        " ×",
        |report| report.finish_vs_central,
        4.0,
    ),
    ("messages a job", "", |report| report.messages_per_job, 60.0),
];

/// Returns the name and the content of each file, one for each step.
#[must_use]
pub fn draw(nodes: u32, jobs: u32, loss: u32) -> Vec<(String, String)> {
    let steps = table::steps(loss, nodes, jobs);
    let caption = format!("{nodes} nodes, {jobs} jobs, {loss} % of all messages lost, seed 1");
    (1..=steps.len())
        .map(|shown| {
            let name = format!("claims-{shown}-{}.svg", super::value_name(&steps[shown - 1].0));
            (name, figure(&caption, &steps[..shown]))
        })
        .collect()
}

fn figure(caption: &str, steps: &[(Coordination, Report)]) -> String {
    // Results of the central queue.
    let central = [0.0, 1.0, 2.0];
    let panels: Vec<_> = MEASURES
        .into_iter()
        .zip(central)
        .map(|((title, unit, figure, most), central)| {
            let mut bars = Vec::new();
            for (row, (coordination, report)) in steps.iter().enumerate() {
                let shade = if row + 1 == steps.len() { Shade::Ours } else { Shade::Other };
                bars.push(Bar { name: label(*coordination).to_owned(), value: figure(report), shade });
            }
            let name = label(Coordination::Central).to_owned();
            bars.push(Bar { name, value: central, shade: Shade::Limit });
            Panel { title: title.to_owned(), unit, most, bars }
        })
        .collect();
    chart::draw(caption, &panels)
}

fn label(coordination: Coordination) -> &'static str {
    match coordination {
        Coordination::None => "no coordination",
        Coordination::Gossip => "claims are told",
        Coordination::Rank => "+ rank order",
        Coordination::Sync => "+ comparing",
        Coordination::Witness => "+ witnesses",
        Coordination::Central => "a central queue",
    }
}
