//! Days that Wrack generates from an architecture.

use std::collections::BTreeSet;

use serde_json::json;
use wrack_play::{Finding, Mode, Role, generate};
use wrack_runner::Catalogue;
use wrack_scenario::read;

use super::exercise::{open_with, send};

const ARCHITECTURE: &str = "workload.rate = '15/s'
balancer.lb = { to = 'api', timeout = '2s' }
service.api = { replicas = 2, time = '2ms', calls = ['prices'], timeout = '1s' }
external.prices.time = '10ms'";

#[test]
#[ignore = "slow"]
fn each_seed_gives_its_own_day_which_passes_the_check_and_hides_its_answer() {
    let designs = Catalogue::builtin();
    let scenario = read("a.toml", ARCHITECTURE, &designs.names()).unwrap();
    let mut titles = BTreeSet::new();
    for seed in 0..3 {
        let files = generate(&scenario, &designs, seed).unwrap();
        let incident =
            |file: &str| &*files.incidents.iter().find(|(name, _)| name == file).unwrap().1;
        let mut day = open_with(Mode::Practice, &files.playlist, incident);
        assert_eq!(day.check().unwrap(), [], "{seed}");
        let mut faults = Vec::new();
        for (index, (_, text)) in files.incidents.iter().enumerate() {
            let page = send(&mut day, Role::Team, json!({ "type": "step", "index": index }));
            let hidden = json!({ "type": "act", "move": "offered", "index": 2 });
            assert!(!send(&mut day, Role::Team, hidden)["problem"].is_null());
            let fault = toml::from_str::<serde_json::Value>(text).unwrap()["fault"][0].take();
            let kind = wrack_scenario::FailureKind::of_fault(fault["kind"].as_str().unwrap());
            let diagnosis =
                json!({ "type": "diagnose", "component": fault["target"], "kind": kind });
            send(&mut day, Role::Team, diagnosis);
            let step = day.postmortem().unwrap().steps.remove(index).unwrap();
            assert!(step.runbook.unwrap().mitigates(&step.idle), "{seed}");
            for secret in [&step.title, &step.runbook_actions[0].1] {
                assert!(!page.to_string().contains(secret), "{seed}");
            }
            assert!(step.answer.contains("Made it worse"), "{}", step.answer);
            assert_eq!(step.finding, Finding::Right, "{seed}");
            titles.extend((index == 0).then_some(step.title));
            faults.push(fault);
        }
        assert!(faults.len() >= 2, "{seed}");
        for key in ["kind", "target"] {
            let values = BTreeSet::from_iter(faults.iter().map(|fault| fault[key].as_str()));
            assert_eq!(values.len(), faults.len(), "{seed}");
        }
    }
    assert_eq!(titles.len(), 3);
    let [once, again] = [(); 2].map(|()| generate(&scenario, &designs, 0).unwrap());
    assert_eq!((once.playlist, once.incidents), (again.playlist, again.incidents));
}

#[test]
#[ignore = "slow"]
fn an_architecture_that_fails_without_a_fault_gets_no_day() {
    let designs = Catalogue::builtin();
    let text = format!("{ARCHITECTURE}\nexternal.prices.errors = '30%'");
    let scenario = read("a.toml", &text, &designs.names()).unwrap();
    assert!(generate(&scenario, &designs, 0).err().unwrap().contains("before the incident"));
}
