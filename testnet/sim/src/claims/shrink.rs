//! Reduces a failed run to the smallest one with the same type of error.

use super::{Broken, Cut, Options, Report};

/// Repeatedly halves or removes options, as long as `fails` returns true for the smaller run. Calls `report` with each smaller
/// run.
pub fn shrink(
    options: &Options,
    fails: &mut impl FnMut(&Options) -> bool,
    report: &mut impl FnMut(&Options),
) -> Options {
    let mut best = options.clone();
    loop {
        let Some(smaller) = smaller(&best).into_iter().find(|smaller| fails(smaller)) else { return best };
        report(&smaller);
        best = smaller;
    }
}

/// Whether both runs have the same type of error: two holders of an epoch, or lost jobs.
#[must_use]
pub fn same_kind(report: &Report, of: &Report) -> bool {
    let kinds = |report: &Report| {
        let two = |broken: &Broken| matches!(broken, Broken::TwoHolders { .. });
        (report.broken.iter().any(two), report.broken.iter().any(|broken| !two(broken)))
    };
    let (found, wanted) = (kinds(report), kinds(of));
    (found.0 && wanted.0) || (found.1 && wanted.1)
}

/// Slightly smaller options. Those that save the most time come first.
fn smaller(options: &Options) -> Vec<Options> {
    let mut all = Vec::new();
    let mut offer = |change: &dyn Fn(&mut Options)| {
        let mut smaller = options.clone();
        change(&mut smaller);
        if smaller != *options {
            all.push(smaller);
        }
    };
    offer(&|options| options.jobs = (options.jobs / 2).max(1));
    offer(&|options| options.nodes = (options.nodes / 2).max(2));
    offer(&|options| options.cut = Cut::default());
    offer(&|options| options.liars = 0);
    offer(&|options| options.crash_every_s = 0);
    offer(&|options| options.loss = 0);
    offer(&|options| options.until_s = if options.until_s == 0 { 3_600 } else { options.until_s / 2 });
    offer(&|options| options.jobs -= options.jobs / 8);
    offer(&|options| options.nodes -= options.nodes / 8);
    offer(&|options| options.cut.seconds /= 2);
    offer(&|options| options.loss /= 2);
    offer(&|options| options.until_s -= options.until_s / 8);
    // A limit of 0 seconds means no limit, so halving must not reach it.
    all.retain(|smaller| smaller.until_s > 0 || options.until_s == 0);
    all
}
