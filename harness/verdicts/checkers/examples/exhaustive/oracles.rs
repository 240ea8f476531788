//! The oracle of every model, and a search that tries every order.
//!
//! An oracle is the text of `wrack explain MODEL` as a function on plain values. It uses no code of the
//! models or the checkers, so a comparison finds the faults of both.

#[path = "oracles/lock.rs"]
pub mod lock;

use std::collections::BTreeSet;

use wrack_history::{Operation, Outcome, Value};

/// The content of an object.
type State = Vec<Value>;

/// The states that can follow an operation; none if it is illegal. It also receives the initial
/// value, which has the settings.
type Rule = fn(&[Value], &Operation, &Value) -> Vec<State>;

/// A sequential model.
pub enum Oracle {
    /// The state for an initial value, and the effect of operations.
    Object(fn(&Value) -> State, Rule),
    /// A lock also depends on times and sessions.
    Lock,
}

pub fn oracle(model: &str) -> Option<Oracle> {
    let one = |initial: &Value| vec![initial.clone()];
    let number = |initial: &Value| vec![initial.as_integer().unwrap_or(0).into()];
    let many = |initial: &Value| list(initial).to_vec();
    Some(match model {
        "bank" => Oracle::Object(accounts, |state, one, _| legal(bank(state, one))),
        "cart" => Oracle::Object(number, |state, one, _| legal(cart(state, one))),
        "cas-register" | "register" => {
            Oracle::Object(one, |state, one, _| legal(register(state, one)))
        }
        "counter" => Oracle::Object(number, |state, one, _| legal(counter(state, one))),
        "echo" => {
            Oracle::Object(many, |_, one, _| legal(returns(one, &one.argument).then(Vec::new)))
        }
        "g-set" | "set" => Oracle::Object(many, |state, one, _| legal(set(state, one))),
        "kv" => Oracle::Object(one, |state, one, _| legal(kv(state, one))),
        "list" => Oracle::Object(many, |state, one, _| legal(log(state, one, false))),
        "lock" => Oracle::Lock,
        "log" => Oracle::Object(many, |state, one, _| legal(log(state, one, true))),
        "multi-register" => Oracle::Object(many, |state, one, _| legal(registers(state, one))),
        "mutex" => Oracle::Object(
            |held| vec![i64::from(*held == true.into()).into()],
            |state, one, _| legal(permits(state, one, 1, 1)),
        ),
        "priority-queue" => Oracle::Object(many, |state, one, _| {
            container(state, one, |place| state.iter().all(|other| state[place] <= *other))
        }),
        "queue" => Oracle::Object(many, |state, one, _| container(state, one, |place| place == 0)),
        "semaphore" => Oracle::Object(number, |state, one, settings| {
            let most = entry(list(settings), &"permits".into()).as_integer().unwrap_or(1);
            legal(permits(state, one, one.argument.as_integer().unwrap_or(1), most))
        }),
        "stack" => Oracle::Object(many, |state, one, _| {
            container(state, one, |place| place + 1 == state.len())
        }),
        "stock" => Oracle::Object(number, |state, one, _| legal(stock(state, one))),
        "timestamps" => Oracle::Object(many, |state, one, _| {
            legal(generated(state, one, state.iter().all(|earlier| *earlier < one.result)))
        }),
        "unique-ids" => Oracle::Object(many, |state, one, _| {
            legal(generated(state, one, !state.contains(&one.result)))
        }),
        "unordered-queue" => Oracle::Object(many, |state, one, _| container(state, one, |_| true)),
        _ => return None,
    })
}

/// Whether the operations on this key are linearizable.
pub fn is_linearizable(model: &str, initial: &Value, history: &[Operation], key: &str) -> bool {
    match oracle(model).expect("the model has an oracle") {
        Oracle::Object(start, rule) => {
            some_order(history, key, start(initial), &|state, one| rule(state, one, initial))
        }
        Oracle::Lock => lock::is_linearizable(initial, history, key),
    }
}

/// Whether some order of all ok operations on a key and some of the indeterminate ones is legal and
/// respects time.
fn some_order<S: Clone + Ord>(
    history: &[Operation],
    key: &str,
    start: S,
    rule: &dyn Fn(&S, &Operation) -> Vec<S>,
) -> bool {
    let all = history.iter().filter(|one| one.key == key && one.outcome != Outcome::Fail);
    let all: Vec<&Operation> = all.collect();
    let (mut seen, mut open) = (BTreeSet::new(), vec![(0_u64, start)]);
    while let Some((taken, state)) = open.pop() {
        let rest = || all.iter().enumerate().filter(|(place, _)| taken & 1 << place == 0);
        let Some(first_end) =
            rest().filter(|(_, one)| one.is_ok()).map(|(_, one)| one.complete.index).min()
        else {
            return true;
        };
        for (place, one) in rest().rev().filter(|(_, one)| one.invoke.index <= first_end) {
            let next = rule(&state, one).into_iter().map(|state| (taken | 1 << place, state));
            open.extend(next.filter(|next| seen.insert(next.clone())));
        }
    }
    false
}

fn legal(next: Option<State>) -> Vec<State> {
    next.into_iter().collect()
}

/// Whether the operation can have returned this value.
fn returns(one: &Operation, value: &Value) -> bool {
    !one.is_ok() || one.result == *value
}

/// The same for an operation that need not report its result.
fn may_return(one: &Operation, value: &Value) -> bool {
    one.result.is_nil() || one.result == *value
}

/// The elements of a list; none for nil.
fn list(value: &Value) -> &[Value] {
    value.as_list().unwrap_or_default()
}

fn integer(value: &Value) -> i64 {
    value.as_integer().unwrap_or(0)
}

fn sorted(values: &[Value]) -> State {
    let mut values = values.to_vec();
    values.sort();
    values
}

/// The value of a name in a list of pairs; nil if it has none.
fn entry(pairs: &[Value], name: &Value) -> Value {
    let found = pairs.iter().filter_map(Value::as_pair).find(|(key, _)| *key == name);
    found.map_or(Value::Nil, |(_, value)| value.clone())
}

fn with_entry(pairs: &[Value], name: &Value, value: Value) -> State {
    let others = pairs.iter().filter(|pair| list(pair)[0] != *name).cloned();
    sorted(&others.chain([Value::pair(name.clone(), value)]).collect::<State>())
}

/// Pairs of account and balance. The account of a bare balance is its position.
fn accounts(balances: &Value) -> State {
    let pair = |(position, one): (i64, &Value)| match one.as_pair() {
        Some(_) => one.clone(),
        None => Value::pair(position.into(), one.clone()),
    };
    (0..).zip(list(balances)).map(pair).collect()
}

fn bank(state: &[Value], one: &Operation) -> Option<State> {
    let balance = |state: &[Value], account: &Value| integer(&entry(state, account));
    let add = |state: &[Value], account: &Value, amount: i64| {
        with_entry(state, account, (balance(state, account) + amount).into())
    };
    match (one.function.as_str(), list(&one.argument)) {
        ("open", [account, amount]) => {
            (balance(state, account) == 0).then(|| add(state, account, integer(amount)))
        }
        ("transfer", [from, to, amount]) => {
            let amount = integer(amount);
            match (balance(state, from) >= amount, one.result == false.into()) {
                (true, false) => Some(add(&add(state, from, -amount), to, amount)),
                (false, true) => Some(state.to_vec()),
                _ => None,
            }
        }
        _ => {
            let is_right = |pair: &Value| balance(state, &list(pair)[0]) == integer(&list(pair)[1]);
            accounts(&one.result).iter().all(is_right).then(|| state.to_vec())
        }
    }
}

/// The state is the sum, followed by the elements.
fn cart(state: &[Value], one: &Operation) -> Option<State> {
    let (sum, elements) = (integer(&state[0]), &state[1..]);
    let (sum, elements) = match (one.function.as_str(), one.result.as_pair()) {
        ("increment", _) => (sum + integer(&one.argument), elements.to_vec()),
        ("read", Some((found, listed)))
            if integer(found) != sum || sorted(list(listed)) != elements =>
        {
            return None;
        }
        ("read", _) => (sum, elements.to_vec()),
        _ => (sum, set(elements, one)?),
    };
    Some([vec![sum.into()], elements].concat())
}

fn register(state: &[Value], one: &Operation) -> Option<State> {
    match (one.function.as_str(), list(&one.argument)) {
        ("write", _) => Some(vec![one.argument.clone()]),
        ("cas", [expected, new]) => {
            let found = *expected == state[0];
            returns(one, &found.into()).then(|| vec![if found { new } else { &state[0] }.clone()])
        }
        _ => returns(one, &state[0]).then(|| state.to_vec()),
    }
}

fn counter(state: &[Value], one: &Operation) -> Option<State> {
    let sum = Value::from(integer(&state[0]) + integer(&one.argument));
    let is_right = match one.function.as_str() {
        "add" => may_return(one, &sum),
        _ => !one.is_ok() || sum == integer(&one.result).into(),
    };
    is_right.then(|| vec![sum])
}

fn set(state: &[Value], one: &Operation) -> Option<State> {
    let (state, is_present) = (sorted(state), state.contains(&one.argument));
    let mut others: State = state.iter().filter(|other| **other != one.argument).cloned().collect();
    match one.function.as_str() {
        "add" => {
            others.push(one.argument.clone());
            may_return(one, &(!is_present).into()).then(|| sorted(&others))
        }
        "remove" => may_return(one, &is_present.into()).then_some(others),
        "contains" => returns(one, &is_present.into()).then_some(state),
        _ => (!one.is_ok() || sorted(list(&one.result)) == state).then_some(state),
    }
}

fn kv(state: &[Value], one: &Operation) -> Option<State> {
    let text = |value: &Value| if value.is_nil() { "".into() } else { value.clone() };
    let (held, argument) = (text(&state[0]), text(&one.argument));
    let argument = match (one.function.as_str(), &held, argument) {
        ("delete", ..) => return Some(vec![Value::Nil]),
        ("append", Value::Text(start), Value::Text(end)) => {
            return Some(vec![format!("{start}{end}").as_str().into()]);
        }
        ("append", ..) => return None,
        ("cas", _, pair) => Value::list(list(&pair).iter().map(text)),
        (.., argument) => argument,
    };
    register(&[held], &Operation { argument, result: text(&one.result), ..one.clone() })
}

fn log(state: &[Value], one: &Operation, has_offsets: bool) -> Option<State> {
    if one.function == "append" {
        let is_right = !has_offsets || may_return(one, &(state.len() as i64).into());
        return is_right.then(|| [state, std::slice::from_ref(&one.argument)].concat());
    }
    let (from, limit) = match one.argument.as_pair() {
        Some((from, limit)) => (integer(from) as usize, integer(limit) as usize),
        None => (integer(&one.argument) as usize, usize::MAX),
    };
    let is_right = !one.is_ok() || state.iter().skip(from).take(limit).eq(list(&one.result));
    is_right.then(|| state.to_vec())
}

fn registers(state: &[Value], one: &Operation) -> Option<State> {
    let mut state = state.to_vec();
    for (place, access) in list(&one.argument).iter().map(list).enumerate() {
        if access[0] == "write".into() {
            state = with_entry(&state, &access[1], access[2].clone());
        } else if one.is_ok() && list(&list(&one.result)[place])[2] != entry(&state, &access[1]) {
            return None;
        }
    }
    Some(state)
}

/// The state is the number of acquired permits.
fn permits(state: &[Value], one: &Operation, count: i64, most: i64) -> Option<State> {
    let acquired = match one.function.as_str() {
        _ if one.result == false.into() => integer(&state[0]),
        "acquire" => integer(&state[0]) + count,
        _ => integer(&state[0]) - count,
    };
    (0..=most).contains(&acquired).then(|| vec![acquired.into()])
}

/// A container in which the values at some places may be removed next.
fn container(state: &[Value], one: &Operation, is_next: impl Fn(usize) -> bool) -> Vec<State> {
    if ["enqueue", "push", "insert"].contains(&one.function.as_str()) {
        return vec![[state, std::slice::from_ref(&one.argument)].concat()];
    }
    if state.is_empty() {
        return legal(returns(one, &Value::Nil).then(Vec::new));
    }
    let places = (0..state.len()).filter(|place| is_next(*place) && returns(one, &state[*place]));
    places.map(|place| [&state[..place], &state[place + 1..]].concat()).collect()
}

fn stock(state: &[Value], one: &Operation) -> Option<State> {
    let (left, count) = (integer(&state[0]), integer(&one.argument));
    let is_right = match one.function.as_str() {
        "buy" => returns(one, &(count <= left).into()),
        _ => !one.is_ok() || integer(&one.result) == left,
    };
    is_right.then(|| vec![if count <= left { left - count } else { left }.into()])
}

/// The state has all results so far. A result that nobody received restricts no other.
fn generated(state: &[Value], one: &Operation, is_right: bool) -> Option<State> {
    match one.is_ok() {
        true => is_right.then(|| sorted(&[state, std::slice::from_ref(&one.result)].concat())),
        false => Some(state.to_vec()),
    }
}
