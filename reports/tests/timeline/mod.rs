//! The first screen and the events of the timeline. tools/browser.py tests what the script makes of them.

use wrack_history::Run;
use wrack_history::duration::MILLISECOND;
use wrack_history::event::{Event, EventKind, LogEntry, LogLine, Stall, StallPoint};
use wrack_history::picture::{Cause, DiskSync, Mark, SpaceTime};
use wrack_history::stack::{FaultBacktrace, Frame, Hit, Stack};
use wrack_plain_text::fact;
use wrack_reports::html;

use crate::sample;

/// The rows of one kind of event, each from the value of its time on.
pub fn rows<'a>(page: &'a str, kind: &str) -> Vec<&'a str> {
    let rows = page.split("<tr data-ns=\"").skip(1).map(|row| row.split_once("</tr>").unwrap().0);
    rows.filter(|row| row.contains(&format!("<td>{kind}</td>"))).collect()
}

/// The content of a page without what is folded.
pub fn unfolded(page: &str) -> String {
    let main = page.split_once("<main").unwrap().1.split_once("</main>").unwrap().0;
    let mut depth = 0;
    let is_open = |tag: &&str| {
        depth += i32::from(tag.starts_with("/summary>")) - i32::from(tag.starts_with("/details>"));
        depth == 0
    };
    Vec::from_iter(main.split('<').filter(is_open)).join("<")
}

fn mark(ms: u64, text: &str) -> Mark {
    Mark { ns: ms * MILLISECOND, node: 0, text: text.into() }
}

#[test]
fn the_first_screen_tells_the_anomaly_and_nothing_repeats_it() {
    let mut run = sample::invalid(50);
    let text = "n1 sent `Ok(<4>)` and one `.".to_owned();
    run.picture.why = vec![Cause { anomalies: vec![0], account: text.into(), ..Cause::default() }];
    let page = html(&run);
    let (first, rest) = page.split_once("id=\"timeline\"").unwrap();
    let cause = "n1 sent <code>Ok(&#60;4&#62;)</code> and one `.";
    for part in ["3 read 4 at 12.031 s", cause, "Counterexample on key k3", &run.replay] {
        assert_eq!((first.matches(part).count(), rest.matches(part).count()), (1, 0), "{part}");
    }
}

#[test]
fn a_long_counterexample_keeps_its_last_operation() {
    let mut run = sample::invalid(200);
    run.judgements[0].anomalies[0].operations = (0..140).collect();
    let page = html(&run);
    assert!(page.contains("6 of its 140 operations") && page.contains("operation 139 of process"));
}

#[test]
fn a_system_is_not_called_reference_and_real_time_does_not_repeat() {
    let (engine, replay) = ("external".into(), "wrack run a.toml".into());
    let page = html(&Run { engine, replay, not_deterministic: true, ..sample::valid(50) });
    assert!(!page.replace("no-preference", "").contains("reference"));
    let repeats = "byte for byte";
    assert!(page.contains("Rerun (may differ)") && !page.contains(repeats));
    assert!(html(&sample::valid(50)).contains(repeats));
}

#[test]
fn a_stall_is_minor_unless_it_covers_part_of_an_operation_of_the_anomaly() {
    let mut run = sample::invalid(50);
    let stall = |ms, length_us: u64| {
        let stall = Stall {
            program: "db".into(),
            length_ns: length_us * 1_000,
            point: StallPoint::BeforeCall {
                previous_call: "read".into(),
                next_call: "write".into(),
            },
            call_site: None,
            stack: None,
        };
        LogLine { ns: ms * MILLISECOND, node: 0, entry: LogEntry::Stall(Box::new(stall)) }
    };
    let of_program =
        LogLine::from_output(12_026 * MILLISECOND, 0, "wrack: the disk stalls for 2s now");
    run.picture.logs =
        vec![stall(3_000, 50_000), stall(12_010, 20_500), stall(12_025, 10), of_program];
    let page = html(&run);
    let minor = rows(&page, "stall").into_iter().map(|row| row.contains("class=\"minor\""));
    assert_eq!(Vec::from_iter(minor), [true, false, true]);
    assert_eq!(rows(&page, "log").len(), 1);
}

#[test]
fn stacks_and_states_are_events_once_although_marks_repeat_them() {
    let mut run = sample::invalid(50);
    let frames = vec![Frame { function: "save".into(), is_own: true, ..Frame::default() }];
    let stack = Stack { frames, ..Stack::default() };
    let stood = FaultBacktrace { hit: Hit::Crash, place: None, passed_ns: None, stack };
    let state = &run.facts[0];
    let state = Mark { ns: state.ns, node: state.node, text: fact::predicate(state, &run).into() };
    let marks = vec![state, mark(2, "votes for n2")];
    run.picture.space_time = Some(SpaceTime { marks, ..SpaceTime::default() });
    run.picture.syncs.push(DiskSync { ns: 1, node: 0, has_failed: false });
    run.events.push(Event { ns: 0, node: 0, kind: EventKind::Stack(stood) });
    let page = html(&run);
    assert_eq!(["stack", "log", "sync", "fact"].map(|kind| rows(&page, kind).len()), [1, 0, 1, 1]);
    assert!(rows(&page, "stack")[0].contains("<pre>save</pre>"));
}

#[test]
fn of_too_many_events_those_near_the_anomaly_remain_and_the_rest_is_counted() {
    let mut run = sample::invalid(50);
    run.picture.logs =
        (10_001..=12_000).map(|ms| LogLine::from_output(ms * MILLISECOND, 0, "a line")).collect();
    let page = html(&run);
    assert!(rows(&page, "log")[0].contains("10.501 s"));
    assert!(unfolded(&page).contains("Omitted from this page: 500 log lines."));
}
