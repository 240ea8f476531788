//! Compares the model `etcd` with a store that is written from etcd's definition: it keeps a whole
//! copy of each revision, and every order of the operations is tried.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;
use wrack_history::{Operation, Outcome, Value, Verdict};

use crate::exhaustive::random::XorShift;
use crate::support::story::{history, value};

#[derive(Clone, PartialEq)]
struct Entry {
    value: Value,
    revision: i64,
    version: i64,
    lease: i64,
}

type Keys = BTreeMap<String, Entry>;

#[derive(Clone)]
struct Store {
    /// The keys at revision 1, 2 …
    revisions: Vec<Keys>,
    leases: BTreeSet<i64>,
}

fn parts(value: &Value) -> &[Value] {
    value.as_list().unwrap()
}

fn number(value: &Value) -> i64 {
    value.as_integer().unwrap()
}

fn name(value: &Value) -> String {
    value.to_string().trim_matches('"').to_owned()
}

fn range(keys: &Keys, asked: &[Value]) -> [Value; 2] {
    let (start, end, limit) = (name(&asked[0]), name(&asked[1]), number(&asked[2]) as usize);
    let inside: Vec<_> = keys.iter().filter(|(key, _)| (&start..&end).contains(key)).collect();
    let shown = inside.iter().take(if limit == 0 { usize::MAX } else { limit });
    let shown = shown.map(|(key, one)| {
        Value::list([key.as_str().into(), one.value.clone(), one.revision.into()])
    });
    [(inside.len() as i64).into(), Value::list(shown)]
}

impl Store {
    fn new() -> Self {
        Self { revisions: vec![Keys::new()], leases: BTreeSet::new() }
    }

    fn revision(&self) -> i64 {
        self.revisions.len() as i64
    }

    /// The result of a request; `None` for an error.
    fn execute(&mut self, function: &str, argument: &Value) -> Option<Value> {
        let mut keys = self.revisions.last().unwrap().clone();
        let rest = match function {
            "range" => {
                let at = Some(number(&parts(argument)[3])).filter(|at| *at > 0);
                let old = self.revisions.get(at.unwrap_or(self.revision()) as usize - 1)?;
                range(old, parts(argument)).to_vec()
            }
            "txn" => self.transaction(&mut keys, parts(argument)),
            "lease-grant" => {
                self.leases.insert(number(argument));
                Vec::new()
            }
            _ => {
                self.leases.remove(&number(argument));
                keys.retain(|_, entry| entry.lease != number(argument));
                Vec::new()
            }
        };
        if self.revisions.last() != Some(&keys) {
            self.revisions.push(keys);
        }
        let revision = Value::from(self.revision());
        Some(if rest.is_empty() { revision } else { Value::list([vec![revision], rest].concat()) })
    }

    fn transaction(&self, keys: &mut Keys, asked: &[Value]) -> Vec<Value> {
        let holds = parts(&asked[0]).iter().map(parts).all(|condition| {
            let found =
                keys.get(&name(&condition[0])).map_or((0, 0), |one| (one.revision, one.version));
            condition
                .get(2)
                .map_or(found.0 == number(&condition[1]), |version| found.1 == number(version))
        });
        let results = parts(&asked[if holds { 1 } else { 2 }]).iter().map(parts).map(|small| {
            let (key, lease) = (name(&small[1]), small.get(3).map_or(0, number));
            let count = match name(&small[0]).as_str() {
                "range" => return Value::list(range(keys, &small[1..])),
                "delete" => i64::from(keys.remove(&key).is_some()),
                _ if lease != 0 && !self.leases.contains(&lease) => 0,
                _ => {
                    let version = keys.get(&key).map_or(0, |entry| entry.version) + 1;
                    let (value, revision) = (small[2].clone(), self.revision() + 1);
                    keys.insert(key, Entry { value, revision, version, lease });
                    0
                }
            };
            Value::pair(count.into(), Value::list([]))
        });
        vec![holds.into(), Value::list(results)]
    }

    /// The events of a revision for a watch: the difference to the revision before.
    fn events(&self, asked: &[Value], revision: i64) -> Vec<Value> {
        let (before, after) =
            (&self.revisions[revision as usize - 2], &self.revisions[revision as usize - 1]);
        let names: BTreeSet<&String> = before.keys().chain(after.keys()).collect();
        let start = name(&asked[0]);
        let is_watched =
            |key: &&String| **key == start || asked[1] == true.into() && key.starts_with(&start);
        let changed =
            names.into_iter().filter(is_watched).filter(|key| before.get(*key) != after.get(*key));
        let new = |key: &String| after.get(key).map_or(Value::Nil, |entry| entry.value.clone());
        changed.map(|key| Value::list([key.as_str().into(), new(key), revision.into()])).collect()
    }

    /// Whether each response has all events of the revisions since the response before it.
    fn has_sent(&self, asked: &[Value], responses: &[Value]) -> bool {
        let revision = |event: &Value| number(&parts(event)[2]);
        let (mut sent, mut start) = (0, Some(number(&asked[2])).filter(|start| *start > 0));
        responses.iter().all(|response| {
            let mut events = response.as_list().unwrap_or_default().to_vec();
            let last = events.last().map_or_else(|| number(response), revision);
            let first = *start.get_or_insert(events.first().map_or(last + 1, revision));
            let revisions = first.max(sent + 1).max(2)..=last;
            if last < sent || last > self.revision() || !events.is_sorted_by_key(revision) {
                return false;
            }
            sent = last;
            events.sort_by_key(|event| (revision(event), event.clone()));
            events == revisions.flat_map(|one| self.events(asked, one)).collect::<Vec<_>>()
        })
    }
}

fn is_linearizable(store: &Store, rest: &[&Operation]) -> bool {
    let is_first = |next: &&&Operation| !rest.iter().any(|other| other.precedes(next));
    rest.iter().all(|one| !one.is_ok())
        || rest.iter().filter(is_first).any(|next| {
            let mut store = store.clone();
            let is_legal = match next.function.as_str() {
                "watch" => store.has_sent(parts(&next.argument), parts(&next.result)),
                function => store
                    .execute(function, &next.argument)
                    .is_some_and(|result| !next.is_ok() || result == next.result),
            };
            let rest: Vec<&Operation> =
                rest.iter().copied().filter(|one| one.id != next.id).collect();
            is_legal && is_linearizable(&store, &rest)
        })
}

fn request(random: &mut XorShift) -> (&'static str, String) {
    let [key, other] = [["a", "ab"], ["ab", "b"], ["b", "a"]][random.below(3) as usize];
    let (new, lease, old) = (random.below(3), 1 + random.below(4) / 3, random.below(4));
    match random.below(12) {
        0 | 1 => ("lease-revoke", lease.to_string()),
        2 => ("lease-grant", lease.to_string()),
        3 => ("range", format!("[a,c,{new},{old}]")),
        4 => ("txn", format!("[[],[[delete,{key}]],[]]")),
        5 => ("txn", format!("[[[{key},{old}]],[[put,{key},{new}]],[[range,a,b,0]]]")),
        6 => ("txn", format!("[[[{key},0,{lease}]],[[delete,{key}]],[[put,{other},{new}]]]")),
        7 | 8 => ("txn", format!("[[],[[put,{key},{new}],[put,{other},{old}]],[]]")),
        _ => ("txn", format!("[[],[[put,{key},{new},{lease}]],[]]")),
    }
}

/// A watch of the whole run of a store. Half of them get one mistake.
fn watch(store: &Store, random: &mut XorShift) -> (Value, Value) {
    let (is_prefix, start) = (random.below(4) > 0, random.below(4) as i64);
    let asked = ["a".into(), is_prefix.into(), start.into()];
    let mut responses: Vec<Value> = Vec::new();
    for revision in start.max(2)..=store.revision() {
        let events = store.events(&asked, revision);
        responses.extend((!events.is_empty()).then(|| Value::list(events)));
        responses.extend((random.below(3) == 0).then(|| revision.into()));
    }
    let place = random.below(responses.len().max(1) as u64) as usize;
    let events = responses.get(place).and_then(Value::as_list).unwrap_or_default().to_vec();
    match random.below(12) {
        _ if responses.is_empty() => (),
        0 | 1 => _ = responses.remove(place),
        2 => responses.insert(place, responses[place].clone()),
        3 => responses.swap(0, place),
        4 if events.len() > 1 => {
            _ = responses.splice(place..=place, events.into_iter().map(|one| Value::list([one])))
        }
        5 => responses[place] = value(&format!("[[a,{},{}]]", ["-", "1"][place % 2], place + 2)),
        _ => (),
    }
    (Value::list(asked), Value::list(responses))
}

/// The requests of a run with overlapping times, unknown outcomes and some lost changes.
fn run(seed: u64) -> Vec<Operation> {
    let (mut random, mut store) = (XorShift::new(seed), Store::new());
    let mut requests = vec![("lease-grant", "1".to_owned())];
    requests.extend((0..2 + random.below(5)).map(|_| request(&mut random)));
    let mut lines = Vec::new();
    let text = |value: &Value| value.to_string().replace(['"', ' '], "").replace("nil", "-");
    for (at, (function, argument)) in (2u64..).zip(&requests) {
        let before = store.clone();
        let result = store.execute(function, &value(argument));
        let luck = random.below(20);
        if luck == 0 || luck == 19 {
            store = before;
        }
        let result = result
            .map_or("fail".into(), |result| if luck < 4 { "info".into() } else { text(&result) });
        let (from, to) = (at * 10 - random.below(15), at * 10 + random.below(15));
        lines.push(format!("p{at} {function} - {argument} {from}..{to} {result}"));
    }
    for process in 0..random.below(3) {
        let (asked, responses) = watch(&store, &mut random);
        let at = 10 * requests.len() as u64 + random.below(60);
        lines.push(format!("p{process} watch - {} {at}..{at} {}", text(&asked), text(&responses)));
    }
    history(&lines.join("\n")).operations
}

proptest! {
    #![proptest_config(crate::cases(5_000))]

    #[test]
    fn the_verdict_is_that_of_trying_all_orders_on_a_plain_store(seed in any::<u64>()) {
        let operations = run(seed);
        let happened: Vec<&Operation> = operations.iter().filter(|one| one.outcome != Outcome::Fail).collect();
        let expected = if is_linearizable(&Store::new(), &happened) { Verdict::Valid } else { Verdict::Invalid };
        prop_assert_eq!(crate::support::story::linearizability(operations.clone(), "etcd").verdict, expected, "{:#?}", operations);
    }
}

#[test]
fn random_runs_are_valid_and_invalid() {
    let is_valid = |seed: &u64| {
        crate::support::story::linearizability(run(*seed), "etcd").verdict == Verdict::Valid
    };
    assert!((40..90).contains(&(0..100).filter(is_valid).count()));
}

#[test]
fn a_watch_without_any_request_is_unknown() {
    let alone = history("p2 watch - [a,true,2] 9..9 [[[a,x,2]]]").operations;
    assert_eq!(crate::support::story::linearizability(alone, "etcd").verdict, Verdict::Unknown);
}

#[test]
fn each_broken_promise_of_a_watch_is_named() {
    let requests = "p1 lease-grant  - 9 1..2 1
                    p1 txn          - [[],[[put,a,x,9],[put,ab,y]],[]] 3..4 [2,true,[[0,[]],[0,[]]]]
                    p1 lease-revoke - 9 5..6 3
                    p1 txn          - [[],[[put,b,z]],[]] 7..8 [4,true,[[0,[]]]]";
    let check = |responses: &str, expected: &str| {
        let text = format!("{requests}\n p2 watch - [a,true,2] 9..9 {responses}");
        let judgement = crate::support::story::linearizability(history(&text).operations, "etcd");
        let found = judgement.anomalies.first().map(ToString::to_string).unwrap_or_default();
        let start = "Broken watch: the watch of the prefix \"a\" from revision 2, last answered \
            at 0.009 s, is not ";
        assert_eq!(found.trim_start_matches(start), expected);
    };
    check("[[[ab,y,2],[a,x,2]],[[a,-,3]],4]", "");
    check(
        "[[[a,x,2],[ab,y,2]],4]",
        "reliable: it reached revision 4 without the deletion of a at revision 3, known from the \
         lease-revoke of process 1 at 0.006 s",
    );
    check(
        "[[[a,w,2]]]",
        "reliable: it received the put of \"w\" to a at revision 2, which no client requested",
    );
    check("[[[a,x,2],[a,x,2]]]", "unique: it received the put of \"x\" to a at revision 2 twice");
    check(
        "[[[a,-,3],[a,x,2]]]",
        "ordered: it received the put of \"x\" to a at revision 2 after revision 3",
    );
    check(
        "[[[a,x,2]],[[ab,y,2]]]",
        "atomic: it received the put of \"y\" to ab at revision 2 in another response than the rest of the revision",
    );
    check("[4,3]", "bookmarkable: it was notified of revision 3 after revision 4");
    check(
        "[[[b,z,4]]]",
        "filtered: it received the put of \"z\" to b at revision 4, which it did not ask for",
    );
}
