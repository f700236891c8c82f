//! Reads processor time and memory of a process from the kernel (proc(5)).

use std::{
    fs,
    path::{Path, PathBuf},
};

use anyhow::{Context, Result};
use horahora_system::disk;

/// Clock ticks per second in `/proc`. This is 100 on every Linux system (`sysconf(_SC_CLK_TCK)`).
pub(crate) const TICKS: f64 = 100.0;

/// The fields of `/proc/PID/stat` that matter here.
#[derive(Debug)]
pub struct Process {
    pub id: u32,
    pub name: String,
    pub parent: u32,
    pub own_s: f64,
    /// Processor seconds of child processes that ended.
    pub children_s: f64,
}

/// Processor seconds of a process, and of its ended children.
pub fn cpu(pid: impl std::fmt::Display) -> Result<(f64, f64)> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat"))?;
    let process = parse(&stat).with_context(|| format!("the process has an unknown form: {stat}"))?;
    Ok((process.own_s, process.children_s))
}

/// A process, and all running ones that descend from it. Parents come before their children.
#[must_use]
pub fn family(pid: u32) -> Vec<Process> {
    // Processes end while the others are read.
    let read = |dir: PathBuf| {
        dir.file_name()?.to_str()?.parse::<u32>().ok()?;
        parse(&fs::read_to_string(dir.join("stat")).ok()?)
    };
    let (mut family, mut others): (Vec<Process>, Vec<Process>) =
        disk::entries(Path::new("/proc")).filter_map(read).partition(|process| process.id == pid);
    let mut next = 0;
    while let Some(parent) = family.get(next).map(|process| process.id) {
        family.extend(others.extract_if(.., |process| process.parent == parent));
        next += 1;
    }
    family
}

/// Memory in bytes. `VmRSS:` is the current value, `VmHWM:` the peak.
pub fn memory(pid: Option<u32>, which: &str) -> Result<u64> {
    let status = fs::read_to_string(format!("/proc/{}/status", pid.context("it runs")?))?;
    let line = status.lines().find_map(|line| line.strip_prefix(which)).context("the kernel tells")?;
    let kib: u64 = line.split_whitespace().next().context("a number")?.parse()?;
    Ok(kib * 1024)
}

/// See proc_pid_stat(5). The name may contain spaces and brackets.
fn parse(stat: &str) -> Option<Process> {
    let (head, tail) = stat.rsplit_once(") ")?;
    let (id, name) = head.split_once(" (")?;
    let fields: Vec<&str> = tail.split(' ').collect();
    let seconds = |user: usize| {
        Some((fields.get(user)?.parse::<f64>().ok()? + fields.get(user + 1)?.parse::<f64>().ok()?) / TICKS)
    };
    Some(Process {
        id: id.parse().ok()?,
        name: name.to_owned(),
        parent: fields.get(1)?.parse().ok()?,
        own_s: seconds(11)?,
        children_s: seconds(13)?,
    })
}
