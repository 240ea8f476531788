//! The general search of a system as a group of the gate. Each run with a finding is explained, because only its cause
//! tells a new bug from an accepted one.

use std::ops::Range;
use std::path::Path;

use wrack_gate::Observed;
use wrack_history::seed::SEED_END;
use wrack_runner::swarm::{Coverage, themes};
use wrack_runner::{Case, Reached, result};
use wrack_scenario::Policy;
use wrack_search::group::Group;
use wrack_search::sweep::{SweepRecord, Tally};

use super::Job;
use super::names::{self, Named};
use super::records::Records;
use crate::commands::logged_run::LoggedRun;
use crate::commands::sweep::with_logs_in;
use crate::commands::system::{smoke_test_for_sweep, snapshots};
use crate::commands::work::{self, SharedCase, Terms, Work};
use crate::exit::Failure;
use crate::sweeps::system::SweptSystem;

/// A run with its findings.
pub struct Explained {
    pub example: LoggedRun,
    pub findings: Vec<Named>,
}

impl Explained {
    pub fn new(case: Case<'_>, mut example: LoggedRun) -> Self {
        let has_findings = !example.run.foreign.is_empty();
        let findings =
            if has_findings { names::explain(case, &mut example.run) } else { Vec::new() };
        Self { example, findings }
    }
}

/// Runs a seed. If it has a finding or must run twice, also returns whether a second run was the same.
fn run(case: Case<'_>, seed: u64, is_run_twice: bool) -> (Explained, SweepRecord, Option<bool>) {
    let (run, Reached { logs, .. }) = case.swept(seed);
    let record = SweepRecord::new(0, &run, true);
    let mut example = LoggedRun { run, logs };
    let has_finding = !record.foreign.is_empty() || !record.exits.is_empty();
    let repeats = (is_run_twice || has_finding).then(|| match case.design.abilities.is_costly {
        true => example.confirm(case),
        false => case.run(seed).trace_hash == record.trace_hash,
    });
    (Explained::new(case, example), record, repeats)
}

impl Job<'_> {
    /// Errors: the system does not start, or a signal has arrived.
    pub(super) fn search(&mut self, case: Case<'_>) -> Result<Observed, Failure> {
        let round = themes(case.scenario).len() as u64;
        let seeds @ Range { start, end } = self.seeds_of_search(round);
        let (runs, time_limit) = ((end != SEED_END).then(|| end - start), self.options.time_limit);
        let terms = Terms {
            runs,
            time_limit,
            runs_min: 1,
            logs_progress: true,
            is_costly: true,
            ..Terms::default()
        };
        let mut work = Work::begin(terms);
        if case.design.abilities.has_smoke_test {
            work::wait_for(
                SharedCase::of(case).task(move |case| smoke_test_for_sweep(case, start)),
            )??;
        }
        let shared =
            SharedCase::of(Case { scenario: &with_logs_in(Path::new(""), case.scenario), ..case });
        let (mut records, twice) = (records(case), self.policy.twice);
        let tasks =
            seeds.map(|seed| shared.task(move |case| run(case, seed, seed - start < twice)));
        for done in work.tasks(&case.scenario.name, tasks) {
            let (explained, record, repeats) = done?;
            records.observed.twice += u64::from(repeats.is_some());
            if repeats == Some(false) && case.design.abilities.must_repeat {
                records.differs(&record.seed);
            }
            self.keep(&mut records, &record, explained)?;
        }
        work.tell(&format!(
            "{}the search ended after {}\n",
            snapshots(self.options.verbose),
            work.spent()
        ));
        records.tally.compare_with(runs.unwrap_or(0));
        if let Some(system) = SweptSystem::of(case.scenario) {
            records.add_system(&system);
        }
        Ok(records.finish())
    }

    /// Unless others are asked for, at least one round of the themes.
    fn seeds_of_search(&self, round: u64) -> Range<u64> {
        let Range { start, end } = self.seeds();
        match () {
            () if self.options.seeds.is_some() => start..end,
            () if self.options.time_limit.is_some() => start..SEED_END,
            () if self.policy.seeds == Policy::default().seeds => start..end.max(round),
            () => start..end,
        }
    }

    /// Adds a run to its group, and stores it if it is the first of a finding.
    pub(super) fn keep(
        &mut self,
        records: &mut Records,
        record: &SweepRecord,
        explained: Explained,
    ) -> Result<(), Failure> {
        let (Explained { mut example, findings }, mut texts) = (explained, Vec::new());
        for Named { name, text, location, .. } in findings {
            if let Some(location) = location {
                let Observed { scenario, variant, .. } = &records.observed;
                self.locations.add([scenario, variant, &name], location);
            }
            texts.push((name, text));
        }
        if records.add(record, texts) {
            example.store(&self.options.out)?;
        }
        Ok(())
    }
}

fn records(case: Case<'_>) -> Records {
    let Case { scenario, design, variant } = case;
    let mut expected = variant.consequences();
    expected.insert(variant.expected().into());
    let tally = Tally::new(Group::for_case(case), expected, Coverage::new(scenario, design.info));
    Records::new(
        tally.run_by(Some(result::command(case, None))),
        &scenario.hash,
        scenario.path.clone(),
    )
}
