//! A pause: a node stops for a while without noticing.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo, ParameterKind};
use wrack_history::fault_detail::NodeEffect;
use wrack_history::stack::Hit;
use wrack_history::{FaultKind, Settings, Target};
use wrack_sim::NodeId;

use crate::context::{FaultContext, Injected, NoTarget};
use crate::profile::{FaultProfile, FindingName, StopTime};
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::Pause.name(),
    code: "X09",
    doc: "\
A node stops temporarily, like a process in a long garbage collection, a machine that swaps, or a \
virtual machine that is migrated. It loses no data. Messages and due timers wait, and the disk \
completes the syncs that it has begun. When the node resumes, it handles the waiting events in \
order. By then its lease may have expired, and another node may lead.

`clock` determines the node's clocks during the pause. Normally they continue (`runs`), so the \
node can detect the pause. Those of a frozen virtual machine stop (`stops`), and its timers are \
late by the whole pause.

A pause acts between two callbacks of a node. Use `failpoint` to stop a node between a check and \
the action that depends on it.

If two pauses of a node overlap, it resumes when the last of them is over. Healing resumes the \
node, unless it has crashed in the meantime.",
    parameters: &[
        ParameterInfo::required("target", ParameterKind::Target, "Nodes that are paused."),
        ParameterInfo::choice(
            "clock",
            &["runs", "stops"],
            "runs",
            "Whether the node's clocks continue (`runs`) or stop (`stops`).",
        ),
    ],
    effect: "ms paused",
    lasts: Lasting::For,
    needs: Needs::Nothing,
};

const PROFILE: FaultProfile = FaultProfile {
    finding: FindingName::Family,
    stops: Some((Hit::Pause, StopTime::AtInjection)),
    ..FaultProfile::USUAL
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    Box::new(Pause {
        target: settings.target("target").expect("`target` is required"),
        clock_stops: settings.choice("clock").as_deref() == Some("stops"),
        nodes: Vec::new(),
    })
}

struct Pause {
    target: Target,
    clock_stops: bool,
    nodes: Vec<NodeId>,
}

impl FaultBehaviour for Pause {
    fn inject(&mut self, context: &mut FaultContext<'_>) -> Result<Injected, NoTarget> {
        self.nodes = context.resolve(&self.target)?;
        for node in &self.nodes {
            context.world.pause(context.handle, *node, self.clock_stops);
        }
        Ok(context.injected(NodeEffect::Pause { clock_stops: self.clock_stops }, &self.nodes))
    }

    fn heal(&mut self, context: &mut FaultContext<'_>) {
        for node in self.nodes.drain(..) {
            context.world.release(context.handle, node);
        }
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::Setting;

    use crate::testbed::{MS, fault, run};

    #[test]
    fn messages_wait_until_the_node_resumes() {
        let result = run(&[fault("pause").at(200).lasts(100).on("n2")]);
        assert!(result.received_by(1, 201, 300).is_empty());
        let backlog = result.received_by(1, 300, 301);
        assert!(backlog.len() >= 36, "{}", backlog.len());
        assert_eq!((result.times_of("paused"), result.times_of("resumed")), (vec![200], vec![300]));
        assert_eq!(result.faults[0].effect, 100);
        assert_eq!(result.faults[0].effect_span_ns, Some((200 * MS, 300 * MS)));
        assert_eq!(result.faults[0].unit, "ms paused");
    }

    #[test]
    fn a_stopped_clock_is_late_by_the_whole_pause() {
        let stops = Setting::Choice("stops".into());
        let result = run(&[fault("pause").at(200).lasts(100).on("n2").with("clock", stops)]);
        let behind = |from, to| {
            let heard = result.received_by(1, from, to);
            heard.iter().map(|heard| heard.at_ns - heard.local_ns).max()
        };
        assert_eq!(behind(0, 200), Some(0));
        assert_eq!(behind(301, 900), Some(100 * MS));
        assert_eq!(result.words(0), "n2, clocks stopped");
    }

    #[test]
    fn a_pause_that_overlaps_another_or_a_crash_is_safe() {
        let result = run(&[
            fault("pause").id(0).at(200).lasts(100).on("n2"),
            fault("pause").id(1).at(250).lasts(150).on("n2"),
            fault("crash").id(2).at(500).lasts(100).on("n3"),
            fault("pause").id(3).at(550).lasts(100).on("n3"),
            fault("pause").id(4).at(700).lasts(100).on("n1"),
            fault("crash").id(5).at(750).lasts(100).on("n1"),
        ]);
        assert_eq!(result.times_of("paused"), [200, 700]);
        assert_eq!(result.times_of("resumed"), [400]);
        assert_eq!(result.times_of("booted")[7..], [600, 850]);
        let effects = result.faults.iter().map(|fault| fault.effect).collect::<Vec<_>>();
        assert_eq!([effects[0], effects[1], effects[3], effects[4]], [100, 150, 0, 50]);
    }
}
