//! Drift: clocks run too fast or too slow.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo, ParameterKind};
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{FaultKind, Settings, Target};
use wrack_sim::NodeId;
use wrack_sim::world::ClockUse;

use crate::context::{FaultContext, Injected, NoTarget};
use crate::profile::{Family, FaultProfile, FindingName};
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::Drift.name(),
    code: "X11",
    doc: "\
A node's clocks run at a wrong rate: `ppm` millionths faster than true time, or slower if \
negative. The fault affects the monotonic clock, the wall clock and timers. A quartz crystal \
drifts by some 100 ppm, a virtual machine that gets too little processor time by far more.

It breaks designs that rely on two nodes measuring the same duration, such as a lease that its \
holder considers valid for longer than the node that granted it. A guard band of a tenth is used \
up only by a drift of more than 100,000 ppm, so use clock steps and pauses against leases with a \
guard band.

The offset grows steadily, and no clock jumps. Healing corrects the rate and keeps the accumulated \
offset. Two drifts of one node add up.",
    parameters: &[
        ParameterInfo::required("target", ParameterKind::Target, "Nodes whose clocks drift."),
        ParameterInfo::required(
            "ppm",
            ParameterKind::Integer { min: -990_000, max: 9_000_000 },
            "How much faster than true time the clocks run, in millionths.",
        )
        .drawn_from(-100_000, 100_000),
    ],
    effect: "clock reads and timers shifted",
    lasts: Lasting::For,
    needs: Needs::Nothing,
};

const PROFILE: FaultProfile = FaultProfile {
    family: Family::Clock,
    finding: FindingName::Family,
    clock: Some(ClockUse::Any),
    ..FaultProfile::USUAL
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    Box::new(Drift {
        target: settings.target("target").expect("`target` is required"),
        ppm: settings.integer("ppm").expect("`ppm` is required") as i32,
        nodes: Vec::new(),
    })
}

struct Drift {
    target: Target,
    ppm: i32,
    nodes: Vec<NodeId>,
}

impl FaultBehaviour for Drift {
    fn inject(&mut self, context: &mut FaultContext<'_>) -> Result<Injected, NoTarget> {
        self.nodes = context.resolve(&self.target)?;
        for node in &self.nodes {
            context.world.set_drift(context.handle, *node, self.ppm);
            context.world.watch_clock(context.handle, *node, ClockUse::Any);
        }
        Ok(context.injected(NodeEffect::Drift { ppm: self.ppm }, &self.nodes))
    }

    fn heal(&mut self, context: &mut FaultContext<'_>) {
        for node in self.nodes.drain(..) {
            context.world.set_drift(context.handle, node, 0);
            context.world.forget_clock(context.handle, node);
        }
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::Setting;

    use crate::testbed::{MS, fault, run};

    #[test]
    fn the_offset_grows_and_stays_when_it_is_healed() {
        let drift = fault("drift").at(200).lasts(400).on("n2");
        let result = run(&[drift.with("ppm", Setting::Integer(500_000))]);
        let ahead = |at| {
            let heard = result.received_by(1, at, at + 10);
            heard.last().map(|heard| (heard.local_ns - heard.at_ns) / MS)
        };
        assert_eq!(ahead(190), Some(0));
        assert!((95..=105).contains(&ahead(395).unwrap()));
        assert_eq!((ahead(650), ahead(900)), (Some(200), Some(200)));
        // The node's beats come every 10 ms on its own clock.
        let beats = |from, to| result.beats(1, from, to);
        assert!((28..=31).contains(&beats(300, 500)) && (19..=21).contains(&beats(700, 900)));
        assert!(result.faults[0].effect > 60, "{}", result.faults[0].effect);
        assert_eq!(result.words(0), "+500000 ppm at n2");
    }

    #[test]
    fn drifts_of_one_node_add_up_and_heal_separately() {
        let drift = |id, at, ppm| {
            let drift = fault("drift").id(id).at(at).lasts(200).on("n2");
            drift.with("ppm", Setting::Integer(ppm))
        };
        let result = run(&[drift(0, 200, 500_000), drift(1, 300, -500_000)]);
        let heard = result.received_by(1, 700, 800);
        assert!(heard.iter().all(|heard| heard.local_ns == heard.at_ns));
        let heard = result.received_by(1, 320, 390);
        assert!(heard.iter().all(|heard| heard.local_ns == heard.at_ns + 50 * MS));
    }
}
