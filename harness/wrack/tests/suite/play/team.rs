//! A team in an exercise: its clock, its names, its diagnosis, and what only the facilitator can do.

use serde_json::{Value, json};
use wrack_play::{Day, Mode, Role};

use super::exercise::{OUTAGE, RUNBOOK, STEP, open, open_in, row, send};
use super::part;

/// The team is called in at 18 s, and the step ends at 60 s. A simulated second therefore takes 15 s.
fn exercise() -> Day {
    let second = "[[step]]\nscenario = 's'\n";
    open_in(Mode::Exercise, &format!("{STEP}{RUNBOOK}{second}"), OUTAGE)
}

fn ask(day: &mut Day, role: Role, request: Value, real_s: u64) -> Value {
    let response = day.answer(role, serde_json::from_value(request).unwrap(), real_s * 1_000);
    serde_json::to_value(response).unwrap()
}

fn act(player: &str, what: &str, node: &str) -> Value {
    json!({ "player": player, "command": { "type": "act", "move": what, "node": node } })
}

#[test]
#[ignore = "slow"]
fn the_clock_of_an_exercise_keeps_going_unless_the_facilitator_pauses_it() {
    let mut day = exercise();
    let mut now_ms = |role, command: Value, real_s| {
        let response = ask(&mut day, role, json!({ "command": command }), real_s);
        (response["clock"]["now_ms"].as_u64().unwrap(), response["problem"].is_null())
    };
    assert_eq!(now_ms(Role::Facilitator, Value::Null, 0), (18_000, true));
    assert_eq!(now_ms(Role::Team, Value::Null, 100), (18_000, true));
    for command in [
        json!({ "type": "pause" }),
        json!({ "type": "seek", "to_ms": 18_000 }),
        json!({ "type": "skip", "by_ms": 5_000 }),
        json!({ "type": "step", "index": 1 }),
    ] {
        assert_eq!(now_ms(Role::Team, command, 130), (20_000, false));
    }
    assert_eq!(
        now_ms(Role::Facilitator, json!({ "type": "skip", "by_ms": -1_000 }), 130),
        (20_000, false)
    );
    assert_eq!(now_ms(Role::Facilitator, json!({ "type": "pause" }), 145), (21_000, true));
    now_ms(Role::Team, Value::Null, 200);
    assert_eq!(now_ms(Role::Facilitator, json!({ "type": "play" }), 300), (21_000, true));
    assert_eq!(now_ms(Role::Team, Value::Null, 315), (22_000, true));
    let markdown = day.postmortem().unwrap().markdown().text;
    assert!(markdown.contains("as an exercise") && markdown.contains("paused the clock 1 time"));
}

#[test]
#[ignore = "slow"]
fn players_share_two_responders_and_a_look_into_the_past_changes_nothing() {
    let mut day = exercise();
    ask(&mut day, Role::Team, act("<i>first</i>", "restart", "broker"), 0);
    ask(&mut day, Role::Team, act("<i>first</i>", "restart", "broker"), 1);
    ask(&mut day, Role::Team, act("second", "restart", "consumer"), 1);
    let page = ask(&mut day, Role::Team, act("second", "restart", "orders"), 1);
    assert!(
        part(&page, "history").contains("waits for a free responder, and takes effect at 20.0 s")
    );
    let past = ask(&mut day, Role::Team, json!({ "view": { "at_ms": 5_000 } }), 60);
    let present = ask(&mut day, Role::Team, json!({}), 60);
    assert!(!part(&past, "map").contains("is-down") && part(&present, "map").contains("is-down"));
    assert_eq!(
        (&past["clock"], part(&past, "history")),
        (&present["clock"], part(&present, "history"))
    );
    let postmortem = day.postmortem().unwrap();
    let timeline = postmortem.steps[0].iter().flat_map(|step| &step.timeline);
    assert_eq!(
        Vec::from_iter(timeline.map(|moment| &moment.player)),
        ["<i>first</i>", "second", "second"]
    );
    for text in
        [postmortem.to_string(), postmortem.markdown().text, part(&present, "history").into()]
    {
        assert!(text.contains("first") && !text.contains("<i>first"));
    }
}

#[test]
#[ignore = "slow"]
fn an_injected_fault_is_hidden_from_the_team_and_is_part_of_every_compared_run() {
    let mut day = exercise();
    assert!(!ask(&mut day, Role::Team, act("", "crash", "consumer"), 0)["problem"].is_null());
    assert!(ask(&mut day, Role::Facilitator, act("", "crash", "consumer"), 0)["problem"].is_null());
    send(&mut day, Role::Facilitator, json!({ "type": "message", "text": "Legal is asking" }));
    let page = ask(&mut day, Role::Team, json!({ "view": { "node": "consumer" } }), 30);
    assert!(
        part(&page, "summary").contains("Legal is asking") && !page.to_string().contains("Crash")
    );
    let step = day.postmortem().unwrap().steps.remove(0).unwrap();
    assert!(step.actions.is_empty());
    let complaints = row(&mut day, "Complaints");
    assert_eq!(complaints[0], complaints[1]);
    assert_eq!(step.injected, [(18_000_000_000, "Crash consumer".to_owned())]);
}

#[test]
#[ignore = "slow"]
fn the_debrief_shows_the_answer_on_request_and_cannot_change_the_score() {
    let mut day = exercise();
    send(&mut day, Role::Team, json!({ "type": "act", "move": "offered", "index": 0 }));
    assert!(!send(&mut day, Role::Facilitator, json!({ "type": "share" }))["problem"].is_null());
    send(&mut day, Role::Facilitator, json!({ "type": "reveal" }));
    let scored = row(&mut day, "Unsuccessful requests");
    assert!(!send(&mut day, Role::Team, json!({ "type": "share" })).to_string().contains("Secret"));
    send(&mut day, Role::Facilitator, json!({ "type": "share" }));
    let page = send(&mut day, Role::Team, json!({ "type": "skip", "by_ms": -5_000 }));
    assert!(part(&page, "reveal").contains("Secret answer"));
    assert!(part(&page, "history").contains("took back 1 action"));
    send(
        &mut day,
        Role::Team,
        json!({ "type": "diagnose", "component": "orders", "kind": "host" }),
    );
    assert_eq!(row(&mut day, "Unsuccessful requests"), scored);
    assert_eq!(row(&mut day, "Diagnosis")[0], "none recorded");
}

#[test]
#[ignore = "slow"]
fn a_diagnosis_is_checked_against_the_fault_or_the_stated_cause() {
    let stated = format!("{STEP}[[step.cause]]\nkind = 'release'\ncomponents = ['broker']");
    let ambiguous = format!(
        "{OUTAGE}[[fault]]\nkind = 'slow-disk'\ntarget = 'broker'\ndelay = '1s'\nat = '12s'"
    );
    for (day, scenario, findings) in [
        (STEP, OUTAGE, ["correct", "right component, wrong kind of failure", "wrong"]),
        (&stated, OUTAGE, ["wrong", "right kind of failure, wrong component", "correct"]),
        (STEP, &ambiguous, ["not checked"; 3]),
    ] {
        let diagnoses = [("orders", "host"), ("orders", "release"), ("broker", "release")];
        for ((component, kind), finding) in diagnoses.into_iter().zip(findings) {
            let mut day = open(day, scenario);
            send(
                &mut day,
                Role::Team,
                json!({ "type": "diagnose", "component": component, "kind": kind }),
            );
            assert_eq!(row(&mut day, "Diagnosis")[0], finding);
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_correct_diagnosis_stays_and_the_facilitator_detects_nothing() {
    let mut day = open(STEP, OUTAGE);
    send(&mut day, Role::Facilitator, json!({ "type": "note", "text": "They look sleepy" }));
    assert!(day.postmortem().unwrap().steps[0].as_ref().unwrap().acknowledged.is_none());
    for component in ["orders", "broker"] {
        send(
            &mut day,
            Role::Team,
            json!({ "type": "diagnose", "component": component, "kind": "host" }),
        );
    }
    assert_eq!(row(&mut day, "Diagnosis")[0], "correct");
}

#[test]
#[ignore = "slow"]
fn an_action_can_be_cancelled_only_before_it_takes_effect() {
    let mut day = exercise();
    let cancel = json!({ "command": { "type": "undo", "index": 0 } });
    ask(&mut day, Role::Team, act("", "restart", "broker"), 0);
    assert!(ask(&mut day, Role::Team, cancel.clone(), 1)["problem"].is_null());
    assert!(day.postmortem().unwrap().steps[0].as_ref().unwrap().actions.is_empty());
    ask(&mut day, Role::Team, act("", "restart", "broker"), 2);
    assert!(!ask(&mut day, Role::Team, cancel, 60)["problem"].is_null());
}

#[test]
#[ignore = "slow"]
fn the_diagram_of_the_team_does_not_draw_a_partition() {
    let mut day = open(STEP, &OUTAGE.replace("'crash'", "'partition'"));
    let page = send(&mut day, Role::Team, Value::Null);
    let map = part(&page, "map");
    assert!(map.contains("is-idle") && !map.contains("is-dead") && !map.contains("did not"));
}
