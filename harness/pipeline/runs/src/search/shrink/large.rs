//! The first steps for costly runs, of which there will be few.
//!
//! Any change of a real program's input changes the timing of all that follows. So the first cut removes only what comes
//! after the harm, which rarely fails. The others keep what the record makes likely, and try the smallest part first.
//! That often fails only by chance, such as what a disk keeps, so it gets further tries with other random draws.

use std::collections::BTreeSet;

use wrack_explain::narrator::Timeline;
use wrack_explain::narrator::cause::suspects::{self, Suspect};
use wrack_explain::resolve;
use wrack_history::{Branch, FaultKind, Operation, ScheduledFault, Setting, When};
use wrack_scenario::{ExplicitOperation, Scenario};

use super::Shrinker;
use super::quick::AFTERWARDS_NS;

/// The time before the first operation or fault that stays.
const BEFORE_NS: u64 = 100_000_000;
/// The number of further tries of the largest cuts.
const TRIES: u64 = 3;

impl Shrinker<'_> {
    pub(super) fn large_cuts(&mut self) {
        if !self.needs_faults {
            self.cut([self.with_faults(&[])]);
        }
        self.cut(self.without_end());
        self.cut(self.with_likely_faults());
        self.cut(self.with_likely_operations());
        self.cut(self.without_beginning());
        // What is left has another timing, in which the harm can come earlier.
        self.cut(self.without_end());
        let brief = self.with_waits(2 * BEFORE_NS).into_iter();
        self.cut(Vec::from_iter(brief.flat_map(|one| self.with_other_draws(one))));
        self.cut(self.with_other_draws(self.without_wait()));
    }

    /// The scenario as it is, and with other random draws.
    fn with_other_draws(&self, scenario: Scenario) -> Vec<Scenario> {
        let seeds = (1..=TRIES).filter(|_| self.design.abilities.can_branch);
        let other = |seed| Scenario {
            branches: vec![Branch { at_ns: 0, seed: self.runs + seed }],
            ..scenario.clone()
        };
        [scenario.clone()].into_iter().chain(seeds.map(other)).collect()
    }

    /// Tries those that are smaller than the best one, and each only once.
    fn cut(&mut self, candidates: impl IntoIterator<Item = Scenario>) {
        let size = |one: &Scenario| {
            let operations = one.operations.as_ref().map_or(0, Vec::len);
            (operations, one.faults.len(), one.phases.faults_ns + one.phases.quiet_ns)
        };
        let mut tried = Vec::<Scenario>::new();
        for one in candidates.into_iter().filter(|one| size(one) < size(&self.best)) {
            let is_same = |other: &Scenario| {
                (&one.operations, &one.faults, &one.branches)
                    == (&other.operations, &other.faults, &other.branches)
            };
            if !tried.iter().any(is_same) {
                tried.push(one);
            }
        }
        self.first(tried);
    }

    fn suspects(&self) -> Vec<Suspect> {
        suspects::find_all(&Timeline::from_run(&self.run), self.anomaly())
    }

    fn changes(&self) -> Vec<&Operation> {
        suspects::changes(&self.run, self.anomaly())
    }

    /// Ends the run after the likeliest fault, so that the final reads show the harm; or else after the anomaly.
    fn without_end(&self) -> Vec<Scenario> {
        let suspects = self.suspects();
        let ending = |count: usize, end_ns: u64| {
            let harm_ns = suspects[..count].iter().map(|one| one.harm_ns).fold(end_ns, u64::max);
            let mut scenario = self.with_faults(&suspects[..count]);
            operations(&mut scenario).retain(|one| one.at_ns <= end_ns);
            self.end_at(&mut scenario, harm_ns + AFTERWARDS_NS);
            scenario
        };
        let is_read_later = self.best.final_reads && !self.is_outage();
        let early = suspects::likeliest(&suspects).filter(|_| is_read_later).map(|at| {
            let invoked = self.changes().into_iter().map(|one| one.invoke.ns);
            ending(at + 1, invoked.fold(suspects[at].harm_ns, u64::max))
        });
        let harm_ns = suspects.iter().map(|one| one.harm_ns).fold(self.visible_ns(), u64::max);
        early.into_iter().chain([ending(suspects.len(), harm_ns)]).collect()
    }

    fn is_outage(&self) -> bool {
        wrack_checkers::profile(&self.goal.code).is_liveness
    }

    /// Only the likeliest fault, those near the anomaly, the later half, and those with an effect.
    fn with_likely_faults(&self) -> Vec<Scenario> {
        let all = self.suspects();
        let Some(likeliest) = suspects::likeliest(&all) else { return Vec::new() };
        let with = |stays: &dyn Fn(usize) -> bool| {
            let kept = (0..all.len()).filter(|at| *at == likeliest || stays(*at));
            self.with_faults(&Vec::from_iter(kept.map(|at| all[at])))
        };
        let has_effect = |at: usize| all[at].likelihood.has_effect;
        vec![
            with(&|_| false),
            with(&|at| has_effect(at) && all[at].likelihood.is_near),
            with(&|at| has_effect(at) && at >= all.len() / 2),
            with(&has_effect),
        ]
    }

    /// Only the operations of the anomaly; also those that led to its failpoint; those with its keys; those of its clients.
    fn with_likely_operations(&self) -> Vec<Scenario> {
        let named = self.named();
        let keys = named.iter().map(|one| &one.key).chain(&self.anomaly().key);
        let keys = BTreeSet::from_iter(keys);
        let with = |stays: &dyn Fn(&ExplicitOperation) -> bool| {
            let mut scenario = self.best.clone();
            operations(&mut scenario).retain(stays);
            scenario
        };
        let is_among = |all: &[&Operation], one: &ExplicitOperation| {
            all.iter().any(|operation| resolve::is_of(operation, one, &self.run))
        };
        let open = self.open_at_failpoint();
        let opened_ns = open.iter().map(|one| one.invoke.ns).min();
        let begin_ns = self.changes().iter().map(|one| one.invoke.ns).max();
        let armed = |scenario| self.armed_at(scenario, opened_ns.or(begin_ns).unwrap_or(0));
        let only_named = with(&|one| is_among(&named, one));
        let with_open = with(&|one| is_among(&named, one) || is_among(&open, one));
        let [fewest, few] = [self.armed_at(only_named, begin_ns.unwrap_or(0)), armed(with_open)]
            .map(|one| self.with_other_draws(one));
        let mut all = Vec::from_iter(fewest.into_iter().zip(few).flat_map(<[_; 2]>::from));
        all.push(armed(with(&|one| keys.contains(&one.key))));
        all.push(armed(with(&|one| {
            named.iter().any(|named| named.client(self.run.clients) == one.client)
        })));
        all.retain(|one| one.operations.as_ref().is_some_and(|all| !all.is_empty()));
        all
    }

    /// The operations that were open when the likeliest fault acted, if that is a failpoint.
    fn open_at_failpoint(&self) -> Vec<&Operation> {
        let suspects = self.suspects();
        let likeliest = suspects::likeliest(&suspects).map(|at| suspects[at]);
        let trap = likeliest.filter(|one| self.run.faults[one.fault].kind == FaultKind::Failpoint);
        let is_open = |one: &&Operation| {
            trap.is_some_and(|trap| (one.invoke.ns..=one.complete.ns).contains(&trap.harm_ns))
        };
        self.run.history.operations.iter().filter(is_open).collect()
    }

    /// Begins shortly before the first operation of the anomaly or the likeliest fault; or else halfway there.
    fn without_beginning(&self) -> Vec<Scenario> {
        let suspects = self.suspects();
        let harm_ns = suspects::likeliest(&suspects).map(|at| suspects[at].harm_ns);
        let invoked = self.named().into_iter().map(|one| one.invoke.ns);
        let Some(first_ns) = invoked.chain(harm_ns).min() else { return Vec::new() };
        let beginning = |from_ns: u64| {
            let mut scenario = self.best.clone();
            operations(&mut scenario).retain(|one| one.at_ns >= from_ns);
            self.armed_at(scenario, from_ns)
        };
        vec![beginning(first_ns.saturating_sub(BEFORE_NS)), beginning(first_ns / 2)]
    }

    /// Moves everything to the start of the run.
    fn without_wait(&self) -> Scenario {
        let due = self.best.operations.iter().flatten().map(|one| one.at_ns);
        let injected = self.run.faults.iter().filter_map(|fault| fault.injected_ns);
        let first_ns = due.chain(injected).min().unwrap_or(0);
        let mut scenario = self.best.clone();
        self.move_back(&mut scenario, first_ns, first_ns.saturating_sub(BEFORE_NS));
        scenario
    }

    /// With fewer operations, a trap would never get to its hit. This sets those that triggered after a time only then, for
    /// their first hit.
    fn armed_at(&self, mut scenario: Scenario, from_ns: u64) -> Scenario {
        for entry in scenario.faults.iter_mut().filter(|one| one.fault.kind == FaultKind::Failpoint)
        {
            let Some(fault) = resolve::result_of(entry, &self.run) else { continue };
            let (Some(set_ns), Some((hit_ns, _))) = (fault.injected_ns, fault.effect_span_ns)
            else {
                continue;
            };
            if (set_ns..=hit_ns).contains(&from_ns) {
                (entry.when, entry.jitter_ns) = (When::At(from_ns), 0);
                entry.lasts_ns =
                    entry.lasts_ns.map(|ns| ns.saturating_sub(from_ns - set_ns).max(1));
            }
            if from_ns <= hit_ns {
                entry.fault.settings.0.insert("nth".into(), Setting::Integer(1));
            }
        }
        scenario
    }

    /// `best` with only these faults.
    fn with_faults(&self, kept: &[Suspect]) -> Scenario {
        let is_kept = |entry: &&ScheduledFault| {
            let mut faults = kept.iter().map(|one| &self.run.faults[one.fault]);
            faults.any(|fault| (fault.id, fault.occurrence) == (entry.id, entry.occurrence))
        };
        let faults = self.best.faults.iter().filter(is_kept).cloned().collect();
        Scenario { faults, ..self.best.clone() }
    }
}

fn operations(scenario: &mut Scenario) -> &mut Vec<ExplicitOperation> {
    scenario.operations.as_mut().expect("operations are explicit")
}
