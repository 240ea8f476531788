//! What has become of the snapshots of this process.

use std::collections::BTreeMap;
use std::fmt;

use wrack_history::duration::MILLISECOND;
use wrack_plain_text::text::{counted, short_duration};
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
    /// The runs that have continued from a later moment than the start, and the sum of those times.
    later: u64,
    skipped_ns: u64,
    /// The first reason why such a moment had no snapshot.
    later_obstacle: Option<String>,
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
        later: 0,
        skipped_ns: 0,
        later_obstacle: None,
        obstacles: BTreeMap::new(),
    };

    pub fn note(&mut self, Restored { bytes, save_ns, restore_ns, .. }: Restored, is_new: bool) {
        if is_new {
            self.taken += 1;
            self.save_ns += save_ns;
            self.bytes_max = self.bytes_max.max(bytes);
        }
        self.runs += 1;
        self.restore_ns += restore_ns;
    }

    /// Notes the time from which a run has continued; 0 is the start.
    pub(crate) fn note_skipped(&mut self, ns: u64) {
        self.later += u64::from(ns > 0);
        self.skipped_ns += ns;
    }

    pub(crate) fn note_later_obstacle(&mut self, why: &str) {
        self.later_obstacle.get_or_insert_with(|| why.replace(char::is_control, " "));
    }

    /// Lines on why runs had no snapshot. A search then does fewer runs in its time.
    pub(crate) fn obstacles(&self) -> String {
        let line = |runs, why: &str| format!("{} had no snapshot{why}\n", counted(runs, "runs"));
        let told = self
            .obstacles
            .iter()
            .take(TOLD_MAX)
            .map(|(why, runs)| line(*runs, &format!(": {why}")));
        let others: u64 = self.obstacles.values().skip(TOLD_MAX).sum();
        told.chain((others > 0).then(|| line(others, " for other reasons"))).collect()
    }

    pub(crate) fn note_obstacle(&mut self, why: &str) {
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
        if let Some(mean_ns) = self.skipped_ns.checked_div(self.later) {
            let (runs, mean) = (counted(self.later, "runs"), short_duration(mean_ns));
            writeln!(f, "{runs} skipped a shared beginning, of {mean} on average")?;
        }
        if let Some(why) = &self.later_obstacle {
            writeln!(f, "a shared beginning had no snapshot: {why}")?;
        }
        Ok(())
    }
}
