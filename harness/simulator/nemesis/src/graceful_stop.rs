//! The stop of a member as a deployment makes it: SIGTERM, and SIGKILL after a bound.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo, ParameterKind};
use wrack_history::duration::SECOND;
use wrack_history::fact::Reported;
use wrack_history::fault_detail::NodeEffect;
use wrack_history::stack::Hit;
use wrack_history::{Fact, FactRecord, FaultKind, Settings, Target};
use wrack_sim::world::TailChance;
use wrack_sim::{Control, NodeId};

use crate::context::{FaultContext, Injected, NoTarget};
use crate::controls::OnControl;
use crate::profile::{Family, FaultProfile, FindingName, StopTime};
use crate::{FaultBehaviour, FaultEntry};

const CONTROL: &str = FaultKind::GracefulStop.name();

pub const INFO: FaultInfo = FaultInfo {
    name: CONTROL,
    code: "X49",
    doc: "\
The first process of a member gets SIGTERM, as from Docker, Kubernetes or systemd. If it has not \
exited after `grace`, all processes of the member are killed. The output says which of the two \
happened. It shows whether a worker finishes or returns the work that it has taken.

The member starts again when the fault is healed, or when it has stopped if that is later. A \
running system supports the fault if Wrack starts its members.

A design supports it if it has the control `graceful-stop`, as `raft`, `raft-tikv` and \
`single-writer` do. The node refuses new requests, finishes those in flight, hands over if it \
leads, and exits. It is killed if it still runs after `grace`, or when the fault is healed.",
    parameters: &[
        ParameterInfo::required("target", ParameterKind::Target, "Members that stop."),
        ParameterInfo::duration("grace", 10 * SECOND, "Time from SIGTERM to SIGKILL."),
    ],
    effect: "members",
    lasts: Lasting::For,
    needs: Needs::Control(CONTROL),
};

const PROFILE: FaultProfile = FaultProfile {
    family: Family::Restart,
    finding: FindingName::Family,
    stops: Some((Hit::Crash, StopTime::WithinGrace)),
    loses_messages: true,
    ..FaultProfile::USUAL
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let grace_ns = settings.duration("grace").expect("`grace` has a default");
    Box::new(OnControl::new(CONTROL, settings, NodeEffect::GracefulStop { grace_ns }))
}

/// The same fault for the nodes of a design. They have no process, so the nemesis ends them.
pub(crate) const OF_DESIGNS: FaultEntry = FaultEntry {
    info: &FaultInfo { effect: "stops and undelivered messages", ..INFO },
    profile: PROFILE,
    build: build_for_design,
};

fn build_for_design(settings: &Settings) -> Box<dyn FaultBehaviour> {
    Box::new(NodeStop {
        target: settings.target("target").expect("`target` is required"),
        grace_ns: settings.duration("grace").expect("`grace` has a default"),
        deadline_ns: 0,
        running: Vec::new(),
        exited: Vec::new(),
        stopped: Vec::new(),
    })
}

struct NodeStop {
    target: Target,
    grace_ns: u64,
    deadline_ns: u64,
    /// The nodes that were asked to stop, and are not held down yet.
    running: Vec<NodeId>,
    /// The nodes that have reported their exit.
    exited: Vec<NodeId>,
    stopped: Vec<NodeId>,
}

impl FaultBehaviour for NodeStop {
    fn inject(&mut self, context: &mut FaultContext<'_>) -> Result<Injected, NoTarget> {
        let nodes = context.resolve_servers(&self.target)?;
        self.deadline_ns = context.world.now_ns().saturating_add(self.grace_ns);
        self.running.clone_from(&nodes);
        for node in &nodes {
            context.refuse_connections(*node);
        }
        self.turn(context);
        for node in &self.running {
            let control = Control { name: CONTROL, settings: Settings::default(), is_over: false };
            context.world.control(context.handle, *node, control);
        }
        Ok(context.injected(NodeEffect::GracefulStop { grace_ns: self.grace_ns }, &nodes))
    }

    fn period_ns(&self) -> Option<u64> {
        (!self.running.is_empty()).then_some(self.grace_ns)
    }

    fn wants_turn_after(&mut self, record: &FactRecord) -> bool {
        let node = NodeId(record.node);
        let has_exited =
            self.running.contains(&node) && record.fact == Fact::Reported(Reported::Exited);
        if has_exited {
            self.exited.push(node);
        }
        has_exited
    }

    /// Takes down the nodes that have exited, or whose time is up.
    fn turn(&mut self, context: &mut FaultContext<'_>) {
        let is_overdue = context.world.now_ns() >= self.deadline_ns;
        for node in std::mem::take(&mut self.running) {
            if !is_overdue && !self.exited.contains(&node) && context.world.is_up(node) {
                self.running.push(node);
                continue;
            }
            context.world.touch(context.handle, 1);
            context.crash(node, TailChance::default());
            context.world.end_control(context.handle, node);
            self.stopped.push(node);
        }
    }

    fn stays(&self, context: &FaultContext<'_>) -> bool {
        self.running.is_empty()
            && !self.stopped.is_empty()
            && self.stopped.iter().all(|node| context.stays_down(*node))
    }

    fn heal(&mut self, context: &mut FaultContext<'_>) {
        self.deadline_ns = 0;
        self.turn(context);
        for node in self.stopped.drain(..) {
            if !context.stays_down(node) {
                context.world.release(context.handle, node);
            }
        }
    }
}
