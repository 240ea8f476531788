//! An exercise: what the team is told, what its actions do, and what the post-mortem says.

use serde_json::{Value, json};
use wrack_play::{Day, Flaw, Impact, Mode, Role};
use wrack_runner::Catalogue;
use wrack_scenario::{read, read_playlist};

use super::{part, request};

/// The order service is down from 12 s on. Its file says that it returns at 14 s.
pub(super) const OUTAGE: &str =
    "title = 'Secret title'\nstory = 'Secret story'\nhypothesis = 'Secret hypothesis'
design = { name = 'outbox', relays = 1 }
workload = { name = 'append-set', rate = '20/s', arrivals = 'even' }
client = { attempts = 1, timeout = '100ms' }
phases = { faults = '35s', quiet = '5s' }
[[fault]]\nkind = 'crash'\ntarget = 'orders'\nat = '12s'\nfor = '2s'\n";

pub(super) const STEP: &str = "title = 'A day'\nobjective = 'o'\n[[step]]\nscenario = 's'\nlength = '60s'\nanswer = 'Secret answer'\nhints = ['Secret hint']\n";
pub(super) const RUNBOOK: &str =
    "[[step.action]]\ntitle = 'Replace <b>it</b>'\nkind = 'repair'\ntakes = '4s'\nafter = '3s'\n";

pub(super) fn open(day: &str, scenario: &str) -> Day {
    open_in(Mode::Practice, day, scenario)
}

pub(super) fn open_in(mode: Mode, day: &str, scenario: &str) -> Day {
    open_with(mode, day, |_| scenario)
}

/// `scenario` gives the text of the file with a name.
pub(super) fn open_with<'a>(mode: Mode, day: &str, scenario: impl Fn(&str) -> &'a str) -> Day {
    let designs = Catalogue::builtin();
    let names = designs.names();
    let open = |file: &str, _: Option<&str>| Ok(read("s.toml", scenario(file), &names).unwrap());
    Day::new(read_playlist("day.toml", day, &names, open).unwrap(), designs, mode, None).unwrap()
}

pub(super) fn send(day: &mut Day, role: Role, command: Value) -> Value {
    serde_json::to_value(day.answer(role, request(command), 0)).unwrap()
}

pub(super) fn seek(day: &mut Day, to_ms: u64) -> Value {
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
pub(super) fn row(day: &mut Day, name: &str) -> Vec<String> {
    let markdown = day.postmortem().unwrap().markdown().text;
    let line = markdown.lines().find(|line| line.starts_with(&format!("| {name} |"))).expect(name);
    line.trim_matches('|').split('|').skip(1).map(|cell| cell.trim().to_owned()).collect()
}

#[test]
#[ignore = "slow"]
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

/// The last request that fails in [`OUTAGE`] starts shortly before the repair, and times out after 100 ms.
#[track_caller]
fn assert_ends_with_the_last_request(time_to_mitigate: &str, outage_seconds: f64) {
    let seconds: f64 = time_to_mitigate.strip_suffix(" s").unwrap().parse().unwrap();
    assert!((seconds - outage_seconds).abs() <= 0.11, "{time_to_mitigate}");
}

#[test]
#[ignore = "slow"]
fn the_numbers_of_a_post_mortem_follow_from_the_times_of_the_actions() {
    let mut day = open(&format!("{STEP}{RUNBOOK}"), OUTAGE);
    assert!(day.postmortem().unwrap().markdown().text.contains("Nobody has played"));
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
    // The last requests time out just after the repair.
    let [team, waiting, runbook] = &row(&mut day, "Time to mitigate")[..] else { panic!() };
    assert_ends_with_the_last_request(team, 22.0);
    assert_eq!(waiting, "not mitigated");
    assert_ends_with_the_last_request(runbook, 13.0);
    assert!(row(&mut day, "Time to detect")[0].starts_with("8 s"));
    let postmortem = day.postmortem().unwrap();
    let impacts =
        postmortem.steps[0].iter().flat_map(|step| &step.actions).map(|action| action.impact);
    assert_eq!(Vec::from_iter(impacts), [Impact::None, Impact::Helped]);
    for document in [postmortem.to_string(), postmortem.markdown().text] {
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
#[ignore = "slow"]
fn an_incident_heals_only_if_the_step_says_so_and_that_is_not_to_the_credit_of_the_team() {
    let mut day = open(&format!("{STEP}heals = ['crash']"), OUTAGE);
    send(&mut day, Role::Team, json!({ "type": "acknowledge" }));
    let [team, waiting] = &row(&mut day, "Time to mitigate")[..] else { panic!() };
    assert_ends_with_the_last_request(team, 2.0);
    assert_eq!(team, waiting);
    assert!(day.postmortem().unwrap().markdown().text.contains("mitigated 0 incidents"));
}

#[test]
#[ignore = "slow"]
fn the_check_names_what_keeps_a_step_from_being_an_exercise() {
    let flaws = |day: &str, scenario: &str| {
        Vec::from_iter(open(day, scenario).check().unwrap().iter().map(|(_, flaw)| *flaw))
    };
    assert_eq!(flaws(STEP, OUTAGE), []);
    let unnoticed = "kind = 'clock-step'\noffset = '+1ms'";
    assert_eq!(flaws(STEP, &OUTAGE.replace("kind = 'crash'", unnoticed)), [Flaw::Harmless]);
    assert_eq!(flaws(&format!("{STEP}heals = ['crash']"), OUTAGE), [Flaw::Hopeless]);
    let flaky = SERVICES.replace("workers = 4", "errors = '50%'");
    assert_eq!(flaws(STEP, &flaky), [Flaw::Unhealthy]);
    let silent = SERVICES
        .replace(
            "kind = 'downstream-failure'\nshare = '100%'",
            "kind = 'slow-worker'\ndelay = '200ms'",
        )
        .replace("workers = 4", "");
    assert_eq!(flaws(STEP, &silent), [Flaw::Invisible]);
}

/// Each request calls `backend` up to three times, and all its calls fail from 12 s on.
pub(super) const SERVICES: &str = "workload = { rate = '20/s', arrivals = 'even' }
phases = { faults = '30s', quiet = '5s' }
service.api = { calls = ['backend'], attempts = 3, time = '1ms' }
[service.backend]\ntime = '5ms'\nworkers = 4
[[fault]]\nkind = 'downstream-failure'\nshare = '100%'\ntarget = 'backend'\nat = '12s'\n";

#[test]
#[ignore = "slow"]
fn each_part_of_an_architecture_has_logs_settings_and_charts_of_its_calls() {
    let mut day = open(STEP, SERVICES);
    seek(&mut day, 30_000);
    let mut look = |node: &str, tab: &str| {
        let asked = json!({ "view": { "node": node, "tab": tab } });
        let response = day.answer(Role::Team, serde_json::from_value(asked).unwrap(), 0);
        serde_json::to_value(response).unwrap()
    };
    assert!(part(&look("backend", "log"), "inspector").contains("failed to handle a request"));
    assert!(part(&look("api", "log"), "inspector").contains("attempt 3 of a call to backend"));
    assert!(part(&look("backend", "settings"), "inspector").contains("service.backend.workers"));
    assert!(part(&look("backend", "charts"), "inspector").contains("Request queue"));
    let page = look("api", "charts");
    assert!(part(&page, "inspector").contains("Connection pool"));
    assert!(
        part(&page, "map").contains("class=\"link is-dead\" data-link=\"api\" data-to=\"backend\"")
    );
    // Each of the 20 requests in a second is retried twice. The jitter of the backoff moves a few into the next interval.
    for (html, line) in
        [(part(&page, "board"), "server retries"), (part(&page, "inspector"), "Retries and hedges")]
    {
        let legend = html.rsplit_once(line).unwrap().1.split_once("0 to ").unwrap().1;
        let peak: u64 = legend.split_once("/s").unwrap().0.parse().unwrap();
        assert!((40..=50).contains(&peak), "{line}: {peak}");
    }
}

#[test]
#[ignore = "slow"]
fn the_retries_that_a_design_logs_are_charted() {
    let storm = "title = 't'\nstory = 's'\nhypothesis = 'h'\ndesign = { name = 'retries' }
workload = { name = 'register', rate = '10/s' }\nphases = { faults = '20s', quiet = '5s' }
fault = [{ kind = 'pause', target = 'backend', at = '12s' }]";
    let mut day = open(STEP, storm);
    assert!(part(&seek(&mut day, 30_000), "board").contains("server retries"));
    let before = serde_json::from_value(json!({ "view": { "at_ms": 11_000 } })).unwrap();
    let before = serde_json::to_value(day.answer(Role::Team, before, 0)).unwrap();
    assert!(!part(&before, "board").contains("server retries"));
}
