//! Places: the distinct stacks at which members sync, rename, write and send.
//!
//! They are few, so a search can try a failure at each (Pillai and others, "All File Systems Are Not
//! Created Equal", 2014; Gao and others, "Coverage Guided Fault Injection for Cloud Systems", 2023).

use wrack_history::stack::{Act, PlaceId};
use wrack_sim::chance::Digest;
use wrack_tracee::Tid;

use super::module::Kind;
use super::origin::Origin;
use super::{Site, Trace, Unwinder};
use crate::linux::machine::Machine;

/// The id of a place depends on this many of its innermost frames.
const DEPTH_MAX: usize = 32;

/// A place that members have passed.
pub struct Known {
    pub act: Act,
    pub count: u64,
    /// The stack of the first time.
    pub trace: Trace,
}

/// A system call at a place.
#[derive(Clone)]
pub struct Passing {
    pub(super) place: (PlaceId, Act),
    pub(super) trace: Trace,
    /// The true time at which it began or, once it has, ended.
    pub(super) ns: u64,
}

impl Passing {
    pub fn id(&self) -> PlaceId {
        self.place.0
    }
}

impl Unwinder {
    /// Only names of files, positions in them and lines of scripts count, because they are the same
    /// in every process. A frame that recurs counts once.
    fn id(&self, trace: &Trace, act: Act) -> PlaceId {
        let has_scripts = trace.sites.iter().any(|site| matches!(site, Site::Script(_)));
        let digest = |site: &Site| match *site {
            Site::Script(position) => Some(self.scripts.digest(position)),
            Site::Code { module, address } => {
                let module = &self.modules[module];
                let counts = match module.kind {
                    Kind::Compiled => module.origin > Origin::Runtime,
                    Kind::Python(_) | Kind::Jvm => !has_scripts,
                    // Which of its functions runs JavaScript depends on how often that has run.
                    Kind::Tool | Kind::Node => return Some(module.digest),
                };
                counts.then(|| Digest::mix([module.digest, address, 0]))
            }
        };
        let mut distinct = Vec::with_capacity(DEPTH_MAX);
        for digest in trace.sites.iter().filter_map(digest) {
            if distinct.len() < DEPTH_MAX && !distinct.contains(&digest) {
                distinct.push(digest);
            }
        }
        let mut all = Digest::default();
        distinct.into_iter().for_each(|digest| all.push(digest));
        Digest::of(&(all.0, act.name())) as PlaceId
    }
}

impl Machine {
    /// The current call of a thread is about to do this. Returns whether a trap has stopped the
    /// thread; it gets past the place at its next try.
    pub(crate) fn reach_place(&mut self, tid: Tid, act: Act) -> bool {
        let thread = &self.threads[tid];
        let is_of_member = !thread.is_wrack && self.net.is_member(thread.host);
        if !is_of_member || !self.has_begun() || thread.wait.passing.is_some() {
            return false;
        }
        let place = self.place(tid, act);
        self.try_trap_at_place(tid, place)
    }

    /// Finds the place of a thread, and counts it.
    fn place(&mut self, tid: Tid, act: Act) -> PlaceId {
        let identify = |machine: &mut Self, mut trace: Trace| {
            machine.add_file_of_node(tid, act, &mut trace);
            (machine.unwinder.id(&trace, act), trace)
        };
        let trace = self.trace(tid);
        let (mut id, mut trace) = identify(self, trace);
        if !self.unwinder.places.contains_key(&id) {
            let afresh = self.trace_afresh(tid);
            (id, trace) = identify(self, afresh);
        }
        if !self.unwinder.places.contains_key(&id) {
            self.note_first(id);
        }
        let known = || Known { act, count: 0, trace: trace.clone() };
        self.unwinder.places.entry(id).or_insert_with(known).count += 1;
        self.threads[tid].wait.passing = Some(Passing { place: (id, act), trace, ns: self.now });
        id
    }

    /// The current call of a thread takes effect, or has.
    pub(crate) fn leave_place(&mut self, tid: Tid) {
        if let Some(passing) = self.threads[tid].wait.passing.take() {
            let member = self.unwinder.members.entry(self.threads[tid].host).or_default();
            member.last = Some(Passing { ns: self.now, ..passing });
        }
    }
}
