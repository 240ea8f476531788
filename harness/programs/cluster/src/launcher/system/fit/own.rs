//! Adds the own operations of a system to the mix of a scenario.

use wrack_history::SmolStr;

use super::Fitting;

impl Fitting<'_> {
    /// Gives those that the mix does not have their weights, in units of the average function of the workload.
    pub(super) fn add_own_operations(&mut self) {
        let (own, workload) = (&self.system.client.own, &mut self.scenario.workload);
        let entry = self.own.workload(&workload.name).expect("the reader knows the workload");
        for name in entry.info.functions.iter().filter(|name| own.contains_key(**name)) {
            self.refused.add(format!(
                "the workload {} has a function {name}: give your own operation another name",
                workload.name
            ));
        }
        let weights = workload.mix.iter().map(|(_, weight)| *weight).filter(|weight| *weight > 0);
        let average = weights.clone().sum::<u32>().checked_div(weights.count() as u32).unwrap_or(1);
        for (name, operation) in own {
            if workload.mix.iter().all(|(function, _)| function != name) {
                workload.mix.push((name.clone(), (operation.weight * average).min(1_000_000)));
            }
        }
        if workload.mix.iter().all(|(_, weight)| *weight == 0) && self.scenario.operations.is_none()
        {
            self.refused.add("clients would run no operations: every weight is zero");
        }
        let called = self.called_own().join(", ");
        if !called.is_empty() && self.system.invariants.is_empty() && self.system.tests.is_none() {
            self.left_out.add(format!("what {called} should do: the system file has no invariant"));
        }
    }

    /// The own operations that clients call.
    pub(super) fn called_own(&self) -> Vec<SmolStr> {
        let mix = self.scenario.workload.mix.iter().filter(|(_, weight)| *weight > 0);
        let own = mix.filter(|(function, _)| self.system.client.is_own(function));
        own.map(|(function, _)| function.clone()).collect()
    }
}
