//! The faults `join` and `leave`. One change happens at a time, and each step is repeated until it succeeds:
//!
//! ```text
//! Outside ─ before ─ start ─ ready ─ after ─▶ Inside ─ open requests end ─ leave ─ kill ─▶ Outside
//! ```
//! A step that has failed may have taken effect. So nothing is undone, and no change follows one that was given up.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use wrack_history::Fact;
use wrack_history::duration::seconds;
use wrack_history::event::EventKind;
use wrack_history::sort::OrderBy;
use wrack_scenario::system::{JOIN, LEAVE};
use wrack_sim::NodeId;
use wrack_sim::network::FaultHandle;
use wrack_sim::world::World;

use crate::cluster::members::Ended;
use crate::cluster::roster::Status;
use crate::faults::attempts::{Attempts, Outcome};
use crate::testbed::Testbed;

/// The exit code with which a command declines a change.
const DECLINED: i32 = 77;
/// The least time between the starts of a member that exits during `after`.
const STARTS_EVERY: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(crate) struct Changes {
    /// Each with its first step.
    waiting: VecDeque<(FaultHandle, usize, Step)>,
    current: Option<Change>,
}

struct Change {
    fault: FaultHandle,
    member: usize,
    step: Step,
    attempts: Attempts,
    began_ns: u64,
    /// When the change has last started the member.
    started: Instant,
    has_exited: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Step {
    Before,
    Start,
    After,
    Leave,
}

impl Changes {
    pub fn is_done(&self) -> bool {
        self.current.is_none() && self.waiting.is_empty()
    }
}

impl Step {
    fn verb(self) -> &'static str {
        if self == Self::Leave { LEAVE } else { JOIN }
    }

    fn name(self) -> &'static str {
        match self {
            Self::Before => "`before` in the join",
            Self::Start => "the start in the join",
            Self::After => "`after` in the join",
            Self::Leave => "`leave`",
        }
    }
}

impl Testbed {
    /// Adds a join or a leave, by the name of its fault.
    pub(crate) fn ask_for_change(&mut self, fault: FaultHandle, member: usize, name: &str) {
        self.changes.waiting.push_back((
            fault,
            member,
            if name == LEAVE { Step::Leave } else { Step::Before },
        ));
        self.attend_changes();
    }

    /// Takes the current change one step further, or begins the next one.
    pub(crate) fn attend_changes(&mut self) {
        let Some(mut change) = self.changes.current.take().or_else(|| self.next_change()) else {
            return;
        };
        self.shared.hangs().disturb(self.now_ns());
        self.shared.activity.note_disturbance();
        let outcome = match change.step {
            Step::Start => self.try_start(&mut change),
            Step::Leave => self.try_leave(&mut change),
            Step::Before => self.try_command(&mut change),
            Step::After => self.try_after(&mut change),
        };
        match (outcome, change.step) {
            (Outcome::Succeeded, _) => self.changes.current = self.next_step(change),
            (Outcome::Failed(Some(DECLINED)), Step::Before | Step::Leave) => self.decline(&change),
            (_, step) if self.is_overdue() => {
                let error = change.attempts.error.as_deref().unwrap_or("it did not finish in time");
                self.fail_action(change.fault, change.member, error);
                self.count_action(change.fault, change.began_ns);
                self.give_up(
                    &format!("{} of {}", step.name(), self.names[change.member]),
                    &change.attempts,
                );
            }
            _ => self.changes.current = Some(change),
        }
    }

    fn next_change(&mut self) -> Option<Change> {
        let (fault, member, step) = self.changes.waiting.pop_front()?;
        if let Some(why) = self.obstacle(member, step) {
            self.tell_of(member, &format!("did not {}: {why}", step.verb()));
            // A change that has missed its turn is still pending.
            if !self.is_healed() {
                self.fail_action(fault, member, why);
            }
            return None;
        }
        self.restarts.supervise(member, false);
        self.set_status(
            member,
            if step == Step::Leave { Status::Leaving } else { Status::Joining },
        );
        if step == Step::Before
            && let Err(error) = self.members.renew(member)
        {
            self.failed(member, "given an empty disk", &error);
        }
        Some(Change {
            fault,
            member,
            step,
            attempts: Attempts::default(),
            began_ns: self.now_ns(),
            started: Instant::now(),
            has_exited: false,
        })
    }

    /// Why a change cannot begin.
    fn obstacle(&self, member: usize, first: Step) -> Option<&'static str> {
        let (system, status) = (&self.context.system, self.context.status(member));
        Some(match first {
            _ if self.is_healed() => "the fault phase was over before its turn",
            Step::Before if system.kind_of(member).join.is_none() => "its service has no `join`",
            Step::Before if status != Status::Outside => "it is a member",
            Step::Leave if system.kind_of(member).leave.is_none() => "its service has no `leave`",
            Step::Leave if status != Status::Inside => "it is no member",
            Step::Leave if self.context.peers_inside(member).is_empty() => {
                "it is the last member of its service"
            }
            Step::Leave if !system.can_leave(member) => "the system file needs it as `{first}`",
            // Its leave would hide whether it can start again.
            Step::Leave if self.restarts.has_exited(member) => "it has exited",
            _ => return None,
        })
    }

    fn try_command(&mut self, Change { member, step, attempts, .. }: &mut Change) -> Outcome {
        let (context, kind) = (&self.context, self.context.system.kind_of(*member));
        let command = match (step, &kind.join) {
            (Step::Before, Some(join)) => &join.before,
            (Step::After, Some(join)) => &join.after,
            _ => &kind.leave,
        };
        let Some(command) = command else { return Outcome::Succeeded };
        if attempts.is_due() {
            self.choose_peer(*member, attempts);
            // No fault affects the host of the first final reader.
            let host = NodeId(self.names().len() as u16);
            attempts.start(
                self,
                host,
                &context.argv(*member, &context.with_peer(*member, command)),
            );
        }
        attempts.poll(self)
    }

    fn try_start(&mut self, change: &mut Change) -> Outcome {
        let member = change.member;
        if let Some(why) = self.take_exit(change) {
            change.attempts.fail(why);
        }
        self.keep_running(change);
        let is_ready = self.members.runs(member)
            && self.is_free(member)
            && self.is_ready(member, change.started.elapsed());
        if is_ready { Outcome::Succeeded } else { Outcome::Open }
    }

    /// A member may give up a join while it cannot reach the others. Its exits count once they have had time to recover.
    fn try_after(&mut self, change: &mut Change) -> Outcome {
        let member = change.member;
        let recovered_ns =
            self.restarts.patience.heal_ns + self.context.system.starts_within_ns / 2;
        if self.now_ns() >= recovered_ns {
            self.supervise(member);
        } else if self.is_free(member) {
            self.take_exit(change);
            if !self.members.runs(member)
                && (!change.has_exited || change.started.elapsed() >= STARTS_EVERY)
            {
                self.boot(member);
                change.started = Instant::now();
            }
        }
        self.try_command(change)
    }

    /// Lets the usual rules restart a member and judge its exits.
    fn supervise(&mut self, member: usize) {
        if !self.restarts.is_supervised(member) {
            self.restarts.supervise(member, true);
            if !self.members.runs(member) {
                self.restarts.start_soon(member);
            }
        }
    }

    /// The others may need the member to agree on its removal, so it runs at each attempt.
    fn try_leave(&mut self, change: &mut Change) -> Outcome {
        if self.context.roster().has_open_requests(change.member) {
            return Outcome::Open;
        }
        self.take_exit(change);
        self.keep_running(change);
        self.try_command(change)
    }

    fn keep_running(&mut self, change: &mut Change) {
        if change.attempts.is_due()
            && !self.members.runs(change.member)
            && self.is_free(change.member)
        {
            self.choose_peer(change.member, &change.attempts);
            self.boot(change.member);
            change.started = Instant::now();
        }
    }

    /// Says how the member has exited, if it has. The first exit of a change is noted.
    fn take_exit(
        &mut self,
        Change { member, step, has_exited, .. }: &mut Change,
    ) -> Option<String> {
        let Ended { exit, .. } = self.members.take_ended(*member)?;
        self.note(*member, Fact::Crashed);
        let logged = if exit.reason.is_empty() {
            String::new()
        } else {
            format!("; it logged: {}", exit.reason)
        };
        let told = format!("exited with {} during its {}{logged}", exit.status, step.verb());
        if !std::mem::replace(has_exited, true) {
            self.tell_of(*member, &told);
        }
        Some(format!("it {told}"))
    }

    /// The leader comes first, and then each other member that is up.
    fn choose_peer(&self, member: usize, attempts: &Attempts) {
        let mut peers = self.context.peers_inside(member);
        if peers.iter().any(|peer| self.is_free(*peer)) {
            peers.retain(|peer| self.is_free(*peer));
        }
        peers.order_by(|peer| std::cmp::Reverse(self.claims[*peer].filter(|(leads, _)| *leads)));
        self.context.roster().peer = peers[attempts.failures as usize % peers.len()];
    }

    fn next_step(&mut self, change: Change) -> Option<Change> {
        let step = match change.step {
            Step::Before => {
                // The command may have filled the data folder.
                self.members.settle(change.member);
                Step::Start
            }
            Step::Start => Step::After,
            Step::After | Step::Leave => {
                self.complete(&change);
                return None;
            }
        };
        Some(Change { step, attempts: Attempts::default(), ..change })
    }

    fn complete(&mut self, &Change { fault, member, step, began_ns, .. }: &Change) {
        let (status, verb) = if step == Step::Leave {
            (Status::Outside, "left")
        } else {
            (Status::Inside, "joined")
        };
        if step != Step::Leave {
            self.supervise(member);
        } else if self.members.runs(member) {
            self.kill(member);
        }
        self.set_status(member, status);
        self.count_action(fault, began_ns);
        self.shared.recovery().begin(self.now_ns());
        self.tell_of(
            member,
            &format!("{verb} from {} to {}", seconds(began_ns), seconds(self.now_ns())),
        );
    }

    fn decline(&mut self, &Change { fault, member, step, .. }: &Change) {
        self.fail_action(fault, member, "it declined the change");
        self.tell_of(member, &format!("did not {}: its command declined", step.verb()));
        self.set_status(member, if step == Step::Leave { Status::Inside } else { Status::Outside });
        if step == Step::Leave {
            self.supervise(member);
        }
    }

    fn set_status(&self, member: usize, status: Status) {
        self.context.roster().statuses[member] = status;
    }

    fn tell_of(&self, member: usize, what: &str) {
        self.shared
            .observe(member, EventKind::Note(format!("{} {what}", self.names[member]).into()));
    }
}
