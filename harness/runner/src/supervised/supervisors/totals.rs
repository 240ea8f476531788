//! What has become of the snapshots of this process.

use std::collections::BTreeMap;
use std::fmt;

use wrack_history::duration::MILLISECOND;
use wrack_plain_text::text::counted;
use wrack_virtual_time::Restored;

/// The most reasons that are told.
const TOLD_MAX: usize = 3;

pub(super) struct Totals {
    /// The snapshots that have served a run, and these runs.
    taken: u64,
    runs: u64,
    bytes_max: u64,
    save_ns: u64,
    restore_ns: u64,
    /// The reasons why runs have started from nothing, each with their number.
    obstacles: BTreeMap<String, u64>,
}

impl Totals {
    pub const NONE: Self = Self {
        taken: 0,
        runs: 0,
        bytes_max: 0,
        save_ns: 0,
        restore_ns: 0,
        obstacles: BTreeMap::new(),
    };

    pub fn note(&mut self, Restored { bytes, save_ns, restore_ns }: Restored, is_new: bool) {
        if is_new {
            self.taken += 1;
            self.save_ns += save_ns;
            self.bytes_max = self.bytes_max.max(bytes);
        }
        self.runs += 1;
        self.restore_ns += restore_ns;
    }

    pub fn note_obstacle(&mut self, why: &str) {
        *self.obstacles.entry(why.replace(char::is_control, " ")).or_default() += 1;
    }
}

impl fmt::Display for Totals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.taken > 0 {
            let (runs, taken) = (counted(self.runs, "runs"), counted(self.taken, "snapshots"));
            let [save_ms, restore_ms] =
                [self.save_ns / self.taken, self.restore_ns / self.runs].map(|ns| ns / MILLISECOND);
            let megabytes = self.bytes_max.div_ceil(1 << 20);
            writeln!(
                f,
                "{runs} continued from {taken} of up to {megabytes} MiB ({save_ms} ms to save, {restore_ms} ms to restore)"
            )?;
        }
        for (why, runs) in self.obstacles.iter().take(TOLD_MAX) {
            writeln!(f, "{} had no snapshot: {why}", counted(*runs, "runs"))?;
        }
        match self.obstacles.values().skip(TOLD_MAX).sum() {
            0 => Ok(()),
            runs => writeln!(f, "{} had no snapshot for other reasons", counted(runs, "runs")),
        }
    }
}
