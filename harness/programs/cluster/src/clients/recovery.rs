//! Clients that follow the recovery of a system.
//!
//! What a member has lost shows only until the next write replaces it. So after a restart, a new leader or the end of a
//! partition, clients read every key before they change it again:
//!
//! ```text
//! planned   write k1  │ restart   write k1   write k2   write k2   write k1
//! invoked   write k1  │           read k1    write k2   read k0    write k1
//! ```
//! These are ordinary reads of clients, in the place of planned operations. The promises of the system decide what they may
//! return, and a change that they miss is not lost unless the final reads miss it, too.

use wrack_history::duration::SECOND;
use wrack_history::{Operation, SmolStr, Value};
use wrack_sim::PlannedOperation;
use wrack_sim::client::Argument;

use crate::Workload;

/// After the heal, each client must be served this often, and all of them together that often.
const SERVED_EACH: u32 = 3;
const SERVED_ALL: u32 = 24;
/// After the heal, clients wait this long. Requests that they gave up would keep a slow system overloaded.
const PATIENCE_NS: u64 = 4 * SECOND;

/// What is left to do for the clients. By default, they keep to their plans.
#[derive(Default)]
pub(crate) struct Recovery {
    /// The end of the fault phase, if clients follow the recovery.
    heal_ns: Option<u64>,
    /// The function that shows the parts.
    read: SmolStr,
    parts: Vec<Part>,
    /// Whether the last operation was left as it was planned.
    was_planned: bool,
    /// For each client, the number of its operations since the heal that ended ok.
    served: Vec<u32>,
    /// Whether one of these was a change.
    has_changed: bool,
    /// Whether there are watchers, of which none has received a change yet.
    pub is_unwatched: bool,
    /// The highest number of an operation that a client has begun.
    foremost: u32,
}

/// What one read shows: a key, or some objects of transactions.
struct Part {
    key: SmolStr,
    argument: Value,
    /// Whether an operation has addressed it.
    is_used: bool,
    /// The recovery since which it was not read.
    unread_since_ns: Option<u64>,
}

impl Part {
    fn is_addressed_by(&self, key: &str, argument: &Value) -> bool {
        let is_shown = |object: &Value| objects(&self.argument).any(|shown| shown == object);
        self.key == key && (self.argument.as_list().is_none() || objects(argument).any(is_shown))
    }
}

fn objects(transaction: &Value) -> impl Iterator<Item = &Value> {
    transaction.as_list().into_iter().flatten().filter_map(|micro| micro.as_list()?.get(1))
}

impl Recovery {
    pub fn new(workload: &Workload, clients: usize, heal_ns: u64) -> Self {
        // A look into a queue would take from it, and a client polls only the end of a log.
        let read =
            workload.read.as_ref().filter(|(read, _)| !matches!(&**read, "receive" | "poll"));
        let part = |(key, argument): &(SmolStr, Value)| Part {
            key: key.clone(),
            argument: argument.clone(),
            is_used: false,
            unread_since_ns: None,
        };
        Self {
            heal_ns: Some(heal_ns),
            read: read.map(|(function, _)| function.clone()).unwrap_or_default(),
            parts: workload.parts.iter().filter(|_| read.is_some()).map(part).collect(),
            served: vec![0; clients],
            is_unwatched: workload.is_watched,
            ..Self::default()
        }
    }

    /// The system recovers from something, so all that was used must be read again.
    pub fn begin(&mut self, now_ns: u64) {
        let used = self.parts.iter_mut().filter(|part| part.is_used);
        used.for_each(|part| part.unread_since_ns = Some(now_ns));
    }

    /// Whether other clients are well ahead of this operation.
    pub fn is_behind(&self, planned: &PlannedOperation) -> bool {
        self.heal_ns.is_some() && planned.number + 1 < self.foremost
    }

    /// Turns an operation into a read if its key is unread. Every second other one reads the newest unread key.
    pub(crate) fn steer(&mut self, planned: &mut PlannedOperation) {
        self.foremost = self.foremost.max(planned.number);
        let (Argument::Value(argument) | Argument::FromSeen(argument)) = &planned.argument;
        let is_own = |part: &Part| part.is_addressed_by(&planned.key, argument);
        let mut unread = self.parts.iter().rev().filter(|part| part.unread_since_ns.is_some());
        let own = unread.clone().find(|part| is_own(part));
        let instead = own.or(unread.next().filter(|_| self.was_planned));
        self.was_planned = instead.is_none();
        match instead {
            Some(Part { key, argument, .. }) => {
                (planned.key, planned.function) = (key.clone(), self.read.clone());
                planned.argument = Argument::Value(argument.clone());
            }
            None => self.parts.iter_mut().for_each(|part| part.is_used |= is_own(part)),
        }
    }

    /// An operation has ended ok.
    pub fn serve(
        &mut self,
        Operation { session, key, function, argument, invoke, .. }: &Operation,
    ) {
        let is_read =
            |part: &&mut Part| (function, key, argument) == (&self.read, &part.key, &part.argument);
        let read = self.parts.iter_mut().find(is_read);
        if self.heal_ns.is_some_and(|heal_ns| invoke.ns >= heal_ns) {
            self.served[*session as usize] += 1;
            self.has_changed |=
                read.is_none() && !wrack_guarantees::sequential::only_observes(function);
        }
        if let Some(part) = read {
            part.unread_since_ns.take_if(|since_ns| *since_ns <= invoke.ns);
        }
    }

    /// Whether the system has recovered from the last fault, so that the clients can stop.
    pub fn is_complete(&self) -> bool {
        self.has_changed
            && !self.is_unwatched
            && self.served.iter().all(|count| *count >= SERVED_EACH)
            && self.served.iter().sum::<u32>() >= SERVED_ALL
            && self.parts.iter().all(|part| part.unread_since_ns.is_none())
    }

    /// The least timeout of a request that is sent now.
    pub fn patience_ns(&self, now_ns: u64) -> u64 {
        if self.heal_ns.is_some_and(|heal_ns| now_ns >= heal_ns) { PATIENCE_NS } else { 0 }
    }

    /// The keys and arguments of the parts that operations have addressed, if that is known.
    pub fn used(&self) -> Option<Vec<(SmolStr, Value)>> {
        let used = self.parts.iter().filter(|part| part.is_used);
        let used = Vec::from_iter(used.map(|part| (part.key.clone(), part.argument.clone())));
        (!used.is_empty()).then_some(used)
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::Moment;

    use super::*;
    use crate::observe::final_reads::operation;

    const HEAL_NS: u64 = 100;

    /// One client has written k0 and k1, but not k2.
    fn recovery() -> Recovery {
        let parts = ["k0", "k1", "k2"].map(|key| (key.into(), Value::Nil)).into();
        let workload =
            Workload { read: Some(("read".into(), Value::Nil)), parts, ..Workload::default() };
        let mut recovery = Recovery::new(&workload, 1, HEAL_NS);
        assert_eq!(
            ["k0", "k1"].map(|key| write(&mut recovery, key, Some(0))),
            ["write k0", "write k1"]
        );
        recovery
    }

    /// What becomes of a write. It is served if it has a time of invocation.
    fn write(recovery: &mut Recovery, key: &str, ns: Option<u64>) -> String {
        let (key, function, argument) = (key.into(), "write".into(), Argument::Value(1.into()));
        let mut planned =
            PlannedOperation { number: 0, due_ns: 0, key, function, argument, to: None };
        recovery.steer(&mut planned);
        let PlannedOperation { key, function, argument: Argument::Value(argument), .. } = planned
        else {
            panic!()
        };
        if let Some(ns) = ns {
            let blank = operation(0, 0, (function.clone(), argument));
            recovery.serve(&Operation {
                key: key.clone(),
                invoke: Moment { index: 0, ns },
                ..blank
            });
        }
        format!("{function} {key}")
    }

    #[test]
    fn a_key_is_not_changed_before_a_read_that_began_after_the_recovery_has_shown_it() {
        let mut recovery = recovery();
        recovery.begin(10);
        let invoked = [None, Some(9), Some(10), Some(11)].map(|ns| write(&mut recovery, "k0", ns));
        assert_eq!(invoked, ["read k0", "read k0", "read k0", "write k0"]);
    }

    #[test]
    fn all_keys_that_were_used_are_read_beside_the_changes_of_others() {
        let mut recovery = recovery();
        recovery.begin(10);
        let invoked = [10; 5].map(|ns| write(&mut recovery, "k2", Some(ns)));
        assert_eq!(invoked, ["read k1", "write k2", "read k0", "write k2", "write k2"]);
    }

    #[test]
    fn clients_stop_when_they_are_served_after_the_heal_and_nothing_is_unread() {
        let mut recovery = recovery();
        for ns in [HEAL_NS - 1, HEAL_NS].map(|ns| [ns; SERVED_ALL as usize]).concat() {
            assert!(!recovery.is_complete());
            write(&mut recovery, "k0", Some(ns));
        }
        assert!(recovery.is_complete());
        assert_eq!(recovery.used().unwrap().len(), 2);
        recovery.begin(HEAL_NS);
        assert!(!recovery.is_complete());
    }
}
