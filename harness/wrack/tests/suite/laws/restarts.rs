//! Laws about restarts that take time: deploys, rollbacks, and an operator's restarts.

use std::collections::BTreeMap;

use wrack_history::duration::SECOND;

use super::check_law;
use super::operated::{Choices, Results, design_and_load};

/// Designs that can be deployed, each with its keys and the prefix of its instances.
const DEPLOYED: &[(&str, &str, &str)] =
    &[("schema-migration", "bake = '60s'", "app"), ("sessions", "", "web")];
/// Every generated restart is over by then, and so is the load.
const RUN_SECONDS: u64 = 26;

/// What restarts the nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Cause {
    Deploy,
    DeployWithRollback,
    Restart,
    RollBack,
    Set,
}

/// A restart costs the same whenever it happens. Each case runs the same restarts twice: well within the fault phase,
/// and with a fault phase that ends while they are due. Both runs have the same downtime and the same availability.
///
/// Restarts cannot have their full cost after the end of the load, and an action does not outlast the fault phase. Such a
/// run must not pass, and the action must not be done. This does not apply to optional actions, which never block a pass.
#[test]
fn a_restart_costs_the_same_whenever_it_happens() {
    use Cause::{Deploy, DeployWithRollback, Restart, RollBack, Set};
    const CAUSES: [Cause; 5] = [DeployWithRollback, Set, Deploy, RollBack, Restart];
    check_law(0..20, |number, folder| {
        let choices = &mut Choices::new(number);
        let cause = CAUSES[number as usize % CAUSES.len()];
        let is_deploy = matches!(cause, Deploy | DeployWithRollback);
        let (design, keys, prefix) = choices.one_of(DEPLOYED);
        let (mut text, mut nodes) = design_and_load(design, keys, "register", 20);
        nodes.retain(|node| node.starts_with(prefix));
        nodes.truncate(choices.one_of(&[1, 2, 3, 3]));
        text += "[client]\nattempts = 1\n[[slo]]\nmetric = 'availability'\nat_least = '0.01%'\n";
        text += &restarts(cause, &nodes, choices.one_of(&[1, 2, 3]));

        let left_ms = choices.one_of(&[500, 1_200, 2_500, 5_000, 7_000]);
        let faults_ms = 4_000 + left_ms;
        let load_ms = choices.one_of(&[RUN_SECONDS * 1_000, RUN_SECONDS * 1_000, faults_ms + 800]);
        let late = format!(
            "{text}[phases]\nfaults = '{faults_ms}ms'\nquiet = '{}ms'\n",
            load_ms - faults_ms
        );
        let length = if is_deploy { format!("for = '{left_ms}ms'\n") } else { String::new() };
        let early =
            format!("{text}{length}[phases]\nfaults = '{}s'\nquiet = '1s'\n", RUN_SECONDS - 1);
        let early = Results::of(folder, "early", &early, number).ok_or("it is refused")?;
        let late = Results::of(folder, "late", &late, number).ok_or("it is refused")?;

        let full = Downtime::of(&early);
        let room_ms = if is_deploy { load_ms } else { faults_ms };
        if full.until_ns > room_ms * SECOND / 1_000 {
            let is_done = late.result["typed"]["actions"][0]["status"] == "done";
            if is_done || late.result["verdict"] == "valid" {
                return Err(format!("{cause:?}: the run hides that a restart was cut short"));
            }
            return Ok(());
        }
        let found = Downtime::of(&late);
        if found != full {
            return Err(format!("{cause:?}: the nodes have {found:?} instead of {full:?}"));
        }
        let is_as_long = load_ms == RUN_SECONDS * 1_000;
        if is_as_long && late.measured(0) != early.measured(0) {
            let (late, early) = (late.measured(0), early.measured(0));
            return Err(format!("{cause:?}: the availability is {late:?} instead of {early:?}"));
        }
        if is_as_long && late.result["verdict"] != "valid" {
            return Err(format!("{cause:?}: the run does not pass: {}", late.ran));
        }
        Ok(())
    });
}

/// The sections that begin to restart these nodes at 4 s. The last section is left open for more keys.
fn restarts(cause: Cause, nodes: &[String], down_seconds: u64) -> String {
    let target = format!("target = {nodes:?}");
    let deploy = format!("[[fault]]\nkind = 'deploy'\n{target}\nmin_effect = 0");
    let section = match cause {
        Cause::Deploy => deploy,
        Cause::DeployWithRollback => format!("{deploy}\nrollback = true"),
        Cause::Restart => format!("[[action]]\nkind = 'restart'\n{target}"),
        Cause::RollBack => {
            format!("{deploy}\nat = '1s'\ndown = '0s'\n[[action]]\nkind = 'roll-back'")
        }
        Cause::Set => format!("[[action]]\nkind = 'set'\nvariant = 'reference'\n{target}"),
    };
    format!("{section}\nat = '4s'\ndown = '{down_seconds}s'\n")
}

/// How long the nodes of a run were down.
#[derive(Debug, Default, PartialEq, Eq)]
struct Downtime {
    total_ns: u64,
    /// When the last of them came back up.
    until_ns: u64,
}

impl Downtime {
    fn of(results: &Results) -> Self {
        let mut downtime = Self::default();
        let mut crashes = BTreeMap::new();
        for record in results.result["facts"].as_array().unwrap() {
            let node = record["node"].as_u64().unwrap();
            let ns = record["ns"].as_u64().unwrap();
            if record["fact"] == "crashed" {
                crashes.insert(node, ns);
            } else if record["fact"].get("booted").is_some()
                && let Some(crashed_ns) = crashes.remove(&node)
            {
                downtime.total_ns += ns - crashed_ns;
                downtime.until_ns = ns;
            }
        }
        assert!(downtime.total_ns > 0, "no node was down: {}", results.ran);
        downtime
    }
}
