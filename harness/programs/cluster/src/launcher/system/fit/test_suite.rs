//! Adapts a scenario to a system that has tests instead of clients.

use wrack_guarantees::Code;
use wrack_scenario::Minimum;
use wrack_scenario::system::own::OWN;

use super::Fitting;

impl Fitting<'_> {
    /// Leaves out the workload, and all that counts its operations.
    pub(super) fn leave_out_clients(&mut self) {
        let workload = &self.scenario.workload;
        if workload.name != OWN.name {
            let line = format!("the workload {}: the system's tests take its place", workload.name);
            self.leave_out(line, true);
        } else if !workload.mix.is_empty() {
            let line = "`workload.mix`: the system's tests decide which requests are sent";
            self.leave_out(line.into(), true);
        }
        if self.scenario.guarantees.extract_if(.., |promise| promise.code == Code::Live).count() > 0
        {
            let line = "the guarantee liveness: `settles_within` limits how long the tests may fail after the faults";
            self.leave_out(line.into(), true);
        }
        let scenario = &mut self.scenario;
        let workload = &mut scenario.workload;
        workload.name = OWN.name.into();
        workload.mix.clear();
        workload.settings.0.clear();
        scenario.operations.iter_mut().for_each(Vec::clear);
        scenario.minimum =
            Minimum { ok_operations: 0, reads: 0, overlapping_pairs: 0, open_in_fault: 0 };
        if !scenario.slos.is_empty() {
            self.missed.add(
                "SLOs are measured on the requests of `[system.client]`, which this system lacks",
            );
        }
    }
}
