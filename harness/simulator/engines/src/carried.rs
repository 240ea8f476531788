//! The driver of nodes on a carrier.

use std::cell::RefCell;
use std::rc::Rc;

use wrack_sim::driver::{Doubt, Driver, Start, Stopped, has_finished};
use wrack_sim::{Carried, Controller, Engine, Node, Observer, World};

use crate::cluster::SharedCluster;
use crate::engines::Members;

/// The runtime of a carrier, with a task for each member that is up.
pub(crate) trait Runtime {
    /// Runs the tasks until the cluster [has to wait](SharedCluster::must_wait).
    fn run(&mut self);
    /// Ends the tasks.
    fn stop(self: Box<Self>);
}

type Nodes<N> = Carried<N, Rc<RefCell<dyn Controller>>, Rc<RefCell<dyn Observer>>>;

pub(crate) struct OnCarrier<N: Node> {
    cluster: Rc<SharedCluster<Nodes<N>>>,
    runtime: Box<dyn Runtime>,
    now_ns: u64,
}

impl<N: Node + 'static> OnCarrier<N> {
    pub fn start(
        start: Start,
        Members { boot, is_busy }: Members<N>,
        runtime: fn(Rc<SharedCluster>) -> Box<dyn Runtime>,
    ) -> Self {
        let servers = start.config.servers;
        let is_over = Box::new(move |engine: &Engine<N>| has_finished(engine, servers, is_busy));
        let shared = (start.nemesis.clone(), start.observer.clone());
        let mut nodes = Carried::new(start.config.clone(), boot, shared, is_over);
        start.configure(nodes.engine());
        let cluster = Rc::new(SharedCluster::new(start.config, nodes));
        Self { runtime: runtime(cluster.clone()), cluster, now_ns: 0 }
    }

    fn cluster(&self) -> &SharedCluster {
        &*self.cluster
    }
}

impl<N: Node + 'static> Driver for OnCarrier<N> {
    fn now_ns(&self) -> u64 {
        self.now_ns
    }

    fn advance(&mut self, until_ns: u64) -> Result<(), Doubt> {
        self.cluster().allow(until_ns);
        self.runtime.run();
        self.now_ns = until_ns;
        self.cluster.nodes.borrow().limit().map_or(Ok(()), |limit| Err(limit.clone().into()))
    }

    fn apply(&mut self, fault: &mut dyn FnMut(&mut dyn World)) {
        self.cluster.nodes.borrow_mut().apply(fault);
    }

    fn has_finished(&self) -> bool {
        self.cluster().nodes.borrow().is_over()
    }

    fn stop(self: Box<Self>) -> Stopped {
        self.runtime.stop();
        let cluster = Rc::into_inner(self.cluster).expect("the task of every member has ended");
        let (engine, ..) = cluster.nodes.into_inner().finish(0);
        let end_ns = engine.now_ns();
        Stopped::new(engine.finish(), end_ns)
    }
}
