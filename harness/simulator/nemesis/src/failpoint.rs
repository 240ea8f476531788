//! A trap at a failpoint: a node crashes or pauses in the middle of a callback.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo, ParameterKind};
use wrack_history::duration::MILLISECOND;
use wrack_history::fault_detail::{self, FaultDetail};
use wrack_history::stack::Hit;
use wrack_history::{FaultKind, Setting, Settings, SmolStr, Target};
use wrack_sim::NodeId;
use wrack_sim::world::{FailpointAction, Impact, Stopping, Trap};

use crate::context::{FaultContext, Injected, NoTarget};
use crate::profile::{Family, FaultProfile, FindingName, StopTime};
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::Failpoint.name(),
    code: "X07",
    doc: "\
A node crashes or pauses at a named point of its code, between two steps: after it published an \
event and before it marked the row, or after it voted and before the vote was durable. `wrack \
explain` lists the failpoints of a design. Such a moment lasts a microsecond, so a crash at a \
random time practically never hits it. Every design also has the failpoint `sent-unsynced`, right \
after a node sent a message while its disk had records that were not synced.

The fault sets a trap and counts how often nodes reach the failpoint: all nodes together, or each \
`target` by itself. The trap triggers at the `nth` hit, or from then on at each hit with the \
probability `chance`, and at most `count` times. The node's effects before the failpoint are kept: \
messages that it sent are sent. `crash` discards the remaining effects and stops the node for \
`down`. `pause` delays them for the same duration.

Programs in virtual time have failpoints without a line of code: see `docs/concepts/virtual-time.md`. There, \
`power-failure` also takes back what was not synced, and `stall` holds only the thread that has \
reached the failpoint. For a design, they are the same as `crash` and `pause`.

`for` is how long the trap is set. Healing removes it, and nodes that it still keeps down or \
paused return at once.",
    parameters: &[
        ParameterInfo::required("point", ParameterKind::Failpoint, "The failpoint."),
        ParameterInfo::choice(
            "action",
            &[CRASH, PAUSE, POWER_FAILURE, STALL], CRASH,
            "What the node does there.",
        ),
        ParameterInfo::optional(
            "target",
            ParameterKind::Target,
            "Nodes that get a trap, each with its own count; if absent, one trap covers all nodes.",
        ),
        ParameterInfo::integer(
            "nth",
            (1, u32::MAX as i64),
            1,
            "The first hit that can trigger the trap, counted from 1 since it was set.",
        )
        .drawn_from(1, 100),
        ParameterInfo::share(
            "chance",
            1_000_000,
            "Probability that a hit triggers the trap, from the nth on.",
        ),
        ParameterInfo::integer(
            "count",
            (1, u32::MAX as i64),
            1,
            "Maximum number of times that the trap triggers.",
        ),
        ParameterInfo::duration(
            "down",
            500 * MILLISECOND,
            "How long a node is down or paused each time.",
        ),
        ParameterInfo::choice(
            "clock",
            &["runs", "stops"],
            "runs",
            "For a pause: whether the node's clocks continue (`runs`) or stop (`stops`).",
        ),
        ParameterInfo::optional(
            ALONG,
            ParameterKind::Target,
            "For a running system: members to which the same happens at the same instant.",
        ),
    ],
    effect: "times triggered",
    lasts: Lasting::For,
    needs: Needs::Nothing,
};

const CRASH: &str = FaultKind::Crash.name();
const PAUSE: &str = FaultKind::Pause.name();
/// The actions and the parameter that only concern programs.
pub(crate) const POWER_FAILURE: &str = FaultKind::PowerFailure.name();
pub(crate) const STALL: &str = "stall";
pub(crate) const ALONG: &str = "along";

const PROFILE: FaultProfile = FaultProfile {
    family: Family::Restart,
    finding: FindingName::Family,
    stops: Some((Hit::Crash, StopTime::AtFailpoint)),
    loses_messages: true,
    ..FaultProfile::USUAL
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

fn hit(settings: &Settings) -> Hit {
    match settings.choice("action").as_deref() {
        Some(STALL) => Hit::Stall,
        Some(PAUSE) => Hit::Pause,
        Some(POWER_FAILURE) => Hit::PowerFailure,
        _ => Hit::Crash,
    }
}

/// A failpoint counts as the fault that its action names.
pub(crate) fn profile(settings: &Settings) -> FaultProfile {
    let hit = hit(settings);
    FaultProfile {
        stops: Some((hit, StopTime::AtFailpoint)),
        only_delays: hit == Hit::Stall,
        ..crate::entry(hit.into()).profile
    }
}

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let down_ns = settings.duration("down").expect("`down` has a default");
    let count = |name| settings.integer(name).expect("it has a default") as u32;
    let clock_stops = settings.choice("clock").as_deref() == Some("stops");
    let (crash, pause) = (
        FailpointAction::Crash { down_ns },
        FailpointAction::Pause { pause_ns: down_ns, clock_stops },
    );
    let (action, stopping) = match hit(settings) {
        Hit::Stall => (pause, Stopping::Thread),
        Hit::Pause => (pause, Stopping::Processes),
        Hit::PowerFailure => (crash, Stopping::Host),
        Hit::Crash => (crash, Stopping::Processes),
    };
    Box::new(Failpoint {
        point: settings.choice("point").expect("`point` is required"),
        target: settings.target("target"),
        nth: count("nth"),
        per_million: settings.per_million("chance").expect("it has a default"),
        times: count("count"),
        action,
        stopping,
        along: settings.target(ALONG),
    })
}

struct Failpoint {
    point: SmolStr,
    target: Option<Target>,
    nth: u32,
    per_million: u32,
    times: u32,
    action: FailpointAction,
    stopping: Stopping,
    along: Option<Target>,
}

impl Failpoint {
    fn trap(&self, context: &FaultContext<'_>, node: Option<NodeId>) -> Trap {
        // Gives the traps of one fault on several nodes separate random draws.
        let place = node.map_or(0, |node| u64::from(node.0) + 1);
        Trap {
            id: context.key ^ place << 16,
            failpoint: self.point.clone(),
            node,
            nth: self.nth,
            per_million: self.per_million,
            times: self.times,
            action: self.action.clone(),
        }
    }

    /// What happens to a node there, and for how long.
    fn hit(&self) -> (Hit, u64) {
        match (&self.action, self.stopping) {
            (FailpointAction::Crash { down_ns }, Stopping::Host) => (Hit::PowerFailure, *down_ns),
            (FailpointAction::Crash { down_ns }, _) => (Hit::Crash, *down_ns),
            (FailpointAction::Pause { pause_ns, .. }, Stopping::Thread) => (Hit::Stall, *pause_ns),
            (FailpointAction::Pause { pause_ns, .. }, _) => (Hit::Pause, *pause_ns),
        }
    }
}

impl FaultBehaviour for Failpoint {
    fn inject(&mut self, context: &mut FaultContext<'_>) -> Result<Injected, NoTarget> {
        let mut resolve = |target: &Option<Target>| {
            target.as_ref().map(|target| context.resolve_servers(target)).transpose()
        };
        let (along, target) = (resolve(&self.along)?.unwrap_or_default(), resolve(&self.target)?);
        if let Some(point) = context.world.resolve_failpoint(&self.point) {
            self.point = point;
        }
        let traps = match &target {
            Some(nodes) => nodes.iter().map(|node| self.trap(context, Some(*node))).collect(),
            None => vec![self.trap(context, None)],
        };
        let (action, down_ns) = self.hit();
        let detail = FaultDetail::Failpoint(fault_detail::Failpoint {
            point: self.point.clone(),
            action,
            down_ns,
            target: target.as_ref().map(|nodes| context.member_set(nodes)),
            nth: self.nth,
            chance: self.per_million,
            along: (!along.is_empty()).then(|| context.member_set(&along)),
        });
        let impact = Impact { on: self.stopping, along };
        for trap in traps {
            context.world.set_trap_with(context.handle, trap, &impact);
        }
        Ok(Injected { detail, nodes: target.unwrap_or_default() })
    }

    fn resolved(&self) -> Settings {
        Settings::default().with("point", Setting::Choice(self.point.clone()))
    }

    fn heal(&mut self, context: &mut FaultContext<'_>) {
        context.world.remove_traps(context.handle);
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::Setting;

    use crate::testbed::{END_MS, MS, Scheduled, fault, run};

    fn trap(action: &str) -> Scheduled {
        let trap = fault("failpoint").at(200).on("n2");
        let trap = trap.with("point", Setting::Choice("heard".into()));
        let trap = trap.with("down", Setting::Duration(50 * MS));
        trap.with("action", Setting::Choice(action.into()))
    }

    #[test]
    fn the_nth_hit_crashes_the_node_and_drops_the_rest_of_its_reaction() {
        let result = run(&[trap("crash").with("nth", Setting::Integer(3))]);
        let third = result.received_by(1, 200, 900)[2];
        let crashed = result.times_of("crashed");
        assert_eq!(crashed, [third.at_ns / MS]);
        assert_eq!(result.times_of("booted")[7..], [crashed[0] + 50]);
        // The fact behind the failpoint is missing for this one message.
        assert_eq!(result.notes_of(1), result.received_by(1, 0, END_MS).len() - 1);
        assert_eq!(result.faults[0].effect, 1);
        assert_eq!(result.faults[0].unit, "times triggered");
        let detail = "crash of 50ms at heard on n2, from hit 3";
        assert_eq!(result.words(0), detail);
    }

    #[test]
    fn a_pause_defers_the_remaining_effects_until_the_node_resumes() {
        let result = run(&[trap("pause").with("count", Setting::Integer(2))]);
        let (paused, resumed) = (result.times_of("paused"), result.times_of("resumed"));
        assert_eq!((paused.len(), resumed.len()), (2, 2));
        assert_eq!(resumed[0], paused[0] + 50);
        assert_eq!(result.notes_of(1), result.received_by(1, 0, END_MS).len());
        assert_eq!(result.faults[0].effect, 2);
    }

    #[test]
    fn a_trap_triggers_at_random_on_any_node_until_it_is_healed() {
        let mut trap = trap("crash").lasts(300).with("count", Setting::Integer(1_000));
        trap.remove("target");
        let result = run(&[trap.with("chance", Setting::PerMillion(50_000))]);
        let crashed = result.times_of("crashed");
        assert!(crashed.len() > 5 && crashed.iter().all(|ms| (200..=500).contains(ms)));
        assert_eq!(result.faults[0].effect, crashed.len() as u64);
        assert!(result.times_of("booted").iter().all(|ms| *ms <= 500));
        assert_eq!(result.times_of("booted").len(), 7 + crashed.len());
    }
}
