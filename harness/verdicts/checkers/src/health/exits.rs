//! EXIT: a member of a running system exits only after a fault, and stays up after the heal.
//!
//! Valid, because n1 stays up when it is restarted after the heal:
//! ```text
//! faults     ████████│ heal
//! n1     ───────✗ ─✗ │──────────────
//! ```
//! Invalid, because no fault precedes the exit of n1, and n2 cannot stay up:
//! ```text
//! faults     ████████│ heal
//! n1     ─✗ ─────────│──────────────
//! n2     ────        │─✗ ─✗  ─✗   ─✗
//! ```

use std::collections::BTreeMap;

use wrack_history::catalogue::{GuaranteeInfo, ParameterInfo};
use wrack_history::duration::{SECOND, seconds};
use wrack_history::event::{Exit, ExitPolicy, MemberEvent, is_damaged, is_due_to_damage, refusing};
use wrack_history::{Anomaly, Conflict, Fact, Judgement, NemesisEvent, NodeIndex, Settings};

use crate::explanation::Wording;
use crate::support::anomaly::fact_at;
use crate::support::tally::KeepFirst;
use crate::support::words::{count, node};
use crate::{EXIT, Evidence, Guarantee, Judge, doubted};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: EXIT,
        name: "members stay up",
        doc: "A member of a running system exits only after a fault, and stays up after the \
              heal. Every system whose members Wrack starts is judged by this guarantee.\n\n\
              An exit is an anomaly if no fault was injected before it, whatever its exit code. \
              Wrack restarts a member that has exited, as a supervisor would. The member cannot \
              stay up if it exits three times or more after the fault phase, and these exits span \
              `within`. With `restart = \"no\"`, one exit keeps it down. Both are anomalies, unless \
              its files were damaged or its syncs failed: then it may refuse to start. With \
              `exits = \"accepted\"` a member may also exit without a fault, and with \
              `exits = \"forbidden\"` not even after one.\n\n\
              Typical causes of a violation: an unhandled error; a file that a power failure left \
              incomplete, and that the program cannot read; a lock file that outlives its process.",
        parameters: &[ParameterInfo::duration(
            "within",
            15 * SECOND,
            "Time for which a member may keep exiting after the faults end, and for which it must then stay up. Unless it \
             is stated, the member may keep exiting for as long as Wrack waits for a recovery.",
        )],
    },
    judge: Judge::Evidence(judge),
};

/// The exits of a member, with their times.
type Exits = Vec<(u64, Exit)>;

fn judge(evidence: &Evidence<'_>, _: &Settings) -> Judgement {
    let mut judgement = Judgement::new(EXIT);
    if !evidence.is_black_box() {
        return doubted(judgement, "only the members of a running system can exit");
    }
    let (mut exits, mut down) = (BTreeMap::<NodeIndex, Exits>::new(), BTreeMap::new());
    for record in evidence.derived.events {
        match record.member_event() {
            Some(MemberEvent::Exited(exit)) => {
                exits.entry(record.node).or_default().push((record.ns, exit.clone()));
            }
            Some(event) if event.is_final() => _ = down.insert(record.node, event),
            _ => {}
        }
    }
    judgement.observed = Some(count(exits.values().map(Vec::len).sum(), "exit"));
    let refusing = refusing(evidence.derived.events);
    down.retain(|member, _| !refusing.contains_key(member));
    for (member, exits) in &exits {
        let (first_ns, first) = &exits[0];
        let policy = ExitPolicy::of(*member, evidence.derived.events);
        let (ns, exit, why) = match down.get(member) {
            _ if policy != ExitPolicy::Accepted && last_fault(evidence, *first_ns).is_none() => {
                (*first_ns, first, "although no fault preceded it".to_owned())
            }
            Some(event) => stays_down(evidence, exits, event),
            None if policy == ExitPolicy::Forbidden => {
                let events = evidence.derived.events;
                let is_explained =
                    |(ns, exit): &&(u64, Exit)| is_due_to_damage(*member, *ns, exit, events);
                let Some((ns, exit)) = exits.iter().find(|it| !is_explained(it)) else { continue };
                if is_damaged(*member, *ns, events) {
                    judgement.doubt(format!(
                        "{} exited with {} at {}, which its `exits` setting forbids, unless it had found the damage \
                         from an earlier failed sync",
                        node(evidence.nodes, *member),
                        exit.status,
                        seconds(*ns)
                    ));
                    continue;
                }
                let why =
                    format!("{}which its `exits` setting forbids", after_fault(evidence, *ns));
                (*ns, exit, why)
            }
            None => continue,
        };
        let (name, at, status) = (node(evidence.nodes, *member), seconds(ns), &exit.status);
        let log = match exit.reason.as_str() {
            "" if exit.lines.is_empty() => "it logged nothing".to_owned(),
            "" => "it logged no fatal error".to_owned(),
            line => format!("it logged: {line}"),
        };
        let explanation = Wording::new(
            "Unexpected exit",
            format!("{name} exited with {status} at {at}, {why}; {log}"),
        );
        let anomaly = Anomaly { at_ns: Some(ns), nodes: vec![*member], ..explanation.into() };
        let offending = fact_at(evidence.facts, ns, |record| {
            record.node == *member && record.fact == Fact::Crashed
        });
        judgement.keep_first(anomaly, Conflict { offending, ..Conflict::default() });
    }
    judgement
}

/// The first exit that is like the last one of a member, and what surrounds it.
fn stays_down<'a>(
    evidence: &Evidence<'_>,
    exits: &'a Exits,
    event: &MemberEvent,
) -> (u64, &'a Exit, String) {
    let (_, last) = exits.last().expect("it has exited");
    let (ns, exit) = exits.iter().find(|(_, exit)| exit.is_like(last)).expect("the last one is");

    let end = match event {
        MemberEvent::NotRestarted => "stayed down because of its `restart` setting".to_owned(),
        _ => format!("kept exiting after the faults ended ({} in all)", count(exits.len(), "exit")),
    };
    (*ns, exit, format!("{}and {end}", after_fault(evidence, *ns)))
}

/// `after the crash at 1.000 s, `; empty if no fault precedes this time.
fn after_fault(evidence: &Evidence<'_>, ns: u64) -> String {
    let after =
        |fault: &NemesisEvent| format!("after the {} at {}, ", fault.name, seconds(fault.at.ns));
    last_fault(evidence, ns).map(after).unwrap_or_default()
}

/// The last injection of a fault before this time.
fn last_fault<'a>(evidence: &Evidence<'a>, ns: u64) -> Option<&'a NemesisEvent> {
    evidence.history.nemesis.iter().rfind(|event| event.injected && event.at.ns < ns)
}

#[cfg(test)]
mod tests {
    use wrack_history::duration::MILLISECOND;
    use wrack_history::event::{Damage, Event, EventKind, ExitStatus};
    use wrack_history::{History, Moment, NemesisEvent, Settings};

    use super::{Exit, GUARANTEE, MemberEvent};
    use crate::{Derived, Evidence};

    fn exit() -> MemberEvent {
        MemberEvent::Exited(Exit {
            is_reason_recognised: false,
            status: ExitStatus::from_code(1),
            reason: "no way".into(),
            lines: Vec::new(),
        })
    }

    /// Judges what happened to n1 at these milliseconds of a run with a crash at 1 s.
    fn check<const N: usize>(events: [(u64, MemberEvent); N], expected: &[&str]) {
        let crash = NemesisEvent {
            at: Moment { index: 0, ns: 1_000 * MILLISECOND },
            fault: 0,
            occurrence: 0,
            name: "crash".into(),
            injected: true,
            detail: "n2".into(),
        };
        let mut history = History::default();
        history.nemesis.push(crash);
        let events = events.map(|(ms, event)| Event {
            ns: ms * MILLISECOND,
            node: 0,
            kind: EventKind::Member(event),
        });
        let evidence = Evidence {
            nodes: &["n1".into()],
            derived: Derived::default().of_black_box(true).with_events(&events),
            ..Evidence::of_history(&history, "register")
        };
        let anomalies = GUARANTEE.judge(&evidence, &Settings::default()).anomalies;
        assert_eq!(Vec::from_iter(anomalies.iter().map(ToString::to_string)), expected);
    }

    #[test]
    fn an_exit_needs_a_fault_before_it() {
        check([(1_001, exit()), (9_000, exit())], &[]);
        check(
            [(1_000, exit()), (2_000, exit())],
            &["Unexpected exit: n1 exited with code 1 at 1.000 s, although no fault preceded it; \
                it logged: no way"],
        );
    }

    #[test]
    fn a_member_may_stay_down_only_after_damage() {
        let damage = || MemberEvent::Damaged(Damage::LostDisk);
        check([(1_000, damage()), (2_000, exit()), (2_000, MemberEvent::GivenUp)], &[]);
        check(
            [(2_000, exit()), (3_000, exit()), (3_000, MemberEvent::GivenUp)],
            &[
                "Unexpected exit: n1 exited with code 1 at 2.000 s, after the crash at 1.000 s, and \
                kept exiting after the faults ended (2 exits in all); it logged: no way",
            ],
        );
        check(
            [(2_000, exit()), (2_000, MemberEvent::NotRestarted), (3_000, damage())],
            &[
                "Unexpected exit: n1 exited with code 1 at 2.000 s, after the crash at 1.000 s, and \
                stayed down because of its `restart` setting; it logged: no way",
            ],
        );
    }

    #[test]
    fn a_design_has_no_exits_to_judge() {
        GUARANTEE.on("register", "").doubts("only the members of a running system can exit");
    }
}
