use serde_json::{Value as Json, json};
use wrack_history::event::{
    Damage, DiskChange, Event, EventKind, ExitStatus, LogEntry, LogLine, LossReason, LostChange,
    MemberEvent, Note,
};
use wrack_history::fact::Reported;
use wrack_history::fault::ResolvedFault;
use wrack_history::fault_detail::{FaultDetail, MemberSet, NodeEffect};
use wrack_history::function::Access;
use wrack_history::picture::{Cause, DiskSync, Mark, SpaceTime};
use wrack_history::refusal::Refusal;
use wrack_history::{Fact, FactRecord, Picture, Run, ScenarioKind, Settings};

use crate::stored::{picture_json, read_picture, read_result, result_json};

/// The content of a file without the key `typed`, as earlier releases wrote it.
fn untyped(text: &str) -> Json {
    let mut json: Json = serde_json::from_str(text).unwrap();
    json.as_object_mut().unwrap().remove("typed").unwrap();
    json
}

/// A result of an earlier release with these facts.
fn result_with(facts: &[FactRecord]) -> Json {
    let mut json = untyped(&result_json(&mut Run::default()));
    json["facts"] = json!(facts);
    json
}

/// Each custom fact that a release has stored, as it did.
fn released_facts() -> Vec<FactRecord> {
    let frames = json!([["save", "db.c", 7, "db+0x20", true]]);
    let all = [
        ("exited", json!(["signal SIGABRT (code 134)", "panic", ["up", "panic"]])),
        ("damaged", json!("loses all its files")),
        ("given-up", Json::Null),
        ("not-restarted", Json::Null),
        ("stack", json!(["power failure", [9, "removal"], 40, "db", "unlink", "why", frames])),
        ("place", json!([9, "truncation", 3, "in save (db.c:7)"])),
        ("answer", json!(4)),
        ("results", json!(["read", 12])),
        ("level", json!(["serializable", null])),
        ("program", json!(["/usr/bin/db", "0123"])),
        ("settling", json!([5, null])),
        ("errors", json!(["exception", "KeyError", ["line"], 2, 90])),
        ("sampled", json!(["paid", 8, 1, false, [null, 6]])),
        ("row", json!(["paid", ["7"], ["id"]])),
        ("mention", json!(["paid", 1, "POST /charges", true, false])),
        ("assertion", json!(["sorted", "db.c:9", false, true, true])),
        ("late-start", Json::Null),
        ("note", json!("deterministic")),
        ("overtime", Json::Null),
        ("demand", json!(["open", [[50, 100]], [[3, 250]], [[0, 600, "never", 3]]])),
        ("expected-miss", json!("availability")),
        ("refusal", json!(r#"{"Unfit":"why"}"#)),
    ];
    let record = |(name, value)| {
        let fact = json!({"custom": {"name": format!("wrack.{name}"), "value": value}});
        serde_json::from_value(json!({"ns": 0, "node": 0, "fact": fact})).unwrap()
    };
    all.into_iter().map(record).collect()
}

#[test]
fn each_released_fact_is_read_as_data_and_written_as_it_was() {
    let stored = result_with(&released_facts());
    let mut run = read_result(&stored.to_string()).unwrap();
    assert_eq!((run.facts.len(), run.events.len()), (0, 18));
    let status = ExitStatus { code: Some(134), signal: Some("SIGABRT".into()) };
    assert_eq!(run.events[0].exit().unwrap().status, status);
    assert_eq!(run.events[4].backtrace().unwrap().stack.frames[0].line, 7);
    assert_eq!(run.demand.as_ref().unwrap().backlog.as_ref().unwrap().late, [(3, 250)].into());
    assert_eq!(run.refusal, Some(Refusal::Unfit("why".into())));
    assert_eq!(untyped(&result_json(&mut run)), stored);
}

#[test]
fn facts_of_designs_stay_facts() {
    let custom = |name: &str| Fact::Custom { name: name.into(), value: 2.into() };
    let facts =
        [custom("members"), Reported::Purged(2).into(), custom("wrack.exited"), Fact::Crashed];
    let facts = Vec::from(facts.map(|fact| FactRecord { ns: 0, node: 0, fact }));
    let run = read_result(&result_with(&facts).to_string()).unwrap();
    assert_eq!((run.facts, run.events), (facts, Vec::new()));
}

fn run() -> Run {
    let members = MemberSet { servers: vec!["n2".into()], ..MemberSet::default() };
    let fault = ResolvedFault {
        id: 0,
        occurrence: 0,
        kind: "disk-full".into(),
        detail: FaultDetail::Nodes { effect: NodeEffect::DiskFull { spare_bytes: 20 }, members },
        nodes: vec!["n2".into()],
        injected_ns: Some(1),
        delay_ns: 0,
        healed_ns: None,
        effect: 1,
        unit: "syncs".into(),
        operations_open: 1,
        effect_span_ns: None,
        settings: Settings::default(),
    };
    let damage = Damage::FlippedBit { file: "wal".into(), offset: 9, bit: 3 };
    let damaged = Event { ns: 2, node: 1, kind: EventKind::Member(MemberEvent::Damaged(damage)) };
    let mut run = Run { faults: vec![fault], events: vec![damaged], ..Run::default() };
    run.functions.own.insert("stock".into(), Access::Inspect);
    run
}

#[test]
fn a_result_is_read_as_it_was_and_has_the_released_keys() {
    let mut stored = run();
    let text = result_json(&mut stored);
    assert_eq!((read_result(&text).unwrap(), stored), (run(), run()));
    let json: Json = serde_json::from_str(&text).unwrap();
    assert_eq!(json["faults"][0]["detail"], "20 bytes fit at n2");
    assert_eq!(json["facts"][0]["fact"]["custom"]["value"], "has bit 3 flipped at offset 9 of wal");
}

#[test]
fn typed_data_of_a_later_release_gives_way_to_the_released_keys() {
    let text = result_json(&mut run()).replace("flipped_bit", "melted");
    let run = read_result(&text).unwrap();
    assert_eq!(run.faults[0].detail, FaultDetail::Stored("20 bytes fit at n2".into()));
    assert!(matches!(run.events[0].damage(), Some(Damage::Stored(_))));
}

#[test]
fn a_program_whose_line_looks_like_one_of_wrack_stays_its_author() {
    let lost = LostChange {
        ns: 1,
        change: DiskChange::Creation,
        files: vec!["wal".into()],
        reason: LossReason::NoSync,
        read: None,
    };
    let picture = Picture {
        logs: vec![
            LogLine::from_output(1, 0, "wrack: db stalls for 1s between read and write"),
            LogLine { ns: 2, node: 0, entry: LogEntry::LostChange(Box::new(lost)) },
        ],
        space_time: Some(SpaceTime::default()),
        syncs: vec![DiskSync { ns: 3, node: 0, has_failed: true }],
        ..Picture::default()
    };
    assert_eq!(read_picture(&picture_json(&picture)).unwrap(), picture);
}

#[test]
fn a_released_picture_gives_its_stalls_and_syncs() {
    let mark = |text: &str| Mark { ns: 5, node: 1, text: text.into() };
    let mut stored = untyped(&picture_json(&Picture::default()));
    stored["logs"] = json!([
        mark("wrack: db stalls for 1.5ms between read and write, in a (b.c:1), called from d"),
        mark("wrack: the power failure loses something"),
        mark("up"),
    ]);
    let marks = vec![mark("syncs its disk"), mark("votes for n2")];
    stored["space_time"] = json!(SpaceTime { marks, ..SpaceTime::default() });
    let picture = read_picture(&stored.to_string()).unwrap();
    assert_eq!(picture.logs[0].stall().unwrap().length_ns, 1_500_000);
    assert_eq!(Vec::from_iter(picture.logs.iter().filter_map(LogLine::output)), ["up"]);
    assert_eq!(picture.syncs, [DiskSync { ns: 5, node: 1, has_failed: false }]);
    assert_eq!(untyped(&picture_json(&picture)), stored);
}

#[test]
fn a_picture_of_an_earlier_version_gets_its_kinds_from_texts() {
    let message = |text| {
        format!(r#"{{"from":0,"to":1,"sent_ns":5,"ended_ns":null,"lost":false,"text":"{text}"}}"#)
    };
    let step = |text| format!(r#"{{"ns":5,"kind":"client","text":"{text}"}}"#);
    let messages =
        ["Peer(Append { term: 1 })", "Request(Request { tag: Tag(1) })", "7"].map(message);
    let text = format!(
        r#"{{"space_time":{{"windows":[],"messages":[{}],"marks":[],"left_out":0}},"stories":[{{"anomaly":0,"steps":[{}],"left_out":0}}]}}"#,
        messages.join(","),
        step("n1 crashes")
    );
    let picture = read_picture(&text).unwrap();
    let messages = picture.space_time.iter().flat_map(|space_time| &space_time.messages);
    assert_eq!(
        messages.map(|one| one.kind.as_str()).collect::<Vec<_>>(),
        ["Append", "Request", "7"]
    );
    assert_eq!(picture.stories[0].steps[0].text, "n1 crashes");
}

#[test]
fn notes_are_stored_as_data_and_older_sentences_still_open() {
    let mut stored = run();
    for note in [
        Note::from("deterministic"),
        Note::CpuidNotTrapped,
        Note::RacesNotSearched { code: "Ruby".into() },
    ] {
        stored.events.push(Event { ns: 3, node: 0, kind: EventKind::Note(note) });
    }
    let text = result_json(&mut stored);
    assert_eq!(read_result(&text).unwrap(), stored);
    let mut json: Json = serde_json::from_str(&text).unwrap();
    for index in 1..4 {
        let sentence = json["facts"][index]["fact"]["custom"]["value"].clone();
        json["typed"]["events"][index]["kind"]["note"] = sentence;
    }
    stored.events[3].kind = EventKind::Note("not searched for races in memory: Ruby".into());
    assert_eq!(read_result(&json.to_string()).unwrap(), stored);
}

#[test]
fn the_kind_of_a_scenario_is_inferred_only_for_older_results() {
    for (path, title, inferred) in [
        ("search/raft", "General search of raft", ScenarioKind::Search),
        ("search/raft.toml", "General search of raft", ScenarioKind::File),
        ("search/pause", "The index pauses", ScenarioKind::File),
    ] {
        let mut stored = Run { scenario_path: path.into(), title: title.into(), ..run() };
        let text = result_json(&mut stored);
        assert_eq!(read_result(&text).unwrap().scenario_kind, ScenarioKind::File);
        let older = text.replace("scenario_kind", "unused");
        assert_eq!(read_result(&older).unwrap().scenario_kind, inferred, "{path}");
    }
}

#[test]
fn an_excess_is_stored_in_the_message_of_its_assertion() {
    let fact = Fact::AssertionFailed { name: "sum".into(), message: "7".into(), is_excess: true };
    let mut run = Run { facts: vec![FactRecord { ns: 1, node: 0, fact }], ..Run::default() };
    let text = result_json(&mut run);
    assert!(text.contains("\"too many: 7\"") && !text.contains("is_excess"), "{text}");
    assert_eq!(read_result(&text).unwrap().facts, run.facts);
}

#[test]
fn an_older_cause_is_unexplained_if_its_summary_says_so() {
    let summaries = ["Cause not found.", "Wrack could not find the cause.", "n3 served the read."];
    let cause = |summary: &str| Cause { account: summary.to_owned().into(), ..Cause::default() };
    let text = picture_json(&Picture { why: summaries.map(cause).into(), ..Picture::default() });
    for text in [untyped(&text).to_string(), text] {
        let why = read_picture(&text).unwrap().why;
        let found = why.iter().map(|cause| cause.account.is_unexplained);
        assert_eq!(Vec::from_iter(found), [true, true, false]);
    }
}
