//! Faults that send a control to nodes, like an operator, a deployment or a load generator.

use wrack_history::catalogue::{DefaultSetting, ParameterInfo, ParameterKind};
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{Settings, Target};
use wrack_sim::{Control, NodeId};

use crate::FaultBehaviour;
use crate::context::{FaultContext, Injected, NoTarget};

pub(crate) const TARGET: ParameterInfo = ParameterInfo::new(
    "target",
    ParameterKind::Target,
    DefaultSetting::All,
    "Nodes that it affects.",
);

/// A fault that sends one control to some nodes. Its settings, except `target`, are passed on.
pub(crate) struct OnControl {
    target: Target,
    control: Control,
    /// Interval at which it sends the control again, in nanoseconds.
    again_ns: Option<u64>,
    /// Whether the control goes to the clients in the target instead of its servers.
    is_for_clients: bool,
    effect: NodeEffect,
    nodes: Vec<NodeId>,
}

impl OnControl {
    /// Sends the control that the design calls `name`, once.
    pub fn new(name: &'static str, settings: &Settings, effect: NodeEffect) -> Self {
        let mut asked = settings.clone();
        asked.0.remove("target");
        Self {
            target: settings.target("target").expect("`target` has a default"),
            control: Control { name, settings: asked, is_over: false },
            again_ns: None,
            is_for_clients: false,
            effect,
            nodes: Vec::new(),
        }
    }

    /// Repeats the control at this interval.
    pub fn every(mut self, ns: u64) -> Self {
        self.again_ns = Some(ns);
        self
    }

    /// Sends the control to clients instead of servers.
    pub(crate) fn for_clients(mut self) -> Self {
        self.is_for_clients = true;
        self
    }

    fn send(&self, context: &mut FaultContext<'_>) {
        for node in &self.nodes {
            context.world.control(context.handle, *node, self.control.clone());
        }
    }
}

impl FaultBehaviour for OnControl {
    fn inject(&mut self, context: &mut FaultContext<'_>) -> Result<Injected, NoTarget> {
        self.nodes = context.resolve(&self.target)?;
        self.nodes.retain(|node| context.is_server(*node) != self.is_for_clients);
        self.send(context);
        Ok(context.injected(self.effect.clone(), &self.nodes))
    }

    fn period_ns(&self) -> Option<u64> {
        self.again_ns
    }

    fn turn(&mut self, context: &mut FaultContext<'_>) {
        self.send(context);
    }

    fn heal(&mut self, context: &mut FaultContext<'_>) {
        for node in self.nodes.drain(..) {
            context.world.end_control(context.handle, node);
        }
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::Setting;

    use crate::testbed::{MS, Scheduled, fault, run};

    /// Checks that so many members get the control and its end, and how the fault is reported.
    fn check(fault: Scheduled, control: &str, members: usize, unit: &str, detail: &str) {
        let result = run(&[fault.at(200).lasts(250)]);
        assert_eq!(result.times_of(control), vec![200; members]);
        assert_eq!(result.times_of("over"), vec![450; members]);
        // The testbed reports an effect of three for each member.
        assert_eq!(result.faults[0].effect, 3 * members as u64);
        assert_eq!(result.faults[0].unit, unit);
        assert_eq!(result.words(0), detail);
    }

    #[test]
    fn the_target_gets_the_control_and_its_end() {
        let outage = fault("bus-outage").on("n2");
        check(outage, "bus-outage", 1, "messages ignored or discarded", "no service by n2");

        let failure = fault("downstream-failure").on("n2");
        check(failure, "downstream-failure", 1, "requests failed", "5% of requests failed by n2");

        let (api, unit) = (fault("external-api").on("n2"), "answers withheld or refused");
        check(api.clone(), "external-api", 1, unit, "5% of answers withheld by n2");
        let detail = "5% of answers withheld and at most 7 a second by n2";
        check(api.with("quota", Setting::Integer(7)), "external-api", 1, unit, detail);

        let change = fault("ttl-change").on("n2").with("ttl", Setting::Duration(700 * MS));
        let detail = "announced keys cached for 700ms by n2";
        check(change, "ttl", 1, "keys cached with the new TTL", detail);
    }

    #[test]
    fn without_a_target_all_nodes_get_the_control() {
        let scale = fault("relay-scale").with("count", Setting::Integer(4));
        let detail = "4 at work with 50% of jitter on n1, n2, n3, n4 and n5";
        check(scale, "relay-scale", 5, "rows relayed", detail);
    }

    #[test]
    fn only_clients_get_a_surge() {
        let surge = fault("load-surge").with("multiplier", Setting::Integer(4));
        let surge = surge.with("hot", Setting::PerMillion(500_000));
        let detail = "4 times the load, 50% of it about one key, from all clients";
        check(surge, "load-surge", 2, "operations invoked during the surge", detail);
    }
}
