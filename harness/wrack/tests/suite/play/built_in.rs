//! Every step of the built-in days is worth playing.

use serde_json::{Value, json};
use wrack_play::{ActionEffect, Day, Mode, Role};
use wrack_runner::Catalogue;
use wrack_scenario::{Playlist, bring_in_files, read, read_playlist};

use super::exercise::send;
use super::{commands, part};
use crate::program::root;

fn built_in(name: &str, designs: &Catalogue) -> Playlist {
    let names = designs.names();
    let text = |file: &str| std::fs::read_to_string(root().join("scenarios").join(file)).unwrap();
    let open = |name: &str, alternative: Option<&str>| {
        let beside = |file: &str, _| Ok(text(&format!("training/{file}")));
        let whole = bring_in_files(name, &text(&format!("{name}.toml")), beside).unwrap().text;
        let chosen = alternative.map(wrack_scenario::Override::alternative);
        Ok(read(name, &wrack_scenario::with_overrides(&whole, chosen.as_slice()), &names).unwrap())
    };
    read_playlist(name, &text(&format!("gamedays/{name}.toml")), &names, open).unwrap()
}

/// What the team has to find in each step: a line of a log, or an entry of the change log.
const EVIDENCE: [(&str, &[&str]); 7] = [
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
    ("shop-day", &["own work", "the call to db failed", "the call to search failed"]),
    ("stale-and-lost", &["did not arrive", "sent the event of order", "the store is at version"]),
    ("state-recovery", &["has reset the log", "which makes", "machines have no label"]),
];

/// The team's own way to do what the runbook does, in the day whose buttons would give the answers away.
fn response_without_button(day: &str, step: usize) -> Option<Value> {
    let repair = |node| json!({ "type": "act", "move": "repair", "part": "service", "node": node });
    let promote = json!({ "type": "act", "move": "promote", "node": "db-2" });
    (day == "shop-day").then(|| [repair("payments"), promote, repair("search")][step].clone())
}

/// The runbook takes time for its diagnosis, while the team that presses everything starts at once. One test does all
/// this, because the check and the post-mortem need the same runs.
#[test]
#[ignore = "slow"]
fn tier_all_every_built_in_step_has_evidence_and_its_runbook_beats_waiting_and_pressing_everything()
{
    let designs = Catalogue::builtin();
    assert_eq!(
        std::fs::read_dir(root().join("scenarios/gamedays")).unwrap().count(),
        EVIDENCE.len()
    );
    for (name, evidence) in EVIDENCE {
        let playlist = built_in(name, &designs);
        assert_eq!(playlist.steps.len(), evidence.len());
        let steps = playlist.steps.clone();
        let mut day = Day::new(playlist, designs.clone(), Mode::Exercise, None).unwrap();
        assert_eq!(day.check().unwrap(), [], "{name}");
        for (index, step) in steps.iter().enumerate() {
            assert!(
                !step.exercise.hints.is_empty()
                    && !step.exercise.answer.contains(step.plan.scenario.story.trim()),
                "{name} {index}"
            );
            let opened =
                send(&mut day, Role::Facilitator, json!({ "type": "step", "index": index }));
            assert_eq!(opened["problem"], Value::Null);
            let asked =
                json!({ "view": { "search": evidence[index] }, "command": { "type": "look" } });
            let page = day.answer(Role::Team, serde_json::from_value(asked).unwrap(), 0);
            let page = serde_json::to_value(page).unwrap();
            let log = part(&page, "inspector");
            assert!(log.contains(evidence[index]), "{name} {index}: {log}");
            assert!(page["alerts"].as_str().unwrap().contains("iring"), "{name} {index}");
            let minutes = page["clock"]["pace"].as_str().unwrap().split_once(':').unwrap().0;
            assert!((10..20).contains(&minutes.parse::<u64>().unwrap()), "{name} {index}");
            send(
                &mut day,
                Role::Team,
                json!({ "type": "diagnose", "component": "clients", "kind": "clock" }),
            );
            let buttons = commands(part(&page, "controls")).into_iter();
            let offered = buttons.filter(|command| command["move"] == "offered");
            for command in response_without_button(name, index).into_iter().chain(offered) {
                send(&mut day, Role::Team, command);
            }
        }
        let postmortem = day.postmortem().unwrap();
        assert!(!postmortem.markdown().text.contains("not checked"), "{name}");
        for step in postmortem.steps.into_iter().map(Option::unwrap) {
            assert!(step.actions.iter().any(ActionEffect::is_harmful), "{name} {}", step.number);
            let runbook = step.runbook.unwrap();
            assert!(runbook.beats(&step.idle), "{name} {}", step.number);
            assert!(runbook.beats(&step.team), "{name} {}", step.number);
        }
    }
}
