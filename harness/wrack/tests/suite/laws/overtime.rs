//! Late is not lost: a promise that an architecture has broken stays broken, however long the run waits at its end.

use wrack_history::Verdict;
use wrack_runner::{Case, Catalogue, RunRequest};
use wrack_sim::chance::{Purpose, Stream};

use super::{Coverage, check_law, check_partial_law};

/// A case without an anomaly says nothing about the law.
fn check(text: &str, seed: u64) -> Result<Coverage, String> {
    let catalogue = Catalogue::builtin();
    let scenario = &wrack_scenario::read("case.toml", text, &catalogue.names()).unwrap();
    let case = Case { scenario, design: catalogue.of(scenario), variant: &scenario.variants[0] };
    let [usual, patient] = [false, true].map(|has_overtime| {
        let judged = RunRequest { has_overtime, ..RunRequest::new(case, seed) }.execute_and_judge();
        let broken = judged.judgements.into_iter().filter(|one| one.verdict == Verdict::Invalid);
        Vec::from_iter(broken.map(|one| one.code))
    });
    match usual.iter().find(|code| !patient.contains(code)) {
        Some(code) => Err(format!("{code} holds with overtime:\n{text}")),
        None if usual.is_empty() => Ok(Coverage::Skipped),
        None => Ok(Coverage::Tested),
    }
}

#[test]
#[ignore = "slow"]
fn waiting_longer_repairs_no_weakness() {
    check_law(0..13, |number, _| check(&super::causes::with_weakness(number), number).map(drop));
}

#[test]
#[ignore = "slow"]
fn waiting_longer_repairs_no_request_that_stopped_halfway() {
    check_partial_law(0..24, |number, _| {
        let stream = &mut Stream::new(number, Purpose::Swarm, 142, 0);
        let mut pick = |choices: &[&'static str]| *stream.pick(choices).unwrap();
        let store = pick(&[
            "workers = 2",
            "replicas = 1\nlag = '5s'",
            "replicas = 1\nfailover_after = '500ms'",
            "replicas = 2\nfailover_after = '20s'\nreplication = 'sync'",
        ]);
        let fault = pick(&[
            "kind = 'pause'",
            "kind = 'crash'",
            "kind = 'partition'\nshape = 'isolate'",
            "kind = 'slow-worker'\ndelay = '3s'",
        ]);
        let timeout = pick(&["200ms", "5s"]);
        let text = format!(
            "workload = {{ rate = '20/s', keys = 50 }}\n\
             phases = {{ faults = '4s', quiet = '2s', beyond_model = true }}\n\
             [external.card]\neffects = true\n\
             [store.db]\ndata = 'set'\n{store}\n\
             [service.api]\ntimeout = '{timeout}'\n\
             calls = ['card', {{ write = 'db' }}]\npromises.all-or-nothing = true\n\
             [[fault]]\n{fault}\ntarget = 'db-1'\nat = '2s'\nfor = '2s'"
        );
        check(&text, number)
    });
}
