//! Adapts a scenario to a system that has tests instead of clients.

use wrack_scenario::Minimum;
use wrack_scenario::system::own::OWN;

use super::Fitting;

impl Fitting<'_> {
    /// Leaves out the workload, and all that counts its operations.
    pub(super) fn leave_out_clients(&mut self) {
        let scenario = &mut self.scenario;
        let workload = &mut scenario.workload;
        if workload.name != OWN.name {
            self.left_out
                .add(format!("the workload {}: the system's tests take its place", workload.name));
        } else if !workload.mix.is_empty() {
            self.left_out.add("`workload.mix`: the system's tests decide which requests are sent");
        }
        workload.name = OWN.name.into();
        workload.mix.clear();
        workload.settings.0.clear();
        scenario.operations.iter_mut().for_each(Vec::clear);
        scenario.minimum =
            Minimum { ok_operations: 0, reads: 0, overlapping_pairs: 0, open_in_fault: 0 };
        if scenario.guarantees.extract_if(.., |promise| promise.code == "LIVE").count() > 0 {
            self.left_out.add("the guarantee liveness: `settles_within` limits how long the tests may fail after the faults");
        }
        if !scenario.slos.is_empty() {
            self.missed.add(
                "SLOs are measured on the requests of `[system.client]`, which this system lacks",
            );
        }
    }
}
