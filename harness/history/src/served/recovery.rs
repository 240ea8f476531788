//! Recovery: the time from the heal of a fault until the clients that it left without service are served again.
//!
//! ```text
//! fault      ████████████│ heal
//! client 1   ok ━━━━━━━━━━━━━━━━ ok      the first answer ends the recovery
//! client 2   ok  x  x  x │ x  x   x  ok  the last one is told beside it
//! client 3   ok ok ok ok │ ok ok ok ok   was served throughout, and shows nothing
//! ```
//! A client is without service if its first operation after the heal fails or is slow, or as long as one of its functions
//! goes on failing, as writes do where only reads are back. If nobody was served before the heal, any client can end the
//! recovery: those that happened to ask during the fault may not ask again for long.

use std::collections::BTreeMap;
use std::fmt;

use crate::duration::{seconds, short};
use crate::{History, Moment, Operation};

/// An operation is slow above this multiple of the median of its function.
const SLOW_FACTOR: u64 = 5;

/// The recovery from one fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Recovery {
    /// When the fault was healed.
    pub healed_ns: u64,
    /// The time until the first client that was without service was served; 0 if there was none.
    pub took_ns: u64,
    /// Whether that happened. Otherwise `took_ns` lasts until the last operation ended.
    pub is_over: bool,
    /// The number of clients that were without service.
    pub clients: usize,
    /// The time until all of them were served, if they were.
    pub all_ns: Option<u64>,
}

/// The recovery from each fault that was healed, in order of time. `clients` is as for [`Operation::client`].
pub fn recoveries(history: &History, clients: u32) -> Vec<Recovery> {
    let faults = faults(history);
    if faults.iter().all(|fault| fault.healed_ns == u64::MAX) {
        return Vec::new();
    }
    let service = Service::of(history, clients);
    let healed = faults.iter().filter(|fault| fault.healed_ns < service.end_ns);
    let mut all: Vec<_> = healed.map(|fault| service.recovery(*fault, &faults)).collect();
    all.sort_by_key(|recovery| recovery.healed_ns);
    all
}

/// The figure that stands for a run: a recovery that never ended, or else the longest one.
pub fn longest_recovery(history: &History, clients: u32) -> Option<Recovery> {
    recoveries(history, clients).into_iter().rev().max_by_key(|one| (!one.is_over, one.took_ns))
}

/// `3.14 s from the heal at 10.000 s until the first of 5 waiting clients was served, 3.27 s until the last`.
impl fmt::Display for Recovery {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (took, heal) = (short(self.took_ns), seconds(self.healed_ns));
        match (self.clients, self.is_over) {
            (0, _) => write!(f, "0 s: no client was without service at the heal"),
            (_, false) => {
                write!(f, "at least {took}: no waiting client was served after the heal at {heal}")
            }
            (1, _) => {
                write!(f, "{took} from the heal at {heal} until the waiting client was served")
            }
            (clients, _) => {
                let last = self
                    .all_ns
                    .map_or("but not all".into(), |ns| format!("{} until the last", short(ns)));
                write!(
                    f,
                    "{took} from the heal at {heal} until the first of {clients} waiting clients was served, {last}"
                )
            }
        }
    }
}

#[derive(Clone, Copy)]
struct Fault {
    injected_ns: u64,
    /// `u64::MAX` if it was never healed.
    healed_ns: u64,
}

/// In order of injection.
fn faults(history: &History) -> Vec<Fault> {
    let (mut faults, mut active) = (Vec::new(), BTreeMap::new());
    for event in &history.nemesis {
        let name = (event.fault, event.occurrence);
        if event.injected {
            active.insert(name, faults.len());
            faults.push(Fault { injected_ns: event.at.ns, healed_ns: u64::MAX });
        } else if let Some(place) = active.remove(&name) {
            faults[place].healed_ns = event.at.ns;
        }
    }
    faults
}

/// The completed operations of a history.
struct Service<'a> {
    /// All clients as one.
    all: Client<'a>,
    clients: BTreeMap<u32, Client<'a>>,
    slow_ns: BTreeMap<&'a str, u64>,
    end_ns: u64,
}

/// Operations in order of invocation. Those of different sessions overlap.
#[derive(Default)]
struct Client<'a> {
    operations: Vec<&'a Operation>,
    functions: BTreeMap<&'a str, Vec<&'a Operation>>,
}

impl<'a> Client<'a> {
    fn add(&mut self, operation: &'a Operation) {
        self.operations.push(operation);
        self.functions.entry(&operation.function).or_default().push(operation);
    }
}

/// A time in which one client was without service.
struct Gap {
    from_ns: u64,
    /// `None` if it was never served again.
    to_ns: Option<u64>,
}

impl<'a> Service<'a> {
    fn of(history: &'a History, client_count: u32) -> Self {
        let mut all = Client::default();
        let (mut clients, mut times) = (BTreeMap::<_, Client>::new(), BTreeMap::<_, Vec<_>>::new());
        for one in history.operations.iter().filter(|one| one.complete != Moment::NEVER) {
            all.add(one);
            clients.entry(one.client(client_count)).or_default().add(one);
            if one.is_ok() {
                times.entry(one.function.as_str()).or_default().push(took_ns(one));
            }
        }
        let slow = |(function, mut times): (_, Vec<u64>)| {
            let middle = (times.len() - 1) / 2;
            (function, times.select_nth_unstable(middle).1.saturating_mul(SLOW_FACTOR))
        };
        let end_ns = all.operations.iter().map(|one| one.complete.ns).max().unwrap_or(0);
        Self { all, clients, slow_ns: times.into_iter().map(slow).collect(), end_ns }
    }

    fn is_good(&self, one: &Operation) -> bool {
        one.is_ok() && took_ns(one) <= self.slow_ns[one.function.as_str()]
    }

    fn recovery(&self, fault: Fault, faults: &[Fault]) -> Recovery {
        let Fault { injected_ns, healed_ns } = fault;
        let (earlier, later) =
            faults.split_at(faults.partition_point(|one| one.injected_ns < healed_ns));
        let next_ns = later.first().map_or(u64::MAX, |next| next.injected_ns);
        let good =
            invoked_from(&self.all.operations, healed_ns).iter().find(|one| self.is_good(one));
        let works_ns = good.map_or(u64::MAX, |one| one.complete.ns);
        // Of faults that overlap, a gap belongs to the one that began nearest to it, if that lasts longer.
        let is_of_another = |gap: &Gap| {
            let distance = |ns: u64| ns.abs_diff(gap.from_ns);
            earlier.iter().any(|other| {
                (healed_ns + 1..=gap.to_ns.unwrap_or(u64::MAX)).contains(&other.healed_ns)
                    && distance(other.injected_ns) <= distance(injected_ns)
            })
        };
        let gap_of = |client: &Client<'_>| {
            let whole = self.gap(&client.operations, healed_ns, (works_ns, next_ns));
            let served_ns = whole.as_ref().map_or(Some(healed_ns), |gap| gap.to_ns);
            let parts =
                client.functions.values().filter_map(|all| failing(all, served_ns?, next_ns));
            whole.into_iter().chain(parts).max_by_key(|gap| gap.to_ns.unwrap_or(u64::MAX))
        };
        let gaps = self.clients.values().filter_map(gap_of).filter(|gap| !is_of_another(gap));
        let gaps: Vec<_> = gaps.collect();
        let first_ns = match gaps.iter().map(|gap| gap.from_ns).min() {
            None => Some(healed_ns),
            Some(from_ns) => {
                let served_ns = first_ok(invoked_from(&self.all.operations, from_ns));
                let is_total = from_ns < healed_ns && served_ns.is_none_or(|ns| ns >= healed_ns);
                let of_all = is_total.then(|| gap_of(&self.all)).flatten();
                gaps.iter().chain(&of_all).filter_map(|gap| gap.to_ns).min()
            }
        };
        let last_ns = gaps.iter().try_fold(healed_ns, |last_ns, gap| Some(last_ns.max(gap.to_ns?)));
        Recovery {
            healed_ns,
            took_ns: first_ns.unwrap_or(self.end_ns) - healed_ns,
            is_over: first_ns.is_some(),
            clients: gaps.len(),
            all_ns: last_ns.map(|ns| ns - healed_ns),
        }
    }

    /// The gap of a client at a heal. Trouble that begins after the service `works`, or with the `next` fault, is none.
    fn gap(
        &self,
        operations: &[&Operation],
        healed_ns: u64,
        (works_ns, next_ns): (u64, u64),
    ) -> Option<Gap> {
        let (before, after) = operations.split_at(first_awaited(operations, healed_ns));
        let first = after.first().filter(|one| !self.is_good(one) && one.invoke.ns < next_ns)?;
        let bad = before.iter().rev().take_while(|one| !self.is_good(one));
        let from_ns = bad.last().unwrap_or(first).invoke.ns;
        // A client that does not ask again could have been served like the others.
        let others = invoked_from(&self.all.operations, first.complete.ns);
        let to_ns = first_ok(after).or_else(|| first_ok(others).filter(|_| after.len() == 1));
        (from_ns < works_ns).then_some(Gap { from_ns, to_ns })
    }
}

/// The gap of a function that failed before a time, and goes on failing.
fn failing(operations: &[&Operation], ns: u64, next_ns: u64) -> Option<Gap> {
    let after = invoked_from(operations, ns);
    after.first().filter(|one| !one.is_ok() && one.invoke.ns < next_ns)?;
    let before = &operations[..operations.len() - after.len()];
    let from_ns = before.iter().rev().take_while(|one| !one.is_ok()).last()?.invoke.ns;
    Some(Gap { from_ns, to_ns: first_ok(after) })
}

fn invoked_from<'a, 'b>(operations: &'b [&'a Operation], ns: u64) -> &'b [&'a Operation] {
    &operations[operations.partition_point(|one| one.invoke.ns < ns)..]
}

/// The place of the first operation that had not ended at a time, and that no later one had overtaken with an ok.
fn first_awaited(operations: &[&Operation], ns: u64) -> usize {
    let begun = &operations[..operations.partition_point(|one| one.invoke.ns < ns)];
    let served = begun.iter().rposition(|one| one.is_ok() && one.complete.ns < ns);
    let mut later = served.map_or(0, |place| place + 1)..begun.len();
    later.find(|place| begun[*place].complete.ns >= ns).unwrap_or(begun.len())
}

/// The earliest time at which one of the operations ended ok.
fn first_ok(operations: &[&Operation]) -> Option<u64> {
    let ok = operations.iter().filter(|one| one.is_ok());
    let latest_ns = ok.clone().next()?.complete.ns;
    ok.take_while(|one| one.invoke.ns <= latest_ns).map(|one| one.complete.ns).min()
}

fn took_ns(operation: &Operation) -> u64 {
    operation.complete.ns.saturating_sub(operation.invoke.ns)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::NemesisEvent;
    use crate::Outcome::{Fail, Info, Ok};
    use crate::duration::MILLISECOND as MS;
    use crate::served::testing::{Row, history};

    /// A client whose reads take 2 ms, every 10 ms in this range.
    fn served(client: u32, range: std::ops::Range<u64>) -> Vec<Row> {
        range.step_by(10).map(|ms| (client, "read", ms, ms + 2, Ok)).collect()
    }

    /// The sessions 1, 11 and 21 are of one client. Faults from and to a time; the recovery from each, in milliseconds, or `None` if it never ends.
    #[track_caller]
    fn check(rows: &[&[Row]], faults: &[(u64, u64)], expected: &[Option<u64>]) -> String {
        let mut history = history(rows.concat());
        for (fault, (from, to)) in (0..).zip(faults) {
            for (ms, injected) in [(from, true), (to, false)] {
                let (at, name, detail) = (Moment { index: 0, ns: ms * MS }, "f".into(), "".into());
                history.nemesis.push(NemesisEvent {
                    at,
                    fault,
                    occurrence: 0,
                    name,
                    injected,
                    detail,
                });
            }
        }
        history.nemesis.sort_by_key(|event| event.at);
        let found =
            recoveries(&history, 10).into_iter().map(|one| one.is_over.then_some(one.took_ns / MS));
        assert_eq!(found.collect::<Vec<_>>(), expected);
        longest_recovery(&history, 10).unwrap().to_string()
    }

    #[test]
    fn each_fault_counts_from_its_own_heal() {
        let waiting =
            [(0, "read", 100, 230, Ok), (1, "read", 100, 240, Info), (0, "read", 500, 670, Ok)];
        let rows: &[&[Row]] =
            &[&served(0, 0..100), &waiting, &served(0, 230..500), &served(1, 250..500)];
        let text = check(rows, &[(100, 200), (500, 650)], &[Some(30), Some(20)]);
        let words = "30.0 ms from the heal at 0.200 s until the first of 2 waiting clients was served, 52.0 ms until the last";
        assert_eq!(text, words);
    }

    #[test]
    fn clients_that_were_served_throughout_show_no_recovery() {
        check(&[&served(0, 0..900), &[(1, "read", 100, 500, Ok)]], &[(100, 201)], &[Some(299)]);
        check(&[&served(0, 0..900)], &[(100, 201)], &[Some(0)]);
    }

    #[test]
    fn reads_that_succeed_do_not_hide_writes_that_fail() {
        let write = |ms, outcome| (0, "write", ms, ms + 1, outcome);
        let writes = [write(155, Fail), write(255, Fail), write(355, Fail), write(455, Ok)];
        check(&[&served(0, 0..900), &writes], &[(100, 200)], &[Some(256)]);
    }

    #[test]
    fn an_unrelated_failure_after_the_heal_is_no_recovery() {
        let later =
            [(1, "read", 50, 52, Ok), (1, "read", 700, 702, Fail), (1, "read", 800, 802, Ok)];
        check(&[&served(0, 0..900), &later], &[(100, 200)], &[Some(0)]);
    }

    #[test]
    fn a_gap_belongs_to_the_fault_that_began_it() {
        let rows: &[&[Row]] =
            &[&served(0, 0..100), &[(0, "read", 100, 530, Ok)], &served(0, 530..900)];
        check(rows, &[(10, 300), (100, 500)], &[Some(0), Some(30)]);
        check(rows, &[(100, 500), (200, 300)], &[Some(0), Some(30)]);
        check(rows, &[(10, 520), (100, 500)], &[Some(30), Some(10)]);
    }

    #[test]
    fn a_recovery_may_never_end() {
        let waiting = [(0, "read", 100, 400, Info), (0, "read", 400, 700, Info)];
        let text = check(&[&served(0, 0..100), &waiting], &[(100, 200)], &[None]);
        assert!(text.starts_with("at least 500 ms"), "{text}");
    }

    #[test]
    fn a_session_that_hangs_is_no_gap_while_its_client_is_served() {
        check(&[&[(1, "read", 100, 900, Info)], &served(11, 105..900)], &[(100, 200)], &[Some(0)]);
        let waiting = [(1, "read", 100, 900, Ok), (11, "read", 150, 950, Info)];
        check(&[&waiting, &served(21, 230..900)], &[(100, 200)], &[Some(32)]);
    }

    #[test]
    fn after_a_total_outage_any_client_ends_the_recovery() {
        let rare = [(1, "read", 150, 250, Info), (1, "read", 800, 802, Ok)];
        check(&[&rare, &served(2, 220..900)], &[(100, 200)], &[Some(22)]);
        check(&[&rare, &served(2, 0..900)], &[(100, 200)], &[Some(602)]);
    }
}
