//! Two faults that contradict each other: the same fault in the same place at the same time.
//!
//! Two timed faults contradict each other if they are of one kind, last for some time, overlap in
//! time, and agree in every parameter that names a place (targets, groups, choices, failpoints,
//! kinds of messages). Parameters that set a strength may differ. A target that is drawn or looked
//! up for each injection, such as `{ random = "follower" }` or `{ role = "leader" }`, can be a
//! different node each time and contradicts nothing. The same holds for a fault that has a target
//! parameter but leaves it unset.

use std::collections::BTreeMap;

use wrack_history::catalogue::{Lasting, ParameterInfo, ParameterKind};
use wrack_history::duration::seconds;

use crate::checks::window::windows;
use crate::findings::Findings;
use crate::parameters::is_aim;
use crate::parse_error::ParseError;
use crate::sections::fault::Draft;
use crate::target::is_fixed;

/// The windows in which a place is taken: end and position of the draft, by start.
type Taken = BTreeMap<u64, (u64, usize)>;

/// Reports each fault that contradicts an earlier one, and returns the others.
pub(crate) fn judge<'a>(
    drafts: &'a [Draft],
    faults_ns: u64,
    findings: &Findings,
) -> Vec<&'a Draft> {
    let mut places = BTreeMap::<String, Taken>::new();
    let mut agrees = |(position, draft): &(usize, &Draft)| {
        if draft.info.lasts == Lasting::Instant || !is_aimed(draft) {
            return true;
        }
        let on = windows(&draft.scheduled, faults_ns);
        let taken = places.entry(place(draft)).or_default();
        if let Some((at_ns, other)) = first_overlap(&on, taken) {
            findings.report(mistake(draft, &drafts[other], at_ns));
            return false;
        }
        taken.extend(on.into_iter().map(|(start, end)| (start, (end, *position))));
        true
    };
    drafts.iter().enumerate().filter(|one| agrees(one)).map(|(_, draft)| draft).collect()
}

/// The start of the first overlap with a taken window, and the draft of that.
fn first_overlap(on: &[(u64, u64)], taken: &Taken) -> Option<(u64, usize)> {
    on.iter().find_map(|(start, end)| {
        // Taken windows do not overlap each other, so only two can be the first to overlap: the
        // last one that begins before the start, or the next one.
        let before = taken.range(..=start).next_back().filter(|(_, (ends, _))| ends > start);
        let (begins, (_, draft)) = before.or_else(|| taken.range(start..end).next())?;
        (start < end).then_some((*begins.max(start), *draft))
    })
}

fn mistake(draft: &Draft, other: &Draft, at_ns: u64) -> ParseError {
    let targets = draft.targets().map(ToString::to_string).collect::<Vec<_>>();
    let targets_text = match targets.is_empty() {
        true => String::new(),
        false => format!(" of {}", targets.join(", ")),
    };
    let kind = draft.info.name;
    let title = format!("two `{kind}` faults{targets_text} overlap at {}", seconds(at_ns));
    ParseError::new(draft.place(), title, "contradicts an earlier fault")
        .related(other.place(), "active at the same time")
        .help("let the first fault end before the second starts, or give them different targets")
}

/// Whether the fault has the same targets each time it is injected.
fn is_aimed(draft: &Draft) -> bool {
    let could_aim = draft.info.parameters.iter().any(is_aim);
    let mut targets = draft.targets().peekable();
    (targets.peek().is_some() || !could_aim) && targets.all(is_fixed)
}

/// The kind of the fault and all parameters that name a place, as a key for comparison.
fn place(draft: &Draft) -> String {
    let settings = &draft.scheduled.fault.settings.0;
    let places = draft.info.parameters.iter().filter(|info| names_place(info));
    let settings_text = places.map(|info| format!(" {}={:?}", info.name, settings.get(info.name)));
    draft.info.name.to_owned() + &settings_text.collect::<String>()
}

fn names_place(info: &ParameterInfo) -> bool {
    let is_named = matches!(
        info.kind,
        ParameterKind::Choice(_)
            | ParameterKind::Failpoint
            | ParameterKind::Function
            | ParameterKind::Messages
    );
    is_aim(info) || is_named
}

#[cfg(test)]
mod tests {
    use super::{Taken, first_overlap};
    use crate::testing::{check, read_good};

    #[test]
    fn windows_that_touch_do_not_overlap() {
        let check = |on: &[(u64, u64)], taken: &[(u64, u64)], expected| {
            let taken: Taken = taken.iter().map(|(start, end)| (*start, (*end, 7))).collect();
            assert_eq!(first_overlap(on, &taken), expected, "{on:?} {taken:?}");
        };
        check(&[(0, 5), (10, 15)], &[(5, 10), (15, 20)], None);
        check(&[(0, 5), (10, 15)], &[(5, 10), (14, 20)], Some((14, 7)));
        check(&[(0, 50)], &[(5, 10)], Some((5, 7)));
        check(&[(6, 8)], &[(0, 3), (5, 10)], Some((6, 7)));
        check(&[(0, 0)], &[(0, 10)], None);
    }

    fn fault(kind: &str, at: &str, lines: &str) -> String {
        format!("[[fault]]\nkind = \"{kind}\"\nat = \"{at}\"\nfor = \"10s\"\n{lines}\n")
    }

    fn check_two(first: String, second: String, expected: &str) {
        check(&(first + &second), expected);
    }

    #[test]
    fn the_same_fault_in_the_same_place_at_the_same_time_is_refused() {
        check_two(
            fault("crash", "5s", "target = \"n1\""),
            fault("crash", "12s", "target = «\"n1\"»"),
            "two `crash` faults of n1 overlap at 12.000 s\nactive at the same time",
        );
        check_two(
            fault("clock_drift", "5s", "target = \"n1\"\nppm = 100"),
            fault("clock_drift", "5s", "target = «\"n1\"»\nppm = -100"),
            "two `clock_drift` faults of n1 overlap at 5.000 s",
        );
        check_two(
            fault("latency", "5s", "from = \"n1\"\ndelay = \"1s\""),
            fault("latency", "5s", "from = «\"n1\"»\ndelay = \"2s\""),
            "two `latency` faults of n1, all nodes overlap at 5.000 s",
        );
        check_two(
            fault("crash", "1s", "target = \"n1\"\nevery = \"15s\""),
            fault("crash", "30s", "target = «\"n1\"»"),
            "two `crash` faults of n1 overlap at 31.000 s",
        );
    }

    #[test]
    fn faults_apart_in_time_place_or_direction_are_not_contradictory() {
        let crash = |at, target: &str| fault("crash", at, &format!("target = {target}"));
        read_good(&(crash("5s", "\"n1\"") + &crash("15s", "\"n1\"")));
        read_good(&(crash("5s", "\"n1\"") + &crash("5s", "\"n2\"")));
        read_good(&(crash("5s", "{ role = \"leader\" }") + &crash("8s", "{ role = \"leader\" }")));
        let partition = |shape| {
            let lines = format!("target = \"n1\"\nshape = \"{shape}\"");
            fault("partition", "5s", &lines)
        };
        read_good(&(partition("isolate") + &partition("halves")));
        let (to, from) = ("to = \"n1\"\ndelay = \"1s\"", "from = \"n1\"\ndelay = \"1s\"");
        read_good(&(fault("latency", "5s", to) + &fault("latency", "5s", from)));
    }
}
