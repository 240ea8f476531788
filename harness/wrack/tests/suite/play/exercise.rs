//! An exercise: what the team is told, what its actions do, and what the post-mortem says.

use serde_json::{Value, json};
use wrack_play::{Day, Role};
use wrack_reports::play::Impact;
use wrack_runner::Catalogue;
use wrack_scenario::{Playlist, read, read_playlist};

use super::{part, request};
use crate::program::root;

/// The order service is down from 12 s on. Its file says that it returns at 14 s.
const OUTAGE: &str =
    "title = 'Secret title'\nstory = 'Secret story'\nhypothesis = 'Secret hypothesis'
design = { name = 'outbox', relays = 1 }
workload = { name = 'append-set', rate = '20/s', arrivals = 'even' }
client = { attempts = 1, timeout = '100ms' }
phases = { faults = '35s', quiet = '5s' }
[[fault]]\nkind = 'crash'\ntarget = 'orders'\nat = '12s'\nfor = '2s'\n";

const STEP: &str = "title = 'A day'\nobjective = 'o'\n[[step]]\nscenario = 's'\nlength = '60s'\nanswer = 'Secret answer'\nhints = ['Secret hint']\n";
const RUNBOOK: &str =
    "[[step.action]]\ntitle = 'Replace <b>it</b>'\nkind = 'repair'\ntakes = '4s'\nafter = '3s'\n";

fn open(day: &str, scenario: &str) -> Day {
    let designs = Catalogue::builtin();
    let names = designs.names();
    let playlist =
        read_playlist(
            "day.toml",
            day,
            &names,
            |_, _| Ok(read("s.toml", scenario, &names).unwrap()),
        );
    Day::new(playlist.unwrap(), designs).unwrap()
}

fn send(day: &mut Day, role: Role, command: Value) -> Value {
    serde_json::to_value(day.answer(role, request(command), 0)).unwrap()
}

fn seek(day: &mut Day, to_ms: u64) -> Value {
    send(day, Role::Team, json!({ "type": "seek", "to_ms": to_ms }))
}

/// Everything that the team can look up at the current time.
fn everything(day: &mut Day) -> String {
    let mut all = String::new();
    for node in ["", "orders", "broker", "consumer", "clients"] {
        for tab in ["log", "charts", "settings", "changes", "query"] {
            let view = json!({ "node": node, "tab": tab, "level": "debug", "key": "k1", "before_ms": u64::MAX });
            let response =
                day.answer(Role::Team, serde_json::from_value(json!({ "view": view })).unwrap(), 0);
            all += &serde_json::to_string(&response).unwrap();
        }
    }
    all
}

/// The values of a row of the post-mortem's table.
fn row(day: &mut Day, name: &str) -> Vec<String> {
    let markdown = day.postmortem().unwrap().markdown();
    let line = markdown.lines().find(|line| line.starts_with(&format!("| {name} |"))).expect(name);
    line.trim_matches('|').split('|').skip(1).map(|cell| cell.trim().to_owned()).collect()
}

#[test]
fn the_team_sees_the_same_whatever_the_future_holds_and_never_the_answer() {
    let mut calm = open(STEP, OUTAGE);
    let later = "[[fault]]\nkind = 'pause'\ntarget = 'broker'\nat = '25s'\n[[fault]]\nkind = 'clock-step'\ntarget = 'consumer'\noffset = '+5s'\nat = '25s'\n\
                 [[fault]]\nkind = 'slow-disk'\ntarget = 'consumer'\ndelay = '1s'\nat = '25s'\n[[fault]]\nkind = 'load-surge'\nmultiplier = 9\nat = '25s'";
    let mut stormy = open(
        &format!("{STEP}[[step.change]]\nat = '25s'\ntext = 'Later'"),
        &format!("{OUTAGE}{later}"),
    );
    for (to_ms, is_same) in [(0, true), (21_300, true), (25_000, true), (27_000, false)] {
        seek(&mut calm, to_ms);
        seek(&mut stormy, to_ms);
        let seen = everything(&mut calm);
        assert_eq!(seen == everything(&mut stormy), is_same, "{to_ms}");
        assert!(!seen.contains("Secret") && !seen.contains("F1"), "{to_ms}");
    }
    for kind in ["hint", "reveal", "save", "reset"] {
        assert_ne!(send(&mut calm, Role::Team, json!({ "type": kind }))["problem"], Value::Null);
    }
    let variant = json!({ "type": "act", "move": "set", "key": "variant", "value": "reference" });
    assert_ne!(send(&mut calm, Role::Team, variant)["problem"], Value::Null);
    assert!(
        !part(&send(&mut calm, Role::Facilitator, json!({ "type": "hint" })), "facilitation")
            .contains("Secret answer")
    );
    assert!(
        part(&send(&mut calm, Role::Facilitator, json!({ "type": "reveal" })), "facilitation")
            .contains("Secret answer")
    );
    let seen = everything(&mut calm);
    assert!(seen.contains("Secret hint") && !seen.replace("Secret hint", "").contains("Secret"));
}

#[test]
fn the_numbers_of_a_post_mortem_follow_from_the_times_of_the_actions() {
    let mut day = open(&format!("{STEP}{RUNBOOK}"), OUTAGE);
    assert!(day.postmortem().unwrap().markdown().contains("Nobody has played"));
    // A page needs errors for 14.4 times 0.01% of an hour, which is 5.2 s.
    assert_eq!(send(&mut day, Role::Team, Value::Null)["clock"]["now_ms"], 18_000);
    seek(&mut day, 20_000);
    send(&mut day, Role::Team, json!({ "type": "act", "move": "restart", "node": "orders" }));
    seek(&mut day, 30_000);
    send(&mut day, Role::Team, json!({ "type": "act", "move": "offered", "index": 0 }));
    send(
        &mut day,
        Role::Team,
        json!({ "type": "item", "text": "Add <b>a standby</b>", "owner": "" }),
    );
    // No request is open at the moment of the repair.
    assert!(part(&seek(&mut day, 35_000), "history").contains("found a defect and fixed it"));
    let failed = Vec::from_iter(
        row(&mut day, "Unsuccessful requests")
            .iter()
            .map(|cell| cell.split(' ').next().unwrap().parse::<u64>().unwrap()),
    );
    // 20 requests a second fail from 12 s until the repair, or until the exercise ends.
    for (found, seconds) in failed.into_iter().zip([34 - 12, 60 - 12, 25 - 12]) {
        assert!(found.abs_diff(20 * seconds) <= 4, "{found} in {seconds} s");
    }
    // The last requests time out in the interval after the repair.
    assert_eq!(row(&mut day, "Time to mitigate"), ["23 s", "not mitigated", "14 s"]);
    assert!(row(&mut day, "Time to detect")[0].starts_with("8 s"));
    let postmortem = day.postmortem().unwrap();
    let impacts =
        postmortem.steps[0].iter().flat_map(|step| &step.actions).map(|action| action.impact);
    assert_eq!(Vec::from_iter(impacts), [Impact::None, Impact::Helped]);
    for document in [postmortem.to_string(), postmortem.markdown()] {
        assert!(
            document.contains("a standby")
                && !document.contains("<b>a standby")
                && !document.contains("<b>it")
        );
    }
    seek(&mut day, 25_000);
    assert_eq!(row(&mut day, "Time to mitigate")[0], "not mitigated");
}

#[test]
fn an_incident_heals_only_if_the_step_says_so_and_that_is_not_to_the_credit_of_the_team() {
    let mut day = open(&format!("{STEP}heals = ['crash']"), OUTAGE);
    send(&mut day, Role::Team, json!({ "type": "acknowledge" }));
    assert_eq!(row(&mut day, "Time to mitigate"), ["2 s", "2 s"]);
    assert!(day.postmortem().unwrap().markdown().contains("mitigated 0 incidents"));
}

fn built_in(name: &str, designs: &Catalogue) -> Playlist {
    let names = designs.names();
    let text = |name: &str| {
        std::fs::read_to_string(root().join(format!("scenarios/{name}.toml"))).unwrap()
    };
    let open = |file: &str, alternative: Option<&str>| {
        let chosen = alternative.map(wrack_scenario::Override::alternative);
        Ok(read(file, &wrack_scenario::with_overrides(&text(file), chosen.as_slice()), &names)
            .unwrap())
    };
    read_playlist(name, &text(&format!("gamedays/{name}")), &names, open).unwrap()
}

/// What the team has to find in each step: a line of a log, or an entry of the change log.
const EVIDENCE: [(&str, &[&str]); 6] = [
    (
        "bad-deploy",
        &["0 errors in 0 samples", "version 2 stored the price", "dropped the column euros"],
    ),
    ("leaders-go-away", &["with no heartbeat round", "health check: no answer"]),
    ("on-call", &["refused a bid", "to consumer did not arrive", "did not arrive"]),
    (
        "public-incidents",
        &["attempt 3 of a call", "starting an election", "wait for an acknowledgement"],
    ),
    ("stale-and-lost", &["did not arrive", "sent the event of order", "the store is at version"]),
    ("state-recovery", &["has reset the log", "which makes", "machines have no label"]),
];

#[test]
fn tier_ci_every_built_in_step_has_an_answer_evidence_alerts_and_a_runbook_that_helps() {
    let designs = Catalogue::builtin();
    assert_eq!(
        std::fs::read_dir(root().join("scenarios/gamedays")).unwrap().count(),
        EVIDENCE.len()
    );
    for (name, evidence) in EVIDENCE {
        let playlist = built_in(name, &designs);
        assert_eq!(playlist.steps.len(), evidence.len());
        let steps = playlist.steps.clone();
        let mut day = Day::new(playlist, designs.clone()).unwrap();
        for (index, step) in steps.iter().enumerate() {
            assert!(
                !step.exercise.hints.is_empty()
                    && !step.exercise.answer.contains(step.plan.scenario.story.trim()),
                "{name} {index}"
            );
            assert_eq!(
                send(&mut day, Role::Team, json!({ "type": "step", "index": index }))["problem"],
                Value::Null
            );
            let asked =
                json!({ "view": { "search": evidence[index] }, "command": { "type": "look" } });
            let page = serde_json::to_value(day.answer(
                Role::Team,
                serde_json::from_value(asked).unwrap(),
                0,
            ))
            .unwrap();
            assert!(
                part(&page, "inspector").contains(evidence[index]),
                "{name} {index}: {}",
                part(&page, "inspector")
            );
            assert!(page["alerts"].as_str().unwrap().contains("iring"), "{name} {index}");
        }
        for step in day.postmortem().unwrap().steps.into_iter().flatten() {
            let (impact, differences) = step.runbook.unwrap().since(&step.idle);
            assert!(
                matches!(impact, Impact::Helped | Impact::Mixed),
                "{name} {}: {differences:?}",
                step.number
            );
        }
    }
}
