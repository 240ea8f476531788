//! Converts the nemesis events of a recorded history to injected and healed faults.
//!
//! In Jepsen, only the function of a nemesis event identifies the action: `:start-partition` and
//! `:stop-partition`, `:kill` and `:start`, `:bump-clock` and `:reset-clock`. The history contains
//! each action twice, at its start and at its end. A fault lasts from the first event that injects
//! it to the last event that heals it. Values are ignored, because they can have any form.
//! Source: the `:perf` maps in `jepsen.nemesis.combined`.

use smol_str::SmolStr;
use wrack_history::history::NemesisEvent;

use super::Assumption;

/// Words that inject a fault, and the name of the fault if the function contains no other word.
const INJECTING: &[(&str, &str)] = &[
    ("start", "fault"),
    ("begin", "fault"),
    ("inject", "fault"),
    ("kill", "kill"),
    ("crash", "kill"),
    ("pause", "pause"),
    ("freeze", "pause"),
    ("partition", "partition"),
    ("isolate", "partition"),
    ("split", "partition"),
    ("bump", "clock"),
    ("strobe", "clock"),
    ("skew", "clock"),
    ("slow", "slow"),
    ("flaky", "flaky"),
];

/// Words that heal a fault, and the name of the fault if the function contains no other word; `""`
/// means all faults.
const HEALING: &[(&str, &str)] = &[
    ("stop", ""),
    ("end", ""),
    ("heal", "partition"),
    ("recover", ""),
    ("restart", "kill"),
    ("resume", "pause"),
    ("unfreeze", "pause"),
    ("reset", "clock"),
    ("fast", "slow"),
    ("reliable", "flaky"),
];

/// The action of a nemesis event.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Act {
    Inject(String),
    /// Heals the fault of this name; empty means all faults.
    Heal(String),
    Neither,
}

/// The action of a function. `is_open` returns whether the fault of a name is active.
fn act(function: &str, is_open: impl Fn(&str) -> bool) -> Act {
    let lower = function.to_lowercase();
    let words = lower.split(|mark: char| !mark.is_alphanumeric()).filter(|word| !word.is_empty());
    let words: Vec<&str> = words.collect();
    let verb = |list: &[(&'static str, &'static str)]| {
        let found = list.iter().find_map(|(name, fault)| {
            words.iter().position(|word| word == name).map(|at| (at, *fault))
        });
        found.map(|(at, fault)| {
            let others = words.iter().enumerate().filter(|(other, _)| *other != at);
            let others: Vec<&str> = others.map(|(_, word)| *word).collect();
            if others.is_empty() { fault.to_owned() } else { others.join("-") }
        })
    };
    match verb(HEALING) {
        // `heal` refers to a partition only if a fault of that name is active.
        Some(fault) if fault == "partition" && !is_open("partition") => {
            return Act::Heal(String::new());
        }
        Some(fault) => return Act::Heal(fault),
        None => {}
    }
    match verb(INJECTING) {
        // `start` restarts a database that was killed.
        Some(fault) if fault == "fault" && is_open("kill") => Act::Heal("kill".into()),
        Some(fault) => Act::Inject(fault),
        None => Act::Neither,
    }
}

/// Replaces nemesis events, whose names are the recorded functions, by faults.
pub fn pair(events: &mut Vec<NemesisEvent>) -> Option<Assumption> {
    let (count, mut faults) = (events.len(), Vec::<NemesisEvent>::new());
    // For each fault: its name, its number of occurrences, and whether it is active.
    let mut names = Vec::<(String, u32, bool)>::new();
    // The function of the last started action, and the number of faults that it healed.
    let (mut left_out, mut begun) = (0, None::<(SmolStr, usize)>);
    for event in events.drain(..) {
        // The second event with the same function is the end of the action.
        let ended = begun.take_if(|(begun, _)| *begun == event.name);
        if ended.is_none() {
            begun = Some((event.name.clone(), 0));
        }
        let is_open = |name: &str| names.iter().any(|(other, _, open)| other == name && *open);
        match (act(&event.name, is_open), ended) {
            (Act::Neither, _) => left_out += 1,
            (_, Some((_, healed))) => {
                faults.iter_mut().rev().take(healed).for_each(|fault| fault.at = event.at);
            }
            (Act::Inject(name), None) if is_open(&name) => {}
            (Act::Inject(name), None) => {
                let known = names.iter().position(|(other, ..)| *other == name);
                let fault = known.unwrap_or(names.len());
                if known.is_none() {
                    names.push((name, 0, false));
                }
                let (name, occurrences, open) = &mut names[fault];
                let (name, occurrence) = (name.as_str().into(), *occurrences);
                (*occurrences, *open) = (*occurrences + 1, true);
                let (at, fault, injected, detail) = (event.at, fault as u32, true, event.name);
                faults.push(NemesisEvent { at, fault, occurrence, name, injected, detail });
            }
            (Act::Heal(healed), None) => {
                let before = faults.len();
                for (fault, (name, occurrences, open)) in names.iter_mut().enumerate() {
                    if *open && (healed.is_empty() || healed == *name) {
                        *open = false;
                        let (occurrence, detail) = (*occurrences - 1, event.name.clone());
                        let (fault, name) = (fault as u32, name.as_str().into());
                        let (at, injected) = (event.at, false);
                        faults.push(NemesisEvent { at, fault, occurrence, name, injected, detail });
                    }
                }
                begun = Some((event.name, faults.len() - before));
            }
        }
    }
    *events = faults;
    if count == 0 {
        return None;
    }
    let injected = events.iter().filter(|event| event.injected).count();
    let healed = events.len() - injected;
    let mut words = format!(
        "according to their names, the {count} events of the nemesis inject {injected} faults and heal {healed}"
    );
    if left_out > 0 {
        words += &format!("; {left_out} other events are omitted");
    }
    let value = if events.is_empty() { "ignored" } else { "by-name" };
    Some(Assumption { name: "nemesis", value: value.into(), words })
}

#[cfg(test)]
mod tests {
    use wrack_history::operation::Moment;

    use super::*;

    fn check(functions: &[&str], expected: &[&str]) {
        let event = |(at, name): (usize, &&str)| NemesisEvent {
            at: Moment { index: at as u64, ns: at as u64 },
            fault: 0,
            occurrence: 0,
            name: (*name).into(),
            injected: false,
            detail: SmolStr::default(),
        };
        let mut events = functions.iter().enumerate().map(event).collect();
        assert_eq!(pair(&mut events).is_some(), !functions.is_empty());
        let shown = events.iter().map(|event| {
            let NemesisEvent { at, occurrence, name, injected, .. } = event;
            let did = if *injected { "begins" } else { "ends" };
            format!("{name} {occurrence} {did} at {}", at.ns)
        });
        assert_eq!(shown.collect::<Vec<_>>(), expected, "{functions:?}");
    }

    #[test]
    fn a_fault_lasts_from_the_first_event_that_injects_it_to_the_last_one_that_heals_it() {
        check(
            &["start-partition", "start-partition", "stop-partition", "stop-partition"],
            &["partition 0 begins at 0", "partition 0 ends at 3"],
        );
        check(
            &["start", "stop", "start"],
            &["fault 0 begins at 0", "fault 0 ends at 1", "fault 1 begins at 2"],
        );
        // The last two events heal a fault that is already healed.
        check(
            &["start", "start", "stop", "stop", "stop", "stop"],
            &["fault 0 begins at 0", "fault 0 ends at 3"],
        );
    }

    #[test]
    fn each_fault_is_healed_by_its_own_function() {
        check(
            &["kill", "kill", "pause", "pause", "start", "start", "resume", "resume"],
            &["kill 0 begins at 0", "pause 0 begins at 2", "kill 0 ends at 5", "pause 0 ends at 7"],
        );
        check(
            &["check-clock-offsets", "bump-clock", "strobe-clock", "reset-clock"],
            &["clock 0 begins at 1", "clock 0 ends at 3"],
        );
        check(
            &["kill", "start-partition", "heal"],
            &["kill 0 begins at 0", "partition 0 begins at 1", "partition 0 ends at 2"],
        );
        check(&["start", "heal"], &["fault 0 begins at 0", "fault 0 ends at 1"]);
        check(
            &["[:partition :start]", "[:partition :stop]"],
            &["partition 0 begins at 0", "partition 0 ends at 1"],
        );
        check(&["sample"], &[]);
        check(&[], &[]);
    }
}
