//! Limits the imports of watch histories that run at once.

use tokio::sync::{Mutex, Semaphore};

/// Maximum number of imports whose files are on the disk.
const MAX_IMPORTS: usize = 4;

/// The places of imports.
#[derive(Debug)]
pub struct HistoryImports {
    pub places: Semaphore,
    /// Only one file is read at a time, so that all imports together need the memory of one.
    pub reading: Mutex<()>,
}

impl Default for HistoryImports {
    fn default() -> Self {
        Self { places: Semaphore::new(MAX_IMPORTS), reading: Mutex::new(()) }
    }
}
