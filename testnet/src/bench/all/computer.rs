//! Describes the computer, and checks that it is fit for measurements.

use std::{env, fs, os::unix::fs::MetadataExt, thread, time::Duration};

use anyhow::{Context, Result, bail, ensure};
use tokio::process::Command;

/// The need for an administrator's rights. All other needs are names of programs.
pub(super) const ROOT: &str = "root";
/// The other work of a quiet computer, in cores.
const MAX_BUSY_CORES: f64 = 0.15;
const SAMPLE: Duration = Duration::from_secs(2);
/// The kernel may still write or delete the files of the previous subject.
const MAX_SAMPLES: usize = 60;

pub(super) fn processor() -> Result<String> {
    let info = fs::read_to_string("/proc/cpuinfo")?;
    let name = info.lines().find_map(|line| line.strip_prefix("model name")?.split_once(": "));
    Ok(format!(
        "{} cores of {}",
        thread::available_parallelism()?,
        name.map_or(env::consts::ARCH, |(_, name)| name)
    ))
}

pub(super) fn check_needs(needs: &[&str]) -> Result<()> {
    let is_met = |need: &str| match need {
        ROOT => fs::metadata("/proc/self").is_ok_and(|process| process.uid() == 0),
        program => is_on_path(program),
    };
    let missing: Vec<_> = needs.iter().copied().filter(|need| !is_met(need)).collect();
    ensure!(missing.is_empty(), "it needs {}", missing.join(" and "));
    Ok(())
}

pub(in crate::bench) fn is_on_path(program: &str) -> bool {
    env::split_paths(&env::var_os("PATH").unwrap_or_default()).any(|dir| dir.join(program).is_file())
}

/// Data folders in memory would hide the cost of reads, writes and syncs.
pub(super) async fn check_disk() -> Result<()> {
    let dir = env::temp_dir();
    let kind = output("stat", &["--file-system", "--format=%T", &dir.to_string_lossy()]).await?;
    ensure!(kind != "tmpfs", "{} is in memory; set TMPDIR to a folder on a disk", dir.display());
    Ok(())
}

pub(super) async fn until_quiet() -> Result<()> {
    for sample in 0..MAX_SAMPLES {
        let before = busy_seconds(&fs::read_to_string("/proc/stat")?)?;
        tokio::time::sleep(SAMPLE).await;
        let cores = (busy_seconds(&fs::read_to_string("/proc/stat")?)? - before) / SAMPLE.as_secs_f64();
        if cores <= MAX_BUSY_CORES {
            return Ok(());
        }
        if sample % 10 == 0 {
            eprintln!("  waiting, because other work uses {cores:.2} cores");
        }
    }
    bail!("the computer is not quiet; end the other work, and repeat the command to continue")
}

/// The output of a program that must succeed.
pub(super) async fn output(program: &str, args: &[&str]) -> Result<String> {
    let done = Command::new(program)
        .args(args)
        .output()
        .await
        .with_context(|| format!("could not start {program}"))?;
    ensure!(done.status.success(), "{program} failed: {}", String::from_utf8_lossy(&done.stderr).trim());
    Ok(String::from_utf8_lossy(&done.stdout).trim_end().to_owned())
}

/// Processor time of all cores, including the time that a virtual machine's host took (proc_stat(5)).
fn busy_seconds(stat: &str) -> Result<f64> {
    let ticks: Vec<f64> = stat.split_whitespace().skip(1).map_while(|word| word.parse().ok()).collect();
    let &[user, nice, system, _idle, _iowait, irq, softirq, steal, ..] = ticks.as_slice() else {
        bail!("/proc/stat has an unknown form")
    };
    Ok((user + nice + system + irq + softirq + steal) / crate::process::TICKS)
}

#[cfg(test)]
mod tests {
    #[test]
    fn idle_time_and_waiting_for_the_disk_are_not_work() {
        let stat = "cpu  100 20 30 9000 700 10 15 25 0 0\ncpu0 1 1 1 1 1 1 1 1 0 0\n";
        assert_eq!(super::busy_seconds(stat).unwrap(), 2.0);
    }
}
