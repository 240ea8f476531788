//! Laws on recorded histories whose few values repeat the initial value.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use wrack_sim::chance::Stream;

use super::{one_of, require, stream, wrack};
use crate::laws::check_law;
use crate::program::write;

const HISTORIES: usize = 12;
const MODELS: [&str; 5] = ["rw-register", "register", "cas-register", "kv", "multi-register"];
const GUARANTEES: &str = "linearizable SEQ CAUS DELTA PHANTOM STALE KST LOST LUPD RYW MR MW WFR RC RA CC PSI SI SER SSER";

/// A read or a write of a register. A cas is a read and a write.
#[derive(Clone)]
struct Step {
    is_write: bool,
    register: &'static str,
    value: Value,
}

struct Call {
    /// Invocation and completion. It takes effect at a time between them.
    times: (u64, u64),
    steps: Vec<Step>,
}

/// Executes calls one after the other, and gives them times that may overlap.
fn execution(stream: &mut Stream, model: &str, initial: &Value) -> Vec<Call> {
    let is_transactional = matches!(model, "rw-register" | "multi-register");
    let has_cas = matches!(model, "cas-register" | "kv");
    let reach = one_of(stream, &[4, 25]);
    let mut state = BTreeMap::new();
    let mut calls = Vec::new();
    for moment in (30..).step_by(10).take(stream.between(3, 6) as usize) {
        let writes = match stream.below(3) {
            0 if is_transactional || has_cas => vec![false, true],
            kind => vec![kind == 1],
        };
        let mut steps = Vec::new();
        for is_write in writes {
            let register = if is_transactional { one_of(stream, &["x", "x", "y"]) } else { "x" };
            let value = state.entry(register).or_insert_with(|| initial.clone());
            if is_write {
                *value = [initial.clone(), json!(1), json!(2)][stream.below(3) as usize].clone();
            }
            steps.push(Step { is_write, register, value: value.clone() });
        }
        let times = (moment - stream.between(1, reach), moment + stream.between(1, reach));
        calls.push(Call { times, steps });
    }
    calls
}

/// The calls in Jepsen's JSON format. Each has the first process that is idle.
fn recorded(calls: &[Call], model: &str) -> String {
    let mut events = Vec::new();
    for (index, call) in calls.iter().enumerate() {
        events.extend([(call.times.0, false, index), (call.times.1, true, index)]);
    }
    events.sort_unstable();
    let mut processes = [None; 6];
    let mut lines = String::new();
    for (time, is_done, index) in events {
        let process = processes.iter().position(|open| *open == is_done.then_some(index)).unwrap();
        processes[process] = (!is_done).then_some(index);
        let known =
            |step: &Step| if step.is_write || is_done { step.value.clone() } else { Value::Null };
        let name = |step: &Step| if step.is_write { "write" } else { "read" };
        let steps = &calls[index].steps;
        let (function, value) = match (model, &steps[..]) {
            ("rw-register" | "multi-register", _) => (
                "txn",
                steps.iter().map(|step| json!([name(step), step.register, known(step)])).collect(),
            ),
            (_, [read, write]) => ("cas", json!([read.value, write.value])),
            _ => (name(&steps[0]), known(&steps[0])),
        };
        let kind = if is_done { "ok" } else { "invoke" };
        let event = json!({ "type": kind, "process": process, "f": function, "value": value, "time": time * 1_000_000 });
        lines += &format!("{event}\n");
    }
    lines
}

/// Tries every order of the calls.
fn is_linearizable(calls: &[&Call], state: &BTreeMap<&str, Value>) -> bool {
    let can_be_next = |index: usize| {
        let mut rest = calls.to_vec();
        let next = rest.remove(index);
        let mut state = state.clone();
        let is_legal = next.steps.iter().all(|step| {
            let before = state.insert(step.register, step.value.clone());
            step.is_write || before.as_ref() == Some(&step.value)
        });
        is_legal
            && rest.iter().all(|other| other.times.1 >= next.times.0)
            && is_linearizable(&rest, &state)
    };
    calls.is_empty() || (0..calls.len()).any(can_be_next)
}

fn initial_option(model: &str, initial: &Value) -> String {
    let value = if model == "multi-register" {
        json!({ "x": initial, "y": initial })
    } else {
        initial.clone()
    };
    format!("--initial {value}")
}

/// Writes the histories, and returns the start of a command that checks them.
fn check_command(folder: &std::path::Path, model: &str, histories: &[Vec<Call>]) -> String {
    let mut command = format!("check --separate --model {model} --format json");
    for (index, calls) in histories.iter().enumerate() {
        write(folder, &format!("{index}.json"), recorded(calls, model));
        command += &format!(" {index}.json");
    }
    command
}

/// A history that comes from a sequential execution violates no guarantee.
#[test]
fn a_sequential_execution_is_never_invalid() {
    check_law(0..30, |number, folder| {
        let stream = &mut stream(number);
        let model = MODELS[number as usize % MODELS.len()];
        let initial = if number % 3 == 0 { Value::Null } else { json!(0) };
        let histories = Vec::from_iter((0..HISTORIES).map(|_| execution(stream, model, &initial)));
        let command = format!(
            "{} {}",
            check_command(folder, model, &histories),
            initial_option(model, &initial)
        );
        let guarantees =
            String::from_iter(GUARANTEES.split(' ').map(|code| format!(" --guarantee {code}")));
        for command in [format!("{command}{guarantees}"), command] {
            let ran = wrack(folder, &command);
            let result = ran.json();
            let invalid = result["histories"]
                .as_array()
                .unwrap()
                .iter()
                .find(|one| one["verdict"] == "invalid");
            if let Some(history) = invalid {
                return Err(format!(
                    "{command}: {} has {}",
                    history["history"], history["anomalies"][0]["explanation"]
                ));
            }
        }
        Ok(())
    });
}

#[test]
fn a_slow_write_of_the_initial_value_is_not_taken_for_the_setup() {
    let step = |is_write, value| Step { is_write, register: "x", value: json!(value) };
    let calls = [
        Call { times: (1, 4), steps: vec![step(true, 0)] },
        Call { times: (2, 3), steps: vec![step(false, 0), step(true, 1)] },
        Call { times: (5, 6), steps: vec![step(false, 0), step(true, 2)] },
    ];
    let folder = tempfile::tempdir().unwrap();
    write(&folder, "history.json", recorded(&calls, "rw-register"));
    wrack(folder.path(), "check history.json --initial 0").exits(2).prints("was also written");
}

/// After one read is changed, the linearizability checker agrees with a search through all orders, unless it finds
/// the history vacuous.
#[test]
fn linearizability_agrees_with_brute_force() {
    check_law(0..30, |number, folder| {
        let stream = &mut stream(number);
        let model = MODELS[number as usize % MODELS.len()];
        let initial = json!(0);
        let mut histories =
            Vec::from_iter((0..HISTORIES).map(|_| execution(stream, model, &initial)));
        for calls in &mut histories {
            let steps = calls.iter_mut().flat_map(|call| &mut call.steps);
            if let Some(read) = steps.filter(|step| !step.is_write).last() {
                read.value = json!(stream.below(3));
            }
        }
        let command = check_command(folder, model, &histories);
        let ran = wrack(
            folder,
            &format!("{command} {} --guarantee linearizable", initial_option(model, &initial)),
        );
        let result = ran.json();
        let state = BTreeMap::from([("x", initial.clone()), ("y", initial)]);
        for (index, calls) in histories.iter().enumerate() {
            let is_invalid = result["histories"][index]["verdict"] == "invalid";
            if is_invalid == is_linearizable(&Vec::from_iter(calls), &state) {
                return Err(format!("{index}.json of the model {model} has the wrong verdict"));
            }
        }
        Ok(())
    });
}

/// If a correct history has an anomaly because its initial value was not given, the result names an option with which it
/// is valid. It is invalid only if a client also wrote that value.
#[test]
fn a_verdict_that_rests_on_a_guessed_initial_value_names_the_option() {
    check_law(0..15, |number, folder| {
        let stream = &mut stream(number);
        let model = MODELS[number as usize % MODELS.len()];
        let initial = json!(one_of(stream, &[0, 7]));
        let histories = Vec::from_iter((0..4).map(|_| execution(stream, model, &initial)));
        let ran = wrack(
            folder,
            &format!("{} --guarantee linearizable", check_command(folder, model, &histories)),
        );
        let result = ran.json();
        for (history, calls) in result["histories"].as_array().unwrap().iter().zip(&histories) {
            let option =
                history["assumed"]["guess"].as_str().map(|option| option.replace('\'', ""));
            let file = history["history"].as_str().unwrap();
            let is_invalid = history["verdict"] == "invalid";
            let is_explained =
                if option.is_some() { history["verdict"] != "valid" } else { !is_invalid };
            let mut steps = calls.iter().flat_map(|call| &call.steps);
            let is_written = steps.any(|step| step.is_write && step.value == initial);
            if !is_explained || is_invalid && !is_written {
                return Err(format!(
                    "{file} of the model {model} is {} with the option {option:?}",
                    history["verdict"]
                ));
            }
            if let Some(option) = option {
                let ran = wrack(
                    folder,
                    &format!("check {file} --model {model} --guarantee linearizable {option}"),
                );
                require(ran.code == 0, "the option does not help", &ran)?;
            }
        }
        Ok(())
    });
}

#[test]
fn a_verdict_that_rests_on_the_meaning_of_a_failed_cas_names_the_option() {
    let folder = tempfile::tempdir().unwrap();
    let log = |read: u8| {
        let events = [
            ":invoke :write 1".to_owned(),
            ":ok :write 1".to_owned(),
            ":invoke :cas [1 2]".to_owned(),
            ":fail :cas [1 2]".to_owned(),
            ":invoke :read nil".to_owned(),
            format!(":ok :read {read}"),
        ];
        String::from_iter(
            events
                .map(|event| format!("INFO  jepsen.util - 0\t{}\n", event.replacen(' ', "\t", 2))),
        )
    };
    write(&folder, "guessed.log", log(1));
    write(&folder, "broken.log", log(2));
    let guess = "Wrack's guess";
    for command in ["check guessed.log", "check guessed.log --follow"] {
        wrack(folder.path(), command)
            .exits(2)
            .prints(guess)
            .prints("valid with --failed-cas ignored");
    }
    for command in ["check broken.log", "check guessed.log --failed-cas observed"] {
        let ran = wrack(folder.path(), command);
        assert!(!ran.exits(1).out.contains(guess), "{ran}");
    }
}
