//! Random histories of locks with clients that wait, time out and continue under other names.
//!
//! The oracle answers each operation at a random moment. In half of the histories it then ignores
//! some of its rules.

use wrack_history::{History, Moment, Operation, Outcome, Value};

use super::objects::Style;
use super::random::oracles::lock::{Lock, Settings};
use super::random::{Random, XorShift};

/// A history of 5 to 10 operations on one or two locks with random settings.
pub fn history(dice: &mut XorShift) -> Random {
    let ttl = Value::from(format!("{}ns", 1 + dice.below(9)).as_str());
    let reentrant = if dice.below(2) == 0 { true.into() } else { 2.into() };
    let settings = [("ttl", ttl), ("reentrant", reentrant)].into_iter();
    let settings = settings.filter(|_| dice.below(2) == 0);
    let initial = Value::list(settings.map(|(name, value)| Value::pair(name.into(), value)));
    let (is_true, has_names, has_tokens) =
        (dice.below(2) == 0, dice.below(4) == 0, dice.below(2) == 0);
    let mut planned = plan(dice);
    planned.sort_by_key(|(effect_ns, ..)| *effect_ns);
    let mut locks = [Lock::default(), Lock::default()];
    for (effect_ns, client, one) in &mut planned {
        let lock = &mut locks[usize::from(one.key == "b")];
        lock.now_ns = *effect_ns;
        let holds = lock.owner.contains(client);
        let functions =
            if holds { ["release", "release", "extend", "acquire"] } else { ["acquire"; 4] };
        let any = ["acquire", "release", "extend"][dice.below(3) as usize];
        one.function =
            if dice.below(5) == 0 { any } else { functions[dice.below(4) as usize] }.into();
        let lies = !is_true && dice.below(2) == 0;
        let token = match lock.token.filter(|_| holds && dice.below(2) == 0) {
            _ if lies && dice.below(3) == 0 => dice.below(3) as i64,
            kept => kept.unwrap_or(lock.highest.map_or(0, |highest| highest + 1)),
        };
        if has_tokens && one.function == "acquire" {
            one.result = token.into();
        }
        let mut next = Settings::of(&initial).after(lock, *client, one);
        if has_names && dice.below(3) > 0 {
            let name = Value::pair("client".into(), (*client as i64).into());
            one.result = Value::list([name, Value::pair("fence".into(), one.result.clone())]);
        }
        match (one.is_ok(), next.pop()) {
            (false, Some(next)) if dice.below(3) > 0 => *lock = next,
            (true, Some(next)) => *lock = next,
            (true, None) if !lies && dice.below(2) == 0 => one.result = false.into(),
            (true, None) if !lies => one.outcome = Outcome::Fail,
            _ => (),
        }
        if !one.is_ok() {
            one.result = Value::Nil;
        }
    }
    let mut operations: Vec<Operation> = planned.into_iter().map(|(.., one)| one).collect();
    operations.sort_by_key(|one| one.invoke.index);
    let (history, style) =
        (History { operations, nemesis: Vec::new() }, Style { unique: true, plain: true });
    Random { model: "lock", initial, history, style, is_true }
}

/// Operations without functions, each with the time of its effect and its client.
fn plan(dice: &mut XorShift) -> Vec<(u64, usize, Operation)> {
    let (clients, keys, timeouts) = (1 + dice.below(3), 1 + dice.below(2), dice.below(4));
    // For each client: its session, and the time from which it is idle.
    let mut idle: Vec<(u32, u64)> =
        (0..clients).map(|client| (client as u32, dice.below(6))).collect();
    let operation = |id: u64| {
        let client = dice.below(clients) as usize;
        let (session, idle_ns) = idle[client];
        let wait_max = if dice.below(5) == 0 { 10 } else { 3 };
        let (from_ns, wait_ns) = (idle_ns + dice.below(4), dice.below(wait_max));
        let times_out = dice.below(8) < timeouts;
        let renamed = times_out && dice.below(3) > 0;
        idle[client] = (if renamed { 3 + id as u32 } else { session }, from_ns + wait_ns + 1);
        let at = |ns: u64, rank: u64| Moment { index: 32 * ns + 16 * rank + id, ns };
        let one = Operation {
            id,
            process: id as u32,
            session,
            key: if dice.below(keys) * dice.below(2) == 0 { "a" } else { "b" }.into(),
            outcome: if times_out { Outcome::Info } else { Outcome::Ok },
            invoke: at(from_ns, 0),
            complete: at(from_ns + wait_ns, 1),
            ..Operation::default()
        };
        (from_ns + dice.below(wait_ns + if times_out { 6 } else { 1 }), client, one)
    };
    let count = 4 + clients + timeouts;
    (0..count).map(operation).collect()
}
