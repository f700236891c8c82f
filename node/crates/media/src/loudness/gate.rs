//! Averages the loudness of a track without its quiet parts. Source: ITU-R BS.1770-5, annex 1.

/// Loudness in LUFS below which a block is silence.
const SILENCE: f64 = -70.0;
/// Blocks that are quieter than the average by more than this many LU are pauses.
const PAUSE: f64 = 10.0;
/// Blocks are counted by hundredths of LU up to +10 LUFS, so the memory does not grow with the length of the track.
const LEVELS_PER_LU: f64 = 100.0;
const HIGHEST_LEVEL: usize = 8_000;
/// Cancels the gain of the weighting at 997 Hz.
const OFFSET: f64 = -0.691;
/// A block has 400 ms, and one begins every 100 ms.
const STEPS_PER_BLOCK: usize = 4;

#[derive(Debug)]
pub(super) struct Gate {
    /// The powers of the latest steps.
    recent: [f64; STEPS_PER_BLOCK],
    steps: usize,
    /// Number of blocks at each level.
    blocks: Vec<u64>,
    /// Sum of the powers of these blocks.
    power: f64,
}

impl Gate {
    pub(super) fn new() -> Self {
        Self { recent: [0.0; STEPS_PER_BLOCK], steps: 0, blocks: vec![0; HIGHEST_LEVEL + 1], power: 0.0 }
    }

    /// Adds the mean square of the next 100 ms.
    pub(super) fn push(&mut self, power: f64) {
        self.recent[self.steps % STEPS_PER_BLOCK] = power;
        self.steps += 1;
        let block = self.recent.iter().sum::<f64>() / STEPS_PER_BLOCK as f64;
        if self.steps >= STEPS_PER_BLOCK && lufs(block) >= SILENCE {
            self.blocks[level(lufs(block))] += 1;
            self.power += block;
        }
    }

    /// The integrated loudness in LUFS. `None` for silence.
    pub(super) fn integrated(&self) -> Option<f64> {
        let average = self.power / self.blocks.iter().sum::<u64>() as f64;
        let (mut power, mut count) = (0.0, 0.0);
        for (level, blocks) in self.blocks.iter().enumerate().skip(level(lufs(average) - PAUSE)) {
            power += *blocks as f64 * 10_f64.powf((level as f64 / LEVELS_PER_LU + SILENCE - OFFSET) / 10.0);
            count += *blocks as f64;
        }
        (count > 0.0).then(|| lufs(power / count))
    }
}

fn lufs(power: f64) -> f64 {
    OFFSET + 10.0 * power.log10()
}

fn level(lufs: f64) -> usize {
    (((lufs - SILENCE) * LEVELS_PER_LU) as usize).min(HIGHEST_LEVEL)
}
