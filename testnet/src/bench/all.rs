//! `testnet bench all`: measures each subject in several rounds, and writes the medians into the page of the benchmarks.

use std::{
    collections::BTreeMap,
    fs,
    panic::AssertUnwindSafe,
    path::{Path, PathBuf},
    time::Duration,
};

use anyhow::{Context, Result, anyhow, bail, ensure};
use clap::{Parser as _, builder::PossibleValuesParser};
use futures::FutureExt as _;
use horahora_system::clock;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{command::Bench, prepared::Prepared};
use crate::{cluster::shared_dir, report};

mod build;
pub(super) mod computer;
mod subjects;

use build::Build;
use subjects::{SUBJECTS, Subject};

const PAGE: &str = "docs/development/BENCHMARKS.md";
const ROUNDS: usize = 3;

/// Options of the command.
#[derive(Debug, clap::Args)]
pub(super) struct AllOptions {
    /// Measure these subjects again, and keep the others [default: those without figures of this build]
    #[arg(value_parser = PossibleValuesParser::new(SUBJECTS.iter().map(|subject| subject.name)))]
    subjects: Vec<String>,
    /// Commit from which the programs were built [default: the current one]
    #[arg(long)]
    commit: Option<String>,
    /// Stop measuring after this time. The same command continues later
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..=1440))]
    minutes: Option<u64>,
    /// Try the command with any build, tiny sizes and one round, and write the page into this folder
    #[arg(long, value_name = "DIR")]
    quick: Option<PathBuf>,
}

/// Everything that was measured with one build.
#[derive(Debug, Serialize, Deserialize)]
struct Saved {
    build: Build,
    /// The medians of each run of a subject, or the reason why it has none.
    subjects: BTreeMap<String, Result<Value, String>>,
}

pub(super) async fn run(options: &AllOptions) -> Result<()> {
    let is_quick = options.quick.is_some();
    let (page_file, saved_file) = match &options.quick {
        Some(dir) => {
            fs::create_dir_all(dir)?;
            (dir.join("BENCHMARKS.md"), dir.join("bench.json"))
        }
        None => (PAGE.into(), shared_dir()?.join("bench.json")),
    };
    if !is_quick {
        ensure!(!cfg!(debug_assertions), "this build is not optimised; build with --release, or use --quick");
        computer::check_disk().await?;
    }
    let mut saved = Saved::load(&saved_file, options).await?;
    // A page without its markers must fail before the measurements.
    saved.page(is_quick)?;
    let is_wanted = |subject: &&Subject| match options.subjects.is_empty() {
        true => !matches!(saved.subjects.get(subject.name), Some(Ok(_))),
        false => options.subjects.iter().any(|name| name == subject.name),
    };
    let wanted: Vec<_> = SUBJECTS.iter().filter(is_wanted).collect();
    let (prepared, begun) = (Prepared::new()?, clock::steady());
    let elapsed = || Duration::from_millis(clock::steady().ms_since(begun));
    let limit = options.minutes.map_or(Duration::MAX, |minutes| Duration::from_secs(minutes * 60));
    for (number, subject) in wanted.iter().enumerate() {
        eprintln!("{} ({} of {}), after {} s", subject.name, number + 1, wanted.len(), elapsed().as_secs());
        if !is_quick && elapsed() < limit {
            computer::until_quiet().await?;
        }
        let left = limit.saturating_sub(elapsed());
        let result = measure_within(left, subject, is_quick, &prepared).await.map_err(|error| {
            let causes = format!("{error:#}");
            eprintln!("{} failed: {causes}", subject.name);
            causes.lines().next().unwrap_or_default().to_owned()
        });
        saved.subjects.insert(subject.name.to_owned(), result);
        fs::write(&saved_file, serde_json::to_string_pretty(&saved)?)?;
        fs::write(&page_file, saved.page(is_quick)?)?;
    }
    fs::write(&page_file, saved.page(is_quick)?)?;
    eprintln!(
        "wrote {} after {} s; {} has all figures",
        page_file.display(),
        elapsed().as_secs(),
        saved_file.display()
    );
    let missing = SUBJECTS.iter().filter_map(|subject| {
        saved.tables(subject).err().map(|reason| format!("\n  {}: {reason}", subject.name))
    });
    let missing: String = missing.collect();
    ensure!(missing.is_empty(), "not measured:{missing}");
    Ok(())
}

/// A failure of any kind ends only this subject.
async fn measure_within(
    left: Duration,
    subject: &Subject,
    is_quick: bool,
    prepared: &Prepared,
) -> Result<Value> {
    const LATE: &str = "the time limit was reached";
    ensure!(!left.is_zero(), LATE);
    computer::check_needs(subject.needs)?;
    let measuring = AssertUnwindSafe(Box::pin(measure(subject, is_quick, prepared))).catch_unwind();
    let ended = tokio::time::timeout(left, measuring).await.context(LATE)?;
    ended.unwrap_or_else(|_| Err(anyhow!("the benchmark crashed")))
}

async fn measure(subject: &Subject, is_quick: bool, prepared: &Prepared) -> Result<Value> {
    let count = if is_quick || subject.has_one_round { 1 } else { ROUNDS };
    let mut runs = Vec::new();
    for [full, quick] in subject.runs {
        let line = if is_quick { quick } else { full };
        let bench = Bench::try_parse_from(line.split(' '))?;
        let mut rounds = Vec::new();
        for round in 1..=count {
            eprintln!("  round {round} of {count}: {line}");
            rounds.push(bench.measure(prepared).await?.json);
        }
        runs.push(report::medians(&rounds.iter().collect::<Vec<_>>())?);
    }
    Ok(runs.into())
}

impl Saved {
    /// The figures of this build. Those of another build are dropped, but only if all subjects are measured.
    async fn load(file: &Path, options: &AllOptions) -> Result<Self> {
        let fingerprint = build::fingerprint()?;
        let saved = fs::read(file).ok().and_then(|bytes| serde_json::from_slice::<Self>(&bytes).ok());
        match saved {
            Some(saved) if saved.build.fingerprint == fingerprint => return Ok(saved),
            Some(_) if !options.subjects.is_empty() => {
                bail!(
                    "{} is of another build or processor; measure all subjects, or delete it",
                    file.display()
                )
            }
            _ => {}
        }
        let commit = match (&options.commit, &options.quick) {
            (Some(commit), _) => commit.clone(),
            (None, Some(_)) => "unknown".to_owned(),
            (None, None) => build::commit().await?,
        };
        Ok(Self { build: Build::new(fingerprint, commit)?, subjects: BTreeMap::new() })
    }

    /// Every subject is written each time, so that no figure of another build stays.
    fn page(&self, is_quick: bool) -> Result<String> {
        let Build { commit, processor, date, .. } = &self.build;
        let rounds = match is_quick {
            true => "**A trial with tiny sizes: these figures mean nothing.**".to_owned(),
            false => format!("Each figure is the median of {ROUNDS} rounds."),
        };
        let page = fs::read_to_string(PAGE).with_context(|| {
            format!("could not read {PAGE}; run this in the top folder of the repository")
        })?;
        let page =
            report::fill(&page, "build", &format!("Build `{commit}` on {processor}, {date}. {rounds}"))?;
        SUBJECTS.iter().try_fold(page, |page, subject| {
            let text = self.tables(subject).unwrap_or_else(|reason| format!("**Not measured:** {reason}."));
            report::fill(&page, subject.name, &text)
        })
    }

    fn tables(&self, subject: &Subject) -> Result<String> {
        let result = self.subjects.get(subject.name).context("it has not run with this build")?;
        let figures = result.as_ref().map_err(|reason| anyhow!("{reason}"))?;
        let tables: Result<Vec<_>> = subject.tables.iter().map(|table| table.markdown(figures)).collect();
        let commands: Vec<_> = subject.runs.iter().map(|[full, _]| format!("`{full}`")).collect();
        Ok(format!("{}\nOne round: {}", tables?.join("\n"), commands.join(" and ")))
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::{Bench, SUBJECTS};

    #[test]
    fn the_commands_of_all_subjects_are_valid() {
        for line in SUBJECTS.iter().flat_map(|subject| subject.runs).flatten() {
            Bench::try_parse_from(line.split(' ')).unwrap();
        }
    }
}
