//! Carries the requests of a client's sessions. A call blocks, so each of several sessions has a thread.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::Scope;
use std::time::Duration;

use wrack_history::event::EventKind;
use wrack_sim::{NodeId, Request};

use crate::clients::client::{Host, Input};
use crate::clients::route::{Carried, Route};
use crate::clients::spares::Spares;

/// A further session closes its connections after this time without work. A server may allow only few.
const IDLE_MAX: Duration = Duration::from_secs(1);
/// If Wrack itself delays an operation for longer, the figures would measure that.
const DELAY_MAX: Duration = Duration::from_millis(250);

/// An attempt at the operation with this id.
pub(crate) struct Attempt {
    pub to: NodeId,
    pub operation: u64,
    pub request: Arc<Request>,
}

pub(crate) struct Sessions<'scope, 'a> {
    scope: &'scope Scope<'scope, 'a>,
    host: &'a Host,
    /// The route of the only session, or one that those of the threads are made from.
    pub route: Route<'a>,
    /// `None` for a client with one session, which makes its calls itself.
    spares: Option<Spares>,
    threads: Vec<Sender<Attempt>>,
}

impl<'scope, 'a> Sessions<'scope, 'a> {
    pub fn new(
        scope: &'scope Scope<'scope, 'a>,
        host: &'a Host,
        route: Route<'a>,
        spares: Option<Spares>,
    ) -> Self {
        #[cfg(target_os = "linux")]
        if spares.is_some() {
            allow_many_files();
        }
        Self { scope, host, route, spares, threads: Vec::new() }
    }

    /// Notes it if an operation of an open load that was due at this time has not started in time, although the
    /// client has not reached its cap.
    pub fn check_start(&self, due_ns: u64) {
        if self.spares.as_ref().is_some_and(|spares| self.threads.len() < spares.sessions_max) {
            self.note_delay(Duration::from_nanos(
                self.route.shared.now_ns().saturating_sub(due_ns),
            ));
        }
    }

    pub fn finish(self) {
        if self.threads.is_empty() {
            self.route.finish(0);
        }
    }

    fn note_delay(&self, delay: Duration) {
        if delay > DELAY_MAX {
            self.route.shared.observe(0, EventKind::LateStart);
        }
    }

    /// Makes an attempt in the session with this index. Returns what came of it, or leaves that to the client's inbox.
    pub fn send(&mut self, session: usize, attempt: Attempt) -> Option<(Attempt, Carried)> {
        let Some(spares) = &mut self.spares else {
            let carried = self.route.carry(&attempt);
            return Some((attempt, carried));
        };
        if session == self.threads.len() {
            let (line, delay) =
                if session == 0 { (self.route.take_line(), Duration::ZERO) } else { spares.take() };
            self.note_delay(delay);
            let (host, route, (sender, attempts)) = (self.host, self.route.beside(line), channel());
            self.scope.spawn(move || work(host, route, &attempts, session));
            self.threads.push(sender);
        }
        self.threads[session].send(attempt).expect("the thread ends after the client");
        None
    }
}

/// Makes the attempts of one session until its client has ended.
fn work(host: &Host, mut route: Route<'_>, attempts: &Receiver<Attempt>, session: usize) {
    host.enter();
    let idle_max = (session > 0).then_some(IDLE_MAX);
    loop {
        let soon = idle_max
            .and_then(|idle| attempts.recv_timeout(idle).inspect_err(|_| route.disconnect()).ok());
        let Some(attempt) = soon.or_else(|| attempts.recv().ok()) else {
            return route.finish(session);
        };
        let carried = route.carry(&attempt);
        // The run may have ended early.
        let _ = host.inbox.send(Input::Answer(attempt, carried));
    }
}

/// Raises the soft limit on open files, often 1,024. A connection that this process cannot open would count as a failure
/// of the system.
#[cfg(target_os = "linux")]
fn allow_many_files() {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

    const FILES: u64 = 65_536;
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let current = current.map(|soft| soft.max(FILES.min(maximum.unwrap_or(FILES))));
    setrlimit(Resource::Nofile, Rlimit { current, maximum }).expect("the hard limit allows it");
}
