//! The calls that a request to each public endpoint leads to before it is answered, and which of them it needs.

use std::collections::{BTreeMap, BTreeSet};

use wrack_architecture::{Action, Architecture, Call, PartId, PartKind, Step, Verb};
use wrack_history::SmolStr;

/// One call on the way of a request.
#[derive(Clone)]
pub struct Hop {
    pub caller: SmolStr,
    pub callee: SmolStr,
    pub call: Call,
    /// The position of the hop that has led to the caller.
    pub parent: Option<usize>,
    /// Whether the request is meant to fail if this call does. A cache of other data is never needed.
    pub is_needed: bool,
    /// Whether its step, or one that has led to it, is `optional`.
    pub is_optional: bool,
    /// How many times one request makes it in sequence.
    pub repeats: u64,
}

/// The hops of one endpoint, in the order of their steps.
#[derive(Clone, Default)]
pub struct Route {
    pub hops: Vec<Hop>,
    entries: Vec<SmolStr>,
}

/// The route of each public endpoint, by its name.
pub type Routes = BTreeMap<SmolStr, Route>;

pub fn of(architecture: &Architecture) -> Routes {
    let route = |name: &SmolStr| {
        let mut walker = Walker { architecture, hops: Vec::new() };
        for entry in &architecture.entries {
            let start = Position {
                part: *entry,
                parent: None,
                is_needed: true,
                is_optional: false,
                repeats: 1,
            };
            walker.endpoint(start, name);
        }
        let entries = architecture.entries.iter().map(|id| architecture.part(*id).name.clone());
        Route { hops: walker.hops, entries: entries.collect() }
    };
    architecture.endpoints.iter().map(|one| (one.name.clone(), route(&one.name))).collect()
}

impl Route {
    pub fn needs(&self, part: &str) -> bool {
        self.is_entry(part) || self.hops.iter().any(|hop| hop.is_needed && hop.callee == part)
    }

    pub fn is_entry(&self, part: &str) -> bool {
        self.entries.iter().any(|entry| entry == part)
    }

    /// The hop, and then the hops that have led to it.
    pub fn chain<'r>(&'r self, hop: &'r Hop) -> impl Iterator<Item = &'r Hop> {
        std::iter::successors(Some(hop), |hop| hop.parent.map(|parent| &self.hops[parent]))
    }

    pub fn hops_to(&self, part: &str) -> impl Iterator<Item = &Hop> {
        self.hops.iter().filter(move |hop| hop.callee == part)
    }

    /// The parts that a request passes through, including those that users call.
    pub fn parts(&self) -> BTreeSet<&SmolStr> {
        self.entries.iter().chain(self.hops.iter().map(|hop| &hop.callee)).collect()
    }

    /// How many times one request calls a part in sequence.
    pub fn repeats(&self, part: &str) -> u64 {
        self.hops_to(part).map(|hop| hop.repeats).sum()
    }
}

/// Where a request is, and how it got there.
#[derive(Clone, Copy)]
struct Position {
    part: PartId,
    parent: Option<usize>,
    is_needed: bool,
    is_optional: bool,
    repeats: u64,
}

struct Walker<'a> {
    architecture: &'a Architecture,
    hops: Vec<Hop>,
}

impl Walker<'_> {
    fn endpoint(&mut self, at: Position, name: &str) {
        let service = self.architecture.part(at.part).service().expect("it has endpoints");
        let index = service.endpoint(name).expect("the reader checks the endpoint");
        service.endpoints[index].steps.iter().for_each(|step| self.step(at, step));
    }

    fn step(&mut self, outer: Position, step: &Step) {
        let at = Position {
            is_needed: outer.is_needed && !step.is_optional,
            is_optional: outer.is_optional || step.is_optional,
            repeats: outer.repeats * u64::from(step.repeat),
            ..outer
        };
        let first = self.hops.len();
        match &step.action {
            Action::Call(call) => self.call(at, call),
            Action::Cached(call, cache) => {
                self.call(Position { is_needed: false, ..at }, &cache.call);
                self.call(at, call);
            }
            action => action.steps().iter().for_each(|inner| self.step(at, inner)),
        }
        let Some(fallback) = &step.fallback else { return };
        let second = self.hops.len();
        self.step(at, fallback);
        // A request needs only the parts that both ways need.
        let needed = |hops: &[Hop]| {
            BTreeSet::from_iter(
                hops.iter().filter(|hop| hop.is_needed).map(|hop| hop.callee.clone()),
            )
        };
        let common = &needed(&self.hops[first..second]) & &needed(&self.hops[second..]);
        self.hops[first..].iter_mut().for_each(|hop| hop.is_needed &= common.contains(&hop.callee));
    }

    fn call(&mut self, at: Position, call: &Call) {
        let caller = self.architecture.part(at.part);
        let callees = &caller.service().expect("it makes calls").links[call.link].to;
        for &id in callees.iter().filter(|id| **id != at.part) {
            let callee = self.architecture.part(id);
            let is_copy = matches!(callee.kind, PartKind::Cache(_))
                && (call.verb == Verb::Invalidate || call.data.is_some_and(|data| data.part != id));
            let is_needed = at.is_needed && !is_copy && callees.len() == 1;
            self.hops.push(Hop {
                caller: caller.name.clone(),
                callee: callee.name.clone(),
                call: call.clone(),
                parent: at.parent,
                is_needed,
                is_optional: at.is_optional,
                repeats: at.repeats,
            });
            if let Verb::Endpoint(name) = &call.verb {
                let parent = Some(self.hops.len() - 1);
                // What lies behind each of a balancer's targets is needed as much as that target's own work.
                self.endpoint(Position { part: id, parent, ..at }, name);
            }
        }
    }
}
