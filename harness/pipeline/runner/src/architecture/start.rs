//! Starts the nodes of an architecture on the simulator.

use std::rc::Rc;
use std::sync::Arc;

use wrack_architecture::Architecture;
use wrack_engines::engines::{self, Members};
use wrack_guarantees::Code;
use wrack_history::duration::SECOND;
use wrack_parts::{Deployment, Member, Site};
use wrack_sim::driver::{Doubt, Driver, Pending, Simulator, Start, Stopped};
use wrack_sim::{NodeId, World};

use super::view::{View, views};
use crate::clients::{ClientSet, keys};
use crate::drive::drive_on;
use crate::record::Record;
use crate::request::{RunRequest, phases};
use crate::timing;

/// How long a run waits for progress if no promise depends on the work that is left.
const IDLE_NS: u64 = 2 * SECOND;

pub(crate) fn execute(request: &RunRequest<'_>) -> Record {
    let scenario = request.scenario;
    let architecture = scenario.architecture.as_ref().expect("its entry is only for architectures");
    let deployment = Rc::new(Deployment::new(Arc::clone(architecture), site(request)));
    let entries = architecture.entries.iter().flat_map(|id| architecture.part(*id).nodes.clone());
    let clients = ClientSet::new(request, &Vec::from_iter(entries.map(NodeId)));
    let mut record = drive_on(Some(deployment.clone()), request, clients, |request, start| {
        Ok(start_nodes(request, architecture, &deployment, start))
    });
    let (call_graph, usage) = deployment.finish(record.phases.end_ns);
    record.call_graph = Some(call_graph);
    record.recording.usage = usage;
    record
}

fn site(request: &RunRequest<'_>) -> Site {
    let scenario = request.scenario;
    let region_of = |node| scenario.regions.iter().position(|region| region.nodes.contains(node));
    let regions = scenario.nodes.iter().map(|node| region_of(node).unwrap_or(usize::MAX));
    Site {
        seed: request.seed,
        regions: if scenario.regions.is_empty() { Vec::new() } else { regions.collect() },
        load_ends_ns: phases(scenario).quiet_end_ns,
        keys: keys::all(request),
        traced_windows: request.sampling.map(|all| all.windows.clone()).unwrap_or_default(),
    }
}

fn start_nodes(
    request: &RunRequest<'_>,
    architecture: &Architecture,
    deployment: &Rc<Deployment>,
    mut start: Start,
) -> Box<dyn Driver> {
    start.first_caller = Some(architecture.store_nodes());
    let plans = std::mem::take(&mut start.clients);
    let servers = architecture.nodes.len();
    let shared = Rc::clone(deployment);
    let boot = move |id: NodeId, boots| match id.index().checked_sub(servers) {
        Some(client) => Member::client(plans[client].clone()),
        None => Member::boot(&shared, id, boots),
    };
    let members = Members { boot: Box::new(boot), is_busy: Member::is_busy };
    let engine = engines::start(request.design.engine, start, members);
    let views = views(request.scenario);
    // A slow consumer or a redelivery can still repeat an effect long after the load.
    let counts_effects = views.iter().any(|view| view.code == Code::Dup || view.is_about_outcome());
    Box::new(Running {
        engine,
        deployment: Rc::clone(deployment),
        must_settle: views.iter().any(View::needs_the_end),
        idle_ns: if counts_effects { timing::settles_within_ns(request.scenario) } else { IDLE_NS },
        least_unfinished: usize::MAX,
        progress_ns: 0,
    })
}

/// The simulator, which also waits for the work that is queued inside of parts.
struct Running {
    engine: Box<dyn Driver>,
    deployment: Rc<Deployment>,
    /// Whether a promise is about the state at the end of the run.
    must_settle: bool,
    /// Otherwise, the run ends when no work has been finished for this long.
    idle_ns: u64,
    /// The least amount of unfinished work since the load ended, and when it was reached.
    least_unfinished: usize,
    progress_ns: u64,
}

impl Driver for Running {
    fn now_ns(&self) -> u64 {
        self.engine.now_ns()
    }

    fn advance(&mut self, until_ns: u64) -> Result<(), Doubt> {
        self.engine.advance(until_ns)
    }

    fn apply(&mut self, fault: &mut dyn FnMut(&mut dyn World)) {
        self.engine.apply(fault);
    }

    fn pending(&mut self) -> Pending {
        let unfinished = self.deployment.unfinished();
        if unfinished > 0 && unfinished < self.least_unfinished {
            self.least_unfinished = unfinished;
            self.progress_ns = self.now_ns();
            return Pending::Bounded;
        }
        if !self.must_settle {
            let is_draining = unfinished > 0 && self.now_ns() < self.progress_ns + self.idle_ns;
            return if is_draining { Pending::Bounded } else { Pending::Nothing };
        }
        if unfinished == 0 {
            return self.engine.pending();
        }
        Pending::Open(Doubt::Pending(vec![format!("a backlog of {unfinished} requests or events")]))
    }

    fn has_finished(&self) -> bool {
        self.engine.has_finished()
    }

    fn simulator(&mut self) -> Option<&mut dyn Simulator> {
        self.engine.simulator()
    }

    fn stop(self: Box<Self>) -> Stopped {
        self.deployment.stop(self.now_ns());
        self.engine.stop()
    }
}
