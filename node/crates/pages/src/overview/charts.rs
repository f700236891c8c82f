//! The charts of storage, traffic and videos.

use horahora_replication::statistics::Sample;
use horahora_system::disk::size;
use horahora_web::{Chart, Curve, tr};

pub(super) fn charts(samples: &[Sample]) -> Vec<Chart> {
    let curve = |label: &'static str, said: fn(u64) -> String, value: fn(&Sample) -> u64| Curve {
        label: tr(label).into(),
        now: said(samples.last().map_or(0, value)),
        points: samples.iter().map(|sample| (sample.at.0 as f64, value(sample) as f64)).collect(),
    };
    let number = |number: u64| number.to_string();
    let chart = |title: &'static str, said: fn(u64) -> String, curves: Vec<Curve>| {
        let top = curves.iter().flat_map(|curve| &curve.points).map(|(_, value)| *value).fold(0.0, f64::max);
        Chart { title: tr(title).into(), top: said(top as u64), curves }
    };
    vec![
        chart(
            "health-storage",
            size,
            vec![
                curve("health-held-curve", size, |sample| sample.held),
                curve("health-free", size, |sample| sample.free),
            ],
        ),
        chart(
            "health-traffic",
            size,
            vec![
                curve("health-received", size, |sample| sample.received),
                curve("health-sent", size, |sample| sample.sent),
            ],
        ),
        chart(
            "health-videos",
            number,
            vec![
                curve("health-known", number, |sample| sample.videos),
                curve("health-single", number, |sample| sample.single),
            ],
        ),
    ]
}
