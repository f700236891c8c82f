//! Processor time of the nodes of each test, to find out which tests are expensive.

use std::{
    collections::HashMap,
    fmt::Write as _,
    fs,
    io::{self, Write as _},
    path::PathBuf,
    thread,
};

use crate::process;

/// Names the file that gets one line per node: processor seconds of the node and its tools, test, processor seconds by program.
const VARIABLE: &str = "HORAHORA_TEST_CPU";

/// Writes the processor time of a node and its tools when it is dropped, which must be before they end.
#[derive(Debug)]
pub(crate) struct CpuTime {
    node: u32,
    file: PathBuf,
}

impl CpuTime {
    /// Watches a node if the environment asks for it.
    pub(crate) fn of(node: Option<u32>) -> Option<Self> {
        Some(Self { node: node?, file: std::env::var_os(VARIABLE)?.into() })
    }

    fn write(&self) -> io::Result<()> {
        let family = process::family(self.node);
        let mut programs = HashMap::<&str, f64>::new();
        for process in &family {
            *programs.entry(&process.name).or_default() += process.own_s;
            *programs.entry("ended tools").or_default() += process.children_s;
        }
        let test = thread::current().name().unwrap_or("?").to_owned();
        let mut line = format!("{:.2}\t{test}", programs.values().sum::<f64>());
        for (name, seconds) in programs {
            write!(line, "\t{name} {seconds:.2}").map_err(io::Error::other)?;
        }
        let mut file = fs::OpenOptions::new().create(true).append(true).open(&self.file)?;
        file.write_all(format!("{line}\n").as_bytes())
    }
}

impl Drop for CpuTime {
    fn drop(&mut self) {
        if let Err(error) = self.write() {
            tracing::warn!(%error, file = %self.file.display(), "could not write the processor time of a node");
        }
    }
}
