//! The driver of nodes on the simulator.

use wrack_sim::driver::{Doubt, Driver, Simulator, Start, Stopped, has_finished};
use wrack_sim::{Engine, Node, World};

use crate::engines::Members;

pub(crate) struct OnSimulator<N: Node> {
    engine: Engine<N>,
    start: Start,
    is_busy: fn(&N) -> bool,
}

impl<N: Node> OnSimulator<N> {
    pub fn start(mut start: Start, Members { boot, is_busy }: Members<N>) -> Self {
        let mut engine = Engine::new(start.config.clone(), boot, &mut start.observer);
        start.configure(&mut engine);
        Self { engine, start, is_busy }
    }
}

impl<N: Node> Driver for OnSimulator<N> {
    fn now_ns(&self) -> u64 {
        self.engine.now_ns()
    }

    fn advance(&mut self, until_ns: u64) -> Result<(), Doubt> {
        Ok(self.engine.run(until_ns, &mut self.start.nemesis, &mut self.start.observer)?)
    }

    fn apply(&mut self, fault: &mut dyn FnMut(&mut dyn World)) {
        self.engine.apply(fault);
    }

    fn has_finished(&self) -> bool {
        has_finished(&self.engine, self.start.config.servers, self.is_busy)
    }

    fn simulator(&mut self) -> Option<&mut dyn Simulator> {
        Some(&mut self.engine)
    }

    fn stop(self: Box<Self>) -> Stopped {
        let end_ns = self.now_ns();
        Stopped::new(self.engine.finish(), end_ns)
    }
}
