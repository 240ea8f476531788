//! The [exits that break no guarantee](members::reported_exits), over many runs.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use wrack_history::{Run, Seed, SmolStr};
use wrack_plain_text::human::document;
use wrack_plain_text::{members, text};

use super::sighting::exit_name;

/// One way in which a kind of members exits.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExitTally {
    /// The kind, its status and its error.
    pub name: SmolStr,
    /// The seeds with such an exit; at least one.
    pub seeds: BTreeSet<Seed>,
    /// The member, the time and the faults in the first of them.
    pub first: String,
    /// The last lines of that member.
    pub lines: Vec<SmolStr>,
    /// Whether the member is a host of a Rust service.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_of_rust_service: bool,
}

impl ExitTally {
    /// The seed that `first` describes.
    pub fn first_seed(&self) -> Seed {
        self.seeds.first().cloned().unwrap_or_else(|| 0.into())
    }
}

/// Exits in the order of their names. The order in which runs are added does not matter.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SweepExits(pub Vec<ExitTally>);

impl SweepExits {
    pub fn from_run(run: &Run) -> Self {
        let tally = |(event, exit)| ExitTally {
            first: members::exit_finding(run, event, exit),
            name: exit_name(run, event.node, exit),
            seeds: [run.whole_seed()].into(),
            lines: exit.lines.clone(),
            is_of_rust_service: members::is_rust_service(run),
        };
        let mut all = Self::default();
        all.add(&Self(members::reported_exits(run).into_iter().map(tally).collect()));
        all
    }

    /// Adds those of other runs.
    pub fn add(&mut self, others: &Self) {
        for new in &others.0 {
            match self.0.binary_search_by_key(&&new.name, |old| &old.name) {
                Err(place) => self.0.insert(place, new.clone()),
                Ok(place) => {
                    let old = &mut self.0[place];
                    if new.seeds.first() < old.seeds.first() {
                        (old.first, old.lines) = (new.first.clone(), new.lines.clone());
                    }
                    old.seeds.extend(new.seeds.iter().cloned());
                }
            }
        }
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether a run has shown such an exit.
    pub fn has(&self, exit: &ExitTally) -> bool {
        self.0.iter().any(|known| known.name == exit.name)
    }

    /// All of them for a terminal, below the line of their group.
    pub fn text(&self) -> String {
        let mut lines = Vec::new();
        for exit in &self.0 {
            let (runs, seed) = (text::counted(exit.seeds.len() as u64, "runs"), exit.first_seed());
            lines.push(format!("  finding in {runs}, first with seed {seed}: {}", exit.first));
            lines.extend(exit.lines.iter().map(|line| format!("    | {line}")));
        }
        if self.0.iter().any(|exit| !exit.is_of_rust_service) {
            lines.push(format!("  {}", members::EXIT_ADVICE));
        }
        document(lines)
    }
}
