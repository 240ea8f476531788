//! The oracle of the lock. It tries every way in which sessions can be clients, and every nanosecond at
//! which an operation can take effect.

use std::collections::BTreeMap;

use wrack_history::{Operation, Outcome, Value};

use super::{entry, list, some_order};

#[derive(Clone, Copy)]
pub struct Settings {
    ttl_ns: Option<u64>,
    holds_max: i64,
}

/// A lock at one moment.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Lock {
    pub now_ns: u64,
    /// The owner, once for each time that it holds the lock.
    pub owner: Vec<usize>,
    expires_ns: u64,
    /// The token of the owner, if it is known.
    pub token: Option<i64>,
    pub highest: Option<i64>,
}

impl Settings {
    pub fn of(settings: &Value) -> Self {
        let ttl_ns = match entry(list(settings), &"ttl".into()) {
            Value::Text(ttl) => wrack_history::duration::parse(&ttl).ok(),
            _ => None,
        };
        let holds_max = match entry(list(settings), &"reentrant".into()) {
            Value::Bool(true) => i64::MAX,
            most => most.as_integer().unwrap_or(1),
        };
        Self { ttl_ns, holds_max }
    }

    /// The states after an operation of a client that takes effect now.
    pub fn after(self, lock: &Lock, client: usize, one: &Operation) -> Vec<Lock> {
        let is_owner = lock.owner.contains(&client);
        let expires_ns = self.ttl_ns.map_or(u64::MAX, |ttl_ns| lock.now_ns + ttl_ns);
        match one.function.as_str() {
            _ if one.result == false.into() => vec![lock.clone()],
            "extend" if is_owner => vec![Lock { expires_ns, ..lock.clone() }],
            "release" if lock.owner == [client] => {
                vec![Lock { now_ns: lock.now_ns, highest: lock.highest, ..Lock::default() }]
            }
            "release" if is_owner => vec![Lock { owner: lock.owner[1..].to_vec(), ..lock.clone() }],
            "release" if self.ttl_ns.is_some() => vec![lock.clone()],
            "acquire" => {
                let token = one.result.as_integer().or(named(&one.result, "fence").as_integer());
                let is_new = token.is_none() || token > lock.highest;
                let keeps = if lock.token.is_some() {
                    token.is_none() || token == lock.token
                } else {
                    is_new
                };
                let lock = Lock { highest: lock.highest.max(token), ..lock.clone() };
                let mut next = Vec::new();
                if (lock.owner.is_empty() || lock.expires_ns <= lock.now_ns) && is_new {
                    next.push(Lock { owner: vec![client], expires_ns, token, ..lock.clone() });
                }
                let has_room = (lock.owner.len() as i64) < self.holds_max;
                if is_owner && has_room && lock.now_ns <= lock.expires_ns && keeps {
                    let owner = vec![client; lock.owner.len() + 1];
                    next.push(Lock { owner, token: lock.token.or(token), ..lock });
                }
                next
            }
            _ => Vec::new(),
        }
    }
}

fn named(map: &Value, name: &str) -> Value {
    entry(list(map), &name.into())
}

/// Whether the operations on this key are linearizable.
pub fn is_linearizable(settings: &Value, history: &[Operation], key: &str) -> bool {
    let settings = Settings::of(settings);
    let end_ns = history.iter().filter(|one| one.is_ok()).map(|one| one.complete.ns).max();
    let of_key = history.iter().filter(|one| one.key == key && one.outcome != Outcome::Fail);
    let by_id: BTreeMap<u64, Owner> = of_key.map(|one| (one.id, owner(history, one))).collect();
    let mut owners: Vec<Owner> = by_id.values().cloned().collect();
    owners.sort();
    owners.dedup();
    groupings(history, &owners).iter().any(|clients| {
        some_order(history, key, Lock::default(), &|lock, one| {
            let client = clients[owners.binary_search(&by_id[&one.id]).expect("it is there")];
            let times = match settings.ttl_ns {
                Some(_) => {
                    one.invoke.ns.max(lock.now_ns)..=one.effect_by().ns.min(end_ns.unwrap_or(0))
                }
                None => 0..=0,
            };
            let at = |now_ns| settings.after(&Lock { now_ns, ..lock.clone() }, client, one);
            times.flat_map(at).collect()
        })
    })
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Owner {
    Named(Value),
    Session(u32),
}

/// The client that the operation names, else the one that its session named last or names next.
fn owner(history: &[Operation], one: &Operation) -> Owner {
    let session = || history.iter().filter(|other| other.session == one.session);
    let so_far = session().rev().filter(|other| other.invoke.index <= one.invoke.index);
    let values = so_far.chain(session()).flat_map(|other| [&other.result, &other.argument]);
    let name = values.map(|value| named(value, "client")).find(|name| !name.is_nil());
    name.map_or(Owner::Session(one.session), Owner::Named)
}

/// Every way to give each owner the number of a client.
fn groupings(history: &[Operation], owners: &[Owner]) -> Vec<Vec<usize>> {
    let mut all = vec![Vec::new()];
    for (place, owner) in owners.iter().enumerate() {
        let mut longer = Vec::new();
        for clients in all {
            for client in (0..=place).filter(|client| *client == place || clients.contains(client))
            {
                let mut members = (0..place).filter(|other| clients[*other] == client);
                if members.all(|other| may_be_one(history, &owners[other], owner)) {
                    longer.push([clients.clone(), vec![client]].concat());
                }
            }
        }
        all = longer;
    }
    all
}

fn may_be_one(history: &[Operation], one: &Owner, other: &Owner) -> bool {
    let of = |session: u32| history.iter().filter(move |one| one.session == session);
    let end = |session: u32| of(session).next_back().filter(|last| last.is_info());
    let may_continue = |old: u32, new: u32| {
        end(old).is_some_and(|last| of(new).all(|later| last.invoke.index < later.invoke.index))
    };
    match (one, other) {
        (Owner::Session(a), Owner::Session(b)) => may_continue(*a, *b) || may_continue(*b, *a),
        (Owner::Named(_), Owner::Session(session)) | (Owner::Session(session), Owner::Named(_)) => {
            end(*session).is_some() || history.iter().any(|old| may_continue(old.session, *session))
        }
        (Owner::Named(_), Owner::Named(_)) => false,
    }
}
