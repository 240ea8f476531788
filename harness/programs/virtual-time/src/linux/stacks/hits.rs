//! Chooses the stack that says where a member stood when a fault hit it.
//!
//! Most threads of a member wait most of the time, and their stacks say nothing. So it is that of
//! the thread at a failpoint, else that of one in a sync, else that of the member's latest place.

use wrack_history::stack::{Act, FaultBacktrace, Hit, PlaceId, Stack};
use wrack_tracee::Tid;

use super::{Passing, Trace};
use crate::linux::machine::Machine;
use crate::linux::thread::State;

#[derive(Default)]
pub struct Member {
    /// The last place that its threads have left since it started.
    pub last: Option<Passing>,
    /// When and where a failpoint has stopped it.
    trapped: Option<(u64, CodeLocation)>,
    /// What keeps it stopped.
    hit: Option<Hit>,
}

/// Where a thread is in its code: a [`FaultBacktrace`] whose frames have no names yet.
#[derive(Clone)]
pub struct CodeLocation {
    place: Option<(PlaceId, Act)>,
    passed_ns: Option<u64>,
    pub trace: Trace,
}

pub struct FaultHit {
    pub ns: u64,
    pub host: usize,
    hit: Hit,
    pub location: CodeLocation,
}

impl FaultHit {
    pub fn backtrace(&self, stack: Stack) -> FaultBacktrace {
        FaultBacktrace {
            hit: self.hit,
            place: self.location.place,
            passed_ns: self.location.passed_ns,
            stack,
        }
    }
}

impl CodeLocation {
    fn at(Passing { place, trace, .. }: &Passing, passed_ns: Option<u64>) -> Self {
        Self { place: Some(*place), passed_ns, trace: trace.clone() }
    }
}

impl Machine {
    /// A failpoint stops a thread. What hits its member now, or while it is paused, hits it there.
    pub(crate) fn note_trapped(&mut self, tid: Tid) {
        let thread = &self.threads[tid];
        let (host, is_calling) = (thread.host, thread.state == State::Calling);
        let location = match &thread.wait.passing {
            Some(passing) => Some(CodeLocation::at(passing, None)),
            // It is right after a send, and already at its next call.
            None if is_calling => self.last_location(host),
            None => {
                Some(CodeLocation { place: None, passed_ns: None, trace: self.trace_afresh(tid) })
            }
        };
        self.unwinder.members.entry(host).or_default().trapped = location.map(|it| (self.now, it));
    }

    /// Notes where a member stands. Its threads must still exist.
    pub(crate) fn note_hit(&mut self, host: usize, hit: Hit) {
        let lives = self.threads.alive().any(|thread| thread.host == host && !thread.is_wrack);
        let location = self.location(host);
        let member = self.unwinder.members.entry(host).or_default();
        // The crash that follows a power failure is a part of that.
        let is_new = member.hit != Some(hit) && member.hit != Some(Hit::PowerFailure);
        let holds = |(ns, _): &(u64, CodeLocation)| *ns == self.now || self.hosts[host].is_paused;
        let trapped = member.trapped.clone().filter(holds).map(|(_, location)| location);
        // A send that is over says less about a failure than the sync in which another thread stands.
        let is_open_sync = |it: &CodeLocation| {
            it.passed_ns.is_none() && it.place.is_some_and(|(_, act)| act == Act::Sync)
        };
        let is_fatal = matches!(hit, Hit::Crash | Hit::PowerFailure);
        let prefers_sync = is_fatal && location.as_ref().is_some_and(is_open_sync);
        let trapped = trapped.filter(|it| it.passed_ns.is_none() || !prefers_sync);
        let location = trapped.or(location).filter(|_| lives && is_new);
        match hit {
            Hit::Stall => member.trapped = None,
            Hit::Pause => member.hit = member.hit.or(Some(hit)),
            Hit::Crash | Hit::PowerFailure if is_new => {
                *member = Member { hit: Some(hit), ..Member::default() }
            }
            _ => {}
        }
        self.unwinder.fault_hits.extend(location.map(|location| FaultHit {
            ns: self.now,
            host,
            hit,
            location,
        }));
    }

    /// A member continues, or starts again.
    pub(crate) fn note_resumed(&mut self, host: usize) {
        let member = self.unwinder.members.entry(host).or_default();
        (member.trapped, member.hit) = (None, None);
    }

    fn location(&self, host: usize) -> Option<CodeLocation> {
        let threads = self.threads.alive().filter(|thread| thread.host == host);
        let is_sync = |passing: &Passing| passing.place.1 == Act::Sync;
        let open = threads.filter_map(|thread| thread.wait.passing.as_ref());
        let last = self.last_location(host);
        let last_ns = last.as_ref().and_then(|last| last.passed_ns).map(|ns| self.now - ns);
        let open = open.filter(|passing| is_sync(passing) || Some(passing.ns) >= last_ns);
        let open = open.max_by_key(|passing| (is_sync(passing), passing.ns));
        open.map(|passing| CodeLocation::at(passing, None)).or(last)
    }

    fn last_location(&self, host: usize) -> Option<CodeLocation> {
        let last = self.unwinder.members.get(&host)?.last.as_ref()?;
        Some(CodeLocation::at(last, Some(self.now - last.ns)))
    }
}
