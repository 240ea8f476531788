//! What a health check learns of each node: whether it answers, whether it has started again, and the role that it claims.

use wrack_history::fact::is_exclusive;
use wrack_history::{Fact, NodeIndex, Run};

use super::{Intervals, Lane, State};
use crate::plot::nodes::{self, Span};
use crate::text;

/// Further nodes share the last lane.
const LANES_MAX: usize = 16;

/// Empty if nothing is known of the nodes.
pub(super) fn lanes(run: &Run, intervals: Intervals) -> Vec<Lane> {
    if run.facts.is_empty() {
        return Vec::new();
    }
    let count = run.nodes.len().saturating_sub(run.clients as usize) as NodeIndex;
    let mut lanes = Vec::from_iter((0..count).map(|node| lane(run, node, intervals)));
    if lanes.len() > LANES_MAX {
        let others = lanes.split_off(LANES_MAX - 1);
        let states = (0..intervals.count).map(|index| {
            match others.iter().filter(|lane| lane.states[index] == State::Down).count() {
                0 => State::Up,
                count => State::SomeDown(count),
            }
        });
        lanes.push(Lane { name: format!("{} others", others.len()), states: states.collect() });
    }
    lanes
}

fn lane(run: &Run, node: NodeIndex, intervals: Intervals) -> Lane {
    let spans = nodes::spans(&run.facts, node, u64::MAX);
    let mut states = Vec::from_iter(intervals.spans().map(|(from_ns, to_ns)| {
        let begun = &spans[..spans.partition_point(|span| span.from_ns < to_ns)];
        let inside = &begun[begun.partition_point(|span| span.to_ns <= from_ns)..];
        // An absence that is shorter than an interval shows, too.
        let absence = |span: &&Span| span.from_ns >= from_ns && state(span) == State::Down;
        inside.iter().find(absence).or(inside.last()).map_or(State::NoData, state)
    }));
    let boots = run.facts.iter().filter(|one| matches!(one.fact, Fact::Booted { boot: 1.. }));
    for boot in boots.filter(|boot| boot.node == node) {
        let mut later = states.iter_mut().skip(intervals.index(boot.ns));
        if let Some(state) = later.find(|state| **state != State::Down) {
            *state = State::Started;
        }
    }
    Lane { name: text::node(run, node), states }
}

fn state(span: &Span) -> State {
    match &span.state {
        nodes::State::Up | nodes::State::Changing => State::Up,
        nodes::State::Crashed | nodes::State::Paused => State::Down,
        nodes::State::Role(role, epoch) => {
            State::Role { name: text::label(role), epoch: *epoch, is_exclusive: is_exclusive(role) }
        }
    }
}
