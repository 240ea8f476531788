//! Days that Wrack generates from an architecture.

use std::collections::BTreeSet;

use serde_json::json;
use wrack_play::{Role, generate};
use wrack_runner::Catalogue;
use wrack_scenario::read;

use super::exercise::{open, row, send};

const ARCHITECTURE: &str = "workload.rate = '15/s'
balancer.lb = { to = 'api', timeout = '2s' }
service.api = { replicas = 2, time = '2ms', calls = ['prices'], timeout = '1s' }
external.prices.time = '10ms'";

#[test]
fn tier_ci_each_seed_gives_its_own_day_which_passes_the_check_and_hides_its_answer() {
    let designs = Catalogue::builtin();
    let scenario = read("a.toml", ARCHITECTURE, &designs.names()).unwrap();
    let mut titles = BTreeSet::new();
    for seed in 0..3 {
        let files = generate(&scenario, &designs, seed).unwrap();
        let mut day = open(&files.playlist, &files.incident);
        assert_eq!(day.check().unwrap(), [], "{seed}");
        let page = send(&mut day, Role::Team, json!({ "type": "acknowledge" })).to_string();
        let step = day.postmortem().unwrap().steps.remove(0).unwrap();
        assert!(step.runbook.unwrap().mitigates(&step.idle), "{seed}");
        assert!(
            !page.contains(&step.title) && !page.contains(&step.runbook_actions[0].1),
            "{seed}"
        );
        assert!(step.answer.contains("Made it worse"), "{}", step.answer);
        let hidden = json!({ "type": "act", "move": "offered", "index": 2 });
        assert!(!send(&mut day, Role::Team, hidden)["problem"].is_null());
        let fault = &toml::from_str::<serde_json::Value>(&files.incident).unwrap()["fault"][0];
        let kind = wrack_scenario::FailureKind::of_fault(fault["kind"].as_str().unwrap());
        send(
            &mut day,
            Role::Team,
            json!({ "type": "diagnose", "component": fault["target"], "kind": kind }),
        );
        assert_eq!(row(&mut day, "Diagnosis")[0], "correct", "{seed}");
        titles.insert(step.title);
    }
    assert_eq!(titles.len(), 3);
    let [once, again] = [(); 2].map(|()| generate(&scenario, &designs, 0).unwrap());
    assert_eq!((once.playlist, once.incident), (again.playlist, again.incident));
}

#[test]
fn an_architecture_that_fails_without_a_fault_gets_no_day() {
    let designs = Catalogue::builtin();
    let text = format!("{ARCHITECTURE}\nexternal.prices.errors = '30%'");
    let scenario = read("a.toml", &text, &designs.names()).unwrap();
    assert!(generate(&scenario, &designs, 0).err().unwrap().contains("before the incident"));
}
