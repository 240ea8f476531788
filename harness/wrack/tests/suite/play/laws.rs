//! Laws of the post-mortem, on generated incidents and sessions.

use serde_json::json;
use wrack_history::digest::Digest;
use wrack_history::duration::SECOND;
use wrack_play::{Finding, Impact, Mitigation, PlayedStep, Role};

use super::exercise::{STEP, open, row, seek, send};
use super::{commands, has_all_cases, part};

/// A fault that lasts until it is repaired, at a node without which the system cannot serve its users.
struct Incident {
    scenario: String,
    node: &'static str,
    part: &'static str,
}

fn pick<T: Copy>(case: u64, purpose: &str, values: &[T]) -> T {
    values[(Digest::of(&(case, purpose)) % values.len() as u64) as usize]
}

/// Even cases have a design, and odd ones an architecture that can fail requests without any fault.
fn incident(case: u64) -> Incident {
    let timeout = pick(case, "timeout", &["100ms", "1s", "5s"]);
    let attempts = pick(case, "attempts", &[1, 2]);
    let rate = pick(case, "rate", &[10, 20, 30]);
    let at = pick(case, "at", &["10s", "12500ms", "15s"]);
    let errors = pick(case, "errors", &[0, 1, 3]);
    let faults = [("crash", "host"), ("pause", "host"), ("partition", "network")];
    let (kind, part) = pick(case, "fault", &faults);
    let (node, system) = if case.is_multiple_of(2) {
        let design = "design = { name = 'outbox', relays = 1 }\nworkload.name = 'append-set'";
        ("orders", design.to_owned())
    } else {
        let api = "service.api = { calls = ['backend'], timeout = '500ms' }";
        ("backend", format!("{api}\nservice.backend = {{ time = '5ms', errors = '{errors}%' }}"))
    };
    let scenario = format!(
        "title = 't'\nstory = 's'\nhypothesis = 'h'\nseed = {case}\n{system}\nworkload.rate = '{rate}/s'
client = {{ timeout = '{timeout}', attempts = {attempts} }}\nphases = {{ faults = '20s', quiet = '15s' }}
fault = [{{ kind = '{kind}', target = '{node}', at = '{at}' }}]"
    );
    Incident { scenario, node, part }
}

fn cases() -> impl Iterator<Item = (u64, Incident)> {
    let count = if has_all_cases() { 40 } else { 6 };
    (0..count).map(|case| (case, incident(case)))
}

/// Plays a step of 100 s with repairs of these parts, each this long after the call.
fn played(incident: &Incident, repairs: &[(u64, &str)]) -> PlayedStep {
    let mut day = open(&STEP.replace("60s", "100s"), &incident.scenario);
    let called = send(&mut day, Role::Team, json!({ "type": "acknowledge" }));
    for (after_ms, part) in repairs {
        seek(&mut day, called["clock"]["now_ms"].as_u64().unwrap() + after_ms);
        let repair =
            json!({ "type": "act", "move": "repair", "part": part, "node": incident.node });
        assert!(send(&mut day, Role::Team, repair)["problem"].is_null());
    }
    assert_eq!(row(&mut day, "Time to mitigate")[1], "not mitigated", "{}", incident.scenario);
    day.postmortem().unwrap().steps.remove(0).unwrap()
}

#[test]
#[ignore = "slow"]
fn neither_waiting_nor_a_needless_action_mitigates_a_lasting_outage() {
    for (case, incident) in cases() {
        let step = played(&incident, &[(0, "clock")]);
        assert_eq!(step.team.mitigated_ns(), None, "{case}");
        assert_eq!(step.actions[0].impact, Impact::None, "{case}");
    }
}

#[test]
#[ignore = "slow"]
fn a_repair_helps_from_its_effect_on_and_an_earlier_one_is_never_worse() {
    for (case, incident) in cases() {
        let takes_ns = if incident.part == "host" { 20 * SECOND } else { 10 * SECOND };
        let delays_ms = [pick(case, "early", &[0, 1_300]), pick(case, "late", &[4_000, 15_000])];
        let [early, late] =
            delays_ms.map(|after_ms| played(&incident, &[(after_ms, incident.part)]));
        for step in [&early, &late] {
            let effect_ns = step.actions[0].at_ns + takes_ns;
            let mitigated_ns = step.team.mitigated_ns().expect(&incident.scenario);
            // A request can take two attempts of 5 s.
            assert!(
                (effect_ns..effect_ns + 13 * SECOND).contains(&mitigated_ns),
                "{case}: {mitigated_ns}"
            );
            assert!(step.team.mitigates(&step.idle), "{case}");
            assert!(step.actions[0].effect().starts_with("Helped"), "{case}");
        }
        assert!(early.team.mitigated_ns() <= late.team.mitigated_ns(), "{case}");
        assert!(!late.team.beats(&early.team), "{case}");
    }
}

#[test]
fn an_incident_that_pauses_is_not_mitigated_before_the_action_that_keeps_it_away() {
    // The replica fails for a moment at 10 s, and again at 40 s.
    let scenario = "workload.rate = '20/s'\nphases = { faults = '50s', quiet = '5s' }
balancer.lb.to = 'api'\nservice.api = { replicas = 2, time = '5ms' }
fault = [{ kind = 'downstream-failure', target = 'api-1', share = '100%', at = '10s', for = '3s', every = '30s', times = 2 }]";
    let mut day = open(&format!("{STEP}heals = ['downstream-failure']"), scenario);
    seek(&mut day, 29_000);
    send(&mut day, Role::Team, json!({ "type": "act", "move": "drain", "node": "api-1" }));
    assert_eq!(row(&mut day, "Time to mitigate")[0], "20 s");
}

#[test]
fn an_outage_that_goes_on_without_the_fault_is_not_mitigated() {
    // From 15 s on, the load is twice what the service can handle.
    let scenario = "workload.rate = ['10/s', { at = '15s', to = '40/s' }]
phases = { faults = '20s', quiet = '5s' }\nservice.api = { time = '50ms', workers = 1, queue = 4 }
fault = [{ kind = 'downstream-failure', target = 'api', share = '100%', at = '10s', for = '1s' }]";
    let mut day = open(&format!("{STEP}heals = ['downstream-failure']"), scenario);
    send(&mut day, Role::Team, json!({ "type": "acknowledge" }));
    assert_eq!(row(&mut day, "Time to mitigate"), ["not mitigated"; 2]);
}

#[test]
fn only_the_links_of_a_failing_replica_are_coloured() {
    let scenario = "workload = { rate = '40/s', mix = { get = 1, put = 1 } }
phases = { faults = '20s', quiet = '2s' }\nbalancer.lb = { to = 'api', timeout = '2s' }
[service.api]\nreplicas = 3\ntime = '2ms'\ntimeout = '500ms'
endpoint = { get.calls = [{ read = 'db' }], put.calls = [{ write = 'db' }] }\n[store.db]\nreplicas = 1";
    for (node, keys) in [
        ("api-1", "kind = 'downstream-failure'\nshare = '50%'"),
        ("api-2", "kind = 'crash'"),
        ("api-3", "kind = 'pause'"),
        ("db-1", "kind = 'crash'"),
        ("db-1", "kind = 'partition'"),
    ] {
        let fault = format!("[[fault]]\n{keys}\ntarget = '{node}'\nat = '10s'");
        let mut day = open(&STEP.replace("60s", "20s"), &format!("{scenario}\n{fault}"));
        seek(&mut day, 20_000);
        let mut coloured = Vec::new();
        for at_ms in [11_000, 13_000, 19_000] {
            let past = serde_json::from_value(json!({ "view": { "at_ms": at_ms } })).unwrap();
            let page = serde_json::to_value(day.answer(Role::Team, past, 0)).unwrap();
            let links = part(&page, "map").split("class=\"link is-").skip(1);
            let links = links.filter(|link| link.starts_with("dead") || link.starts_with("lossy"));
            coloured.extend(links.map(|link| link.split('>').next().unwrap().to_owned()));
        }
        // The API passes the database's errors on to the balancer, and the balancer passes errors on to the clients.
        coloured.retain(|link| !link.contains("clients"));
        let is_to_blame =
            |link: &String| link.contains(node) || node == "db-1" && link.contains("lb");
        assert!(coloured.iter().any(|link| link.contains(node)), "{fault}");
        assert!(coloured.iter().all(is_to_blame), "{fault}: {coloured:?}");
    }
}

/// From 10 s on, this node fails every request.
fn failing(node: &str) -> wrack_play::Day {
    let scenario = format!(
        "workload.rate = '40/s'\nphases = {{ faults = '60s', quiet = '2s' }}
balancer.lb = {{ to = 'api', timeout = '1s', health = {{ every = '1s', timeout = '500ms' }} }}
service.api = {{ replicas = 3, time = '2ms' }}
fault = [{{ kind = 'downstream-failure', target = '{node}', share = '100%', at = '10s' }}]"
    );
    let mut day = open(&STEP.replace("answer = 'Secret answer'", ""), &scenario);
    seek(&mut day, 25_000);
    day
}

#[test]
fn the_link_of_the_clients_is_red_when_all_their_requests_fail() {
    let mut day = failing("lb");
    for (at_ms, is_red) in [(9_000, false), (15_000, true), (24_000, true)] {
        let past = serde_json::from_value(json!({ "view": { "at_ms": at_ms } })).unwrap();
        let page = serde_json::to_value(day.answer(Role::Team, past, 0)).unwrap();
        assert_eq!(part(&page, "map").contains("class=\"link is-dead"), is_red, "{at_ms} ms");
    }
}

#[test]
fn an_action_that_helps_alone_keeps_its_credit_whatever_follows() {
    let repair = json!({ "type": "act", "move": "repair", "part": "service", "node": "api-3" });
    let restart = json!({ "type": "act", "move": "restart", "node": "api-3" });
    for first in ["drain", "isolate"] {
        for later in [None, Some(&repair), Some(&restart)] {
            let mut day = failing("api-3");
            let first = json!({ "type": "act", "move": first, "node": "api-3" });
            for command in [&first].into_iter().chain(later) {
                assert!(send(&mut day, Role::Team, command.clone())["problem"].is_null());
            }
            let step = day.postmortem().unwrap().steps.remove(0).unwrap();
            assert_eq!(step.actions[0].impact, Impact::Helped, "{first} before {later:?}");
            assert!(step.answer.starts_with("What failed: downstream-failure"), "{}", step.answer);
        }
    }
}

#[test]
fn a_surge_does_not_make_a_failed_request_cheaper() {
    let spent = |has_surge: bool| {
        let mut day = failing("api-3");
        if has_surge {
            let page = send(&mut day, Role::Facilitator, serde_json::Value::Null);
            let offered = commands(part(&page, "controls"));
            let surge = offered.iter().find(|command| command["move"] == "surge").unwrap();
            send(&mut day, Role::Facilitator, surge.clone());
        }
        send(&mut day, Role::Team, json!({ "type": "acknowledge" }));
        let mut number = |name: &str| {
            let cell = row(&mut day, name).remove(0).replace(',', "");
            cell.split([' ', '%']).next().unwrap().parse::<f64>().unwrap()
        };
        number("Error budget spent") / number("Unsuccessful requests")
    };
    let ratio = spent(true) / spent(false);
    assert!((0.95..1.05).contains(&ratio), "{ratio}");
}

#[test]
fn a_single_failure_long_after_an_outage_does_not_move_its_end() {
    let outage = "workload = { rate = '20/s', arrivals = 'even', clients = 1 }\nclient.attempts = 1
phases = { faults = '60s', quiet = '2s' }\nservice.api.time = '1ms'";
    let time_to_mitigate = |windows: &[(u64, &str)]| {
        let fault = |(at, length): &(u64, &str)| {
            format!(
                "\n[[fault]]\nkind = 'downstream-failure'\ntarget = 'api'\nshare = '100%'\nat = '{at}ms'\nfor = '{length}'\nmin_effect = 0"
            )
        };
        let scenario = outage.to_owned() + &String::from_iter(windows.iter().map(fault));
        let mut day = open(&format!("{STEP}heals = ['downstream-failure']"), &scenario);
        send(&mut day, Role::Team, json!({ "type": "acknowledge" }));
        row(&mut day, "Time to mitigate").remove(0)
    };
    let alone = time_to_mitigate(&[(10_000, "3s")]);
    let expected = ["1 failure", "2 failures"]
        .map(|failures| format!("{alone} (not counting {failures} much later)"));
    for at in [25_000, 41_000, 59_000] {
        // A window as long as the period of the load has up to two requests. If it has none, the next one has some.
        let mut times =
            (0..2).map(|step| time_to_mitigate(&[(10_000, "3s"), (at + 50 * step, "50ms")]));
        let time = times.find(|time| *time != alone).unwrap();
        assert!(expected.contains(&time), "{time}");
    }
    assert_eq!(time_to_mitigate(&[(10_000, "3s"), (59_000, "500ms")]), "not mitigated");
}

#[test]
fn every_injected_fault_is_a_correct_diagnosis_from_its_injection_on() {
    let answers = [
        ("crash", "consumer", "host"),
        ("pause", "consumer", "host"),
        ("slow-disk", "consumer", "disk"),
        ("step-clock", "consumer", "clock"),
        ("surge", "clients", "load"),
    ];
    let open = || open(&STEP.replace("60s", "35s"), super::exercise::OUTAGE);
    let selected = serde_json::from_value(json!({ "view": { "node": "consumer" } })).unwrap();
    let page = serde_json::to_value(open().answer(Role::Facilitator, selected, 0)).unwrap();
    let offered = commands(part(&page, "controls"));
    for (fault, component, kind) in answers {
        let mut day = open();
        let diagnosis = json!({ "type": "diagnose", "component": component, "kind": kind });
        let finding =
            |day: &mut wrack_play::Day| day.postmortem().unwrap().steps.remove(0).unwrap().finding;
        send(&mut day, Role::Team, diagnosis.clone());
        seek(&mut day, 20_000);
        let inject = offered.iter().find(|command| command["move"] == fault).unwrap();
        send(&mut day, Role::Facilitator, inject.clone());
        assert!(finding(&mut day) < Finding::RightKind, "{fault}");
        send(&mut day, Role::Team, diagnosis);
        assert_eq!(finding(&mut day), Finding::Injected, "{fault}");
    }
}

#[test]
fn a_failover_that_loses_data_has_restored_the_service_and_lost_data() {
    let scenario = "workload = { rate = '40/s', keys = 300, mix = { get = 9, put = 1 } }
phases = { faults = '20s', quiet = '5s' }\nstore.db = { replicas = 1, lag = '3s' }
fault = [{ kind = 'crash', target = 'db-1', at = '10s' }]
service.api.timeout = '5s'
[service.api.endpoint]
get = { calls = [{ read = 'db' }], promises.bounded-staleness = '5s' }
put = { calls = [{ write = 'db' }], promises.no-lost-writes = true }";
    let mut day = open(STEP, scenario);
    send(&mut day, Role::Team, json!({ "type": "act", "move": "promote", "node": "db-2" }));
    let times = row(&mut day, "Time to mitigate");
    assert!(times[0].starts_with("partly mitigated (the service recovered after"), "{times:?}");
    assert!(times[0].contains("data was lost") && times[1] == "not mitigated", "{times:?}");
    let mut postmortem = day.postmortem().unwrap();
    assert!(postmortem.markdown().text.contains("restored the service, but not the data"));
    let step = postmortem.steps.remove(0).unwrap();
    let effect_ns = step.actions[0].at_ns + 2 * SECOND;
    let soon = effect_ns..effect_ns + 10 * SECOND;
    assert!(matches!(step.team.recovery, Mitigation::At(ns) if soon.contains(&ns)), "{times:?}");
}
