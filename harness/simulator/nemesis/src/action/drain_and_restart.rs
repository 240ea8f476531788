//! The action `rolling-restart`: each replica in turn is drained, killed, started and put back into rotation.

use std::collections::VecDeque;

use wrack_history::action::{ActionEffect, RollingPace};
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{Setting, Settings, Target};
use wrack_sim::NodeId;
use wrack_sim::world::TailChance;

use crate::FaultBehaviour;
use crate::context::{FaultContext, Injected, NoTarget};

pub(super) fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    Box::new(DrainAndRestart {
        settings: settings.clone(),
        steps: VecDeque::new(),
        length_ns: 0,
        wait_ns: None,
        drain: None,
        down: None,
    })
}

struct DrainAndRestart {
    settings: Settings,
    /// The steps that are left, each with its time.
    steps: VecDeque<(u64, Step)>,
    length_ns: u64,
    /// The time until the next step.
    wait_ns: Option<u64>,
    /// The `shift-load` that keeps the current replica out of rotation.
    drain: Option<Box<dyn FaultBehaviour>>,
    down: Option<NodeId>,
}

#[derive(Clone, Copy)]
enum Step {
    Drain(NodeId),
    Kill(NodeId),
    Boot,
    Rejoin,
}

impl DrainAndRestart {
    fn take(&mut self, step: Step, context: &mut FaultContext<'_>) {
        match step {
            Step::Drain(node) => {
                let name = context.world.names()[node.index()].clone();
                let settings = Settings::default()
                    .with("from", Setting::Target(Target::Node(name)))
                    .with("target", Setting::Target(Target::Clients));
                // This fails only for a replica that has been removed meanwhile, and gets no calls anyway.
                _ = self.drain.insert(super::load::shift(&settings)).inject(context);
            }
            Step::Kill(node) => {
                super::nodes::close_port(node, context);
                context.crash(node, TailChance::default());
                self.down = Some(node);
            }
            Step::Boot => {
                if let Some(node) = self.down.take() {
                    context.world.release(context.handle, node);
                }
            }
            Step::Rejoin => {
                if let Some(mut drain) = self.drain.take() {
                    drain.heal(context);
                }
            }
        }
    }
}

impl FaultBehaviour for DrainAndRestart {
    fn inject(&mut self, context: &mut FaultContext<'_>) -> Result<Injected, NoTarget> {
        let target = self.settings.target("target").expect("`target` is required");
        let nodes = context.resolve_servers(&target)?;
        let start_ns = context.platform.map_or(0, |platform| platform.start_ns(nodes[0]));
        let drain_ns = self.settings.duration("drain").expect("`drain` has a default");
        let pace = RollingPace::with_draining(&self.settings, start_ns);
        for (position, node) in nodes.iter().enumerate() {
            let begin_ns = context.world.now_ns().saturating_add(pace.stop_ns(position));
            let end_ns = begin_ns.saturating_add(pace.down_ns);
            self.steps.extend([
                (begin_ns, Step::Drain(*node)),
                (begin_ns.saturating_add(drain_ns), Step::Kill(*node)),
                (end_ns - start_ns, Step::Boot),
                (end_ns, Step::Rejoin),
            ]);
        }
        self.length_ns = pace.length_ns(nodes.len());
        self.turn(context);
        Ok(context.injected(NodeEffect::Action(ActionEffect::RollingRestart), &nodes))
    }

    fn length_ns(&self) -> u64 {
        self.length_ns
    }

    fn period_ns(&self) -> Option<u64> {
        self.wait_ns
    }

    fn turn(&mut self, context: &mut FaultContext<'_>) {
        let now_ns = context.world.now_ns();
        while let Some((_, step)) = self.steps.front().copied().filter(|(ns, _)| *ns <= now_ns) {
            self.steps.pop_front();
            self.take(step, context);
        }
        self.wait_ns = self.steps.front().map(|(ns, _)| ns - now_ns);
    }

    /// If the fault phase ends first, the remaining replicas keep running as they are.
    fn heal(&mut self, context: &mut FaultContext<'_>) {
        self.turn(context);
        self.take(Step::Boot, context);
        self.take(Step::Rejoin, context);
    }
}
