//! Own faults with `background`: their commands run one after the other, while other faults go on.
//!
//! Those faults can make a command fail, so an `inject` that fails after one is only noted. `heal` is repeated until it succeeds.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use wrack_history::event::EventKind;
use wrack_sim::NodeId;
use wrack_sim::network::FaultHandle;
use wrack_sim::world::World;

use crate::faults::attempts::{Attempts, Outcome};
use crate::faults::commands::{FaultCommands, Step};
use crate::faults::ledger;
use crate::testbed::Testbed;

#[derive(Default)]
pub(crate) struct Background {
    waiting: VecDeque<Job>,
    /// With the time at which it began.
    current: Option<(Job, Attempts, u64)>,
    /// The faults whose `inject` has begun at a member.
    begun: BTreeSet<(FaultHandle, usize)>,
    tallies: BTreeMap<&'static str, Tally>,
}

/// One command for one member.
#[derive(Clone, Copy)]
pub(crate) struct Job {
    pub fault: FaultHandle,
    pub member: usize,
    pub name: &'static str,
    pub is_heal: bool,
}

/// What has come of the `inject` of a fault.
#[derive(Default)]
struct Tally {
    successes: u32,
    failures: u32,
    last_error: String,
    /// Whether another fault had begun before a failure.
    is_disturbed: bool,
}

impl Background {
    pub fn add(&mut self, job: Job) {
        self.waiting.push_back(job);
    }

    pub fn is_done(&self) -> bool {
        self.current.is_none() && self.waiting.is_empty()
    }
}

impl Testbed {
    pub(crate) fn attend_background(&mut self) {
        let Some((job, mut attempts, began_ns)) =
            self.background.current.take().or_else(|| self.next_job())
        else {
            return;
        };
        self.shared.hangs().disturb(self.now_ns());
        if attempts.is_due() && self.is_free(job.member) {
            let commands = FaultCommands::new(&self.context, job.member, job.name).on(&self.net);
            let step = if job.is_heal { Step::Heal } else { Step::Inject };
            attempts.start_with(self, &commands.words(step), || commands.start(step));
            if !attempts.is_running() {
                return;
            }
        }
        match (attempts.poll(self), job.is_heal) {
            (Outcome::Succeeded, true) => ledger::forget_healed(),
            (Outcome::Succeeded, false) => {
                self.count_action(job.fault, began_ns);
                self.background.tallies.entry(job.name).or_default().successes += 1;
            }
            (Outcome::Failed(_), false) => self.count_failure(job, attempts, began_ns),
            (_, true) if self.is_overdue() => self.give_up(
                &format!("`heal` of {} at {}", job.name, self.names[job.member]),
                &attempts,
            ),
            _ => self.background.current = Some((job, attempts, began_ns)),
        }
    }

    /// An `inject` waits for its member, but not beyond the fault phase.
    fn next_job(&mut self) -> Option<(Job, Attempts, u64)> {
        loop {
            let job @ Job { fault, member, is_heal, .. } = *self.background.waiting.front()?;
            let is_wanted = match is_heal {
                true => self.background.begun.contains(&(fault, member)),
                false => !self.is_healed() && !self.is_outside(NodeId(member as u16)),
            };
            if is_wanted && !is_heal && !self.is_free(member) {
                return None;
            }
            self.background.waiting.pop_front();
            if is_wanted {
                self.background.begun.insert((fault, member));
                return Some((job, Attempts::default(), self.now_ns()));
            }
        }
    }

    /// A failed command has no effect, unless it worked before and another fault may have stopped it halfway.
    fn count_failure(&mut self, job: Job, attempts: Attempts, began_ns: u64) {
        if self.fail_action(job.fault, job.member, attempts.error.as_deref().unwrap_or_default()) {
            return;
        }
        self.note_failure(job, attempts);
        let tally = &self.background.tallies[job.name];
        if tally.successes > 0 && tally.is_disturbed {
            self.count_action(job.fault, began_ns);
        }
    }

    fn note_failure(&mut self, job: Job, mut attempts: Attempts) {
        let tally = self.background.tallies.entry(job.name).or_default();
        tally.is_disturbed |=
            self.shared.lock().history().nemesis.iter().any(|event| event.name != job.name);
        tally.failures += 1;
        tally.last_error =
            format!("at {}: {}", self.names[job.member], attempts.error.take().unwrap_or_default());
    }

    /// Kills the command on the host of a member that crashes. It must not go on with files that have changed.
    pub(crate) fn interrupt_background(&mut self, member: usize) {
        let is_hit = |(job, attempts, _): &mut (Job, Attempts, u64)| {
            job.member == member && attempts.is_running()
        };
        let Some((job, mut attempts, began_ns)) = self.background.current.take_if(is_hit) else {
            return;
        };
        if !job.is_heal && matches!(attempts.poll(self), Outcome::Failed(_)) {
            return self.count_failure(job, attempts, began_ns);
        }
        let why = "it was killed with the member";
        attempts.fail(why.into());
        if !job.is_heal && self.fail_action(job.fault, member, why) {
            return;
        }
        match job.is_heal {
            true => self.background.current = Some((job, attempts, began_ns)),
            false => {
                self.count_action(job.fault, began_ns);
                self.background.tallies.entry(job.name).or_default().is_disturbed = true;
                self.note_failure(job, attempts);
            }
        }
    }

    /// Notes the failed commands. One that has never succeeded, although no other fault had begun, leaves a doubt.
    pub(crate) fn report_background(&mut self) {
        for (name, Tally { successes, failures, last_error, is_disturbed }) in
            std::mem::take(&mut self.background.tallies)
        {
            let told = format!(
                "`inject` of {name} failed in {failures} of {} attempts, last {last_error}",
                successes + failures
            );
            if successes == 0 && !is_disturbed {
                self.mishap(&told);
            } else if failures > 0 {
                self.shared.observe(0, EventKind::Note(told.into()));
            }
        }
    }
}
