//! Lines for the further sessions of a client. Client programs start ahead of their use, because the time that they take
//! to start would count against the system.

use std::collections::VecDeque;
use std::thread;
use std::time::{Duration, Instant};

use wrack_sim::client::Operations;

use crate::clients::ask::Line;
use crate::context::SystemContext;

/// The most programs that wait for a session of one client.
const PROGRAMS_MAX: usize = 32;

pub(crate) struct Spares {
    pub sessions_max: usize,
    context: SystemContext,
    /// The time that the first program of the client took to answer.
    start_up: Duration,
    /// Each with the time at which it will have started.
    lines: VecDeque<(Line, Instant)>,
}

impl Spares {
    /// Starts one program for each operation that is due while another one starts, and waits for them.
    pub fn new(context: SystemContext, start_up: Duration, operations: &Operations) -> Self {
        let sessions_max = operations.sessions_max() as usize;
        let mut spares = Self { sessions_max, context, start_up, lines: VecDeque::new() };
        if spares.context.system.client.is_program() {
            let due =
                operations.iter().take_while(|one| Duration::from_nanos(one.due_ns) < start_up);
            let count = (due.count() + 2).min(PROGRAMS_MAX).min(sessions_max);
            (0..count).for_each(|_| spares.add());
            thread::sleep(start_up);
        }
        spares
    }

    /// A line, and the time until it is ready.
    pub fn take(&mut self) -> (Line, Duration) {
        let Some((line, ready)) = self.lines.pop_front() else {
            return (Line::new(self.context.clone()), Duration::ZERO);
        };
        self.add();
        (line, ready.saturating_duration_since(Instant::now()))
    }

    fn add(&mut self) {
        let mut line = Line::new(self.context.clone());
        line.prepare();
        self.lines.push_back((line, Instant::now() + self.start_up));
    }
}
