//! A rolling upgrade: members change their version one after the other, each when the last one is ready again.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use wrack_history::Fact;
use wrack_sim::NodeId;

use crate::cluster::process::Process;
use crate::cluster::ready::reach;
use crate::testbed::Testbed;

/// A member that has not ended this long after SIGTERM is killed.
const STOPS_WITHIN: Duration = Duration::from_secs(5);
/// The time that a member without a URL `ready` gets for its start.
const STARTS_IN: Duration = Duration::from_secs(1);
/// The nemesis waits this long for a look at a member that starts.
const LOOK_WITHIN: Duration = Duration::from_millis(50);

/// The members that have yet to change their version.
#[derive(Default)]
pub(crate) struct Upgrades {
    /// Each with whether it changes to the new version.
    waiting: VecDeque<(usize, bool)>,
    /// The member that changes now, and since when it is in its stage.
    current: Option<(usize, Stage, Instant)>,
}

enum Stage {
    Stops(Option<Process>),
    Starts,
}

impl Upgrades {
    pub fn add(&mut self, member: usize, is_new: bool) {
        self.waiting.push_back((member, is_new));
    }

    /// Takes back what has not begun for a member.
    pub fn cancel(&mut self, member: usize) {
        self.waiting.retain(|(other, _)| *other != member);
    }

    /// Kills a member that is stopping. It starts with its new version when faults let it.
    pub fn kill(&mut self, member: usize) {
        self.current
            .take_if(|(other, stage, _)| *other == member && matches!(stage, Stage::Stops(_)));
    }

    pub fn is_done(&self) -> bool {
        self.current.is_none() && self.waiting.is_empty()
    }
}

impl Testbed {
    /// Whether a member that has run this long is ready.
    pub fn is_ready(&self, member: usize, waited: Duration) -> bool {
        let context = &self.context;
        match context.system.kind_of(member).ready {
            Some(_) => {
                self.net.on(NodeId(member as u16), || reach(context, member, LOOK_WITHIN))
                    == Ok(Ok(()))
            }
            None => waited > STARTS_IN,
        }
    }

    /// Takes the upgrade one step further, if its current step is complete.
    pub(crate) fn roll(&mut self) {
        let now = Instant::now();
        self.upgrades.current = match self.upgrades.current.take() {
            None => self
                .upgrades
                .waiting
                .pop_front()
                .filter(|(member, _)| self.restarts.is_supervised(*member))
                .map(|(member, is_new)| {
                    (member, Stage::Stops(self.members.stop_for(member, is_new)), now)
                }),
            Some((member, Stage::Stops(mut process), since)) => {
                let runs =
                    process.as_mut().is_some_and(|one| matches!(one.exit_status(), Ok(None)));
                if runs && now - since < STOPS_WITHIN || !self.paused[member].is_empty() {
                    Some((member, Stage::Stops(process), since))
                } else {
                    drop(process);
                    // A member that a fault keeps down starts with its new version when that fault heals.
                    (self.down[member].is_empty() && !self.members.runs(member)).then(|| {
                        self.note(member, Fact::Crashed);
                        self.start(member);
                        (member, Stage::Starts, now)
                    })
                }
            }
            Some((member, Stage::Starts, since)) => {
                let (context, waited) = (&self.context, now - since);
                let is_ready = self.is_ready(member, waited);
                let is_late = waited > Duration::from_nanos(context.system.starts_within_ns);
                if is_late && !is_ready {
                    self.mishap(&format!("{} was not ready after its upgrade", self.names[member]));
                }
                (!is_ready && !is_late && self.members.runs(member)).then_some((
                    member,
                    Stage::Starts,
                    since,
                ))
            }
        };
    }
}
