//! The runs whose system recovered only when the clients had stopped. Their figures do not show that time.

use std::collections::BTreeSet;

use wrack_history::Seed;
use wrack_plain_text::{running, text};

/// Their times from the last heal, with their seeds.
#[derive(Clone, Debug, Default)]
pub struct LateRecoveries(BTreeSet<(u64, Seed)>);

impl LateRecoveries {
    /// Adds a run, if it is one of them.
    pub fn add(&mut self, took_ns: Option<u64>, seed: &Seed) {
        self.0.extend(took_ns.map(|ns| (ns, seed.clone())));
    }

    /// A line about the slowest one.
    pub fn line(&self) -> Option<String> {
        let (took_ns, seed) = self.0.last()?;
        let runs = text::counted(self.0.len() as u64, "runs");
        Some(format!(
            "a late recovery in {runs}: at worst (seed {seed}), it {}",
            running::late_recovery(*took_ns)
        ))
    }
}
