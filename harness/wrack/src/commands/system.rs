//! Runs real systems instead of designs: `--system`.

#![cfg_attr(not(feature = "systems"), allow(unused, reason = "it only serves `if_built!`"))]

/// `Ok` with a value that only a program with the feature `systems` can compute, or else an error that names the feature.
macro_rules! if_built {
    ($value:expr) => {{
        #[cfg(feature = "systems")]
        let value = Ok::<_, Failure>($value);
        #[cfg(not(feature = "systems"))]
        let value = Err(Failure::usage(wrack_history::built_without!("systems")));
        value
    }};
}

pub mod compose;
#[cfg(feature = "systems")]
mod debugger;
mod description;
mod images;
mod placement;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use clap::ValueEnum;
pub use description::{all, read as read_system, system_of};
pub use placement::Placement;
use wrack_history::{Run, SmolStr, shell};
use wrack_runner::{Case, Catalogue};
use wrack_scenario::{Scenario, Subject, System};

use super::rerun::scenario_of;
use crate::cli;
use crate::exit::{Exit, Failure};

/// Returns the run if the system started.
///
/// Errors: the system did not start. If a member exited, the message contains its last log lines.
pub fn started(run: Run) -> Result<Run, Failure> {
    run.refusal.clone().map_or(Ok(run), |refusal| Err(refusal.into()))
}

/// These options as a command line has them, each after a space.
pub fn flags(cli::Running { system, time, no_isolation, allow }: &cli::Running) -> String {
    let system = system.iter().map(|path| format!(" --system {}", shell::word(path.display())));
    let time =
        time.and_then(|time| Some(format!(" --time {}", time.to_possible_value()?.get_name())));
    let allowed = allow.iter().map(|host| format!(" --allow {}", shell::word(host)));
    system
        .chain(time)
        .chain(no_isolation.then(|| " --no-isolation".into()))
        .chain(allowed)
        .collect()
}

/// Whether this program repeats the beginning of an outer one, which has printed its messages already.
pub fn is_repeated() -> bool {
    if_built!(wrack_isolated_hosts::is_inside()).unwrap_or(false)
}

/// The programs of a result that are not the same files any more.
pub fn changed_programs(result: &Run, scenario: &Scenario) -> BTreeSet<SmolStr> {
    let Some(system) = scenario.system() else { return BTreeSet::new() };
    if_built!(wrack_cluster::launcher::supervised::changed_programs(result, system))
        .unwrap_or_default()
}

/// The processor time of the runs in virtual time that have ended.
pub fn supervised_cpu_time() -> Duration {
    if_built!(wrack_cluster::launcher::supervised::cpu_time()).unwrap_or_default()
}

/// The CPU time of this thread, and of the runs in virtual time that it has completed.
pub fn thread_cpu_time() -> Duration {
    let supervised: Duration =
        if_built!(wrack_cluster::launcher::supervised::thread_cpu_time()).unwrap_or_default();
    supervised + cpu_time::ThreadTime::now().as_duration()
}

/// Lines about the snapshots that runs in virtual time could not use. Verbose ones also tell what they have used.
pub fn snapshots(is_verbose: bool) -> String {
    if_built!(wrack_cluster::launcher::supervised::snapshots(is_verbose)).unwrap_or_default()
}

/// The most threads that one of Maelstrom's programs has had.
pub fn threads_max() -> usize {
    if_built!(wrack_cluster::launcher::system::threads_max()).unwrap_or(0)
}

/// Starts the system of a case, and returns the exchanges of its smoke test.
///
/// Errors: the case has no smoke test, its system does not start, or its description does not fit it.
pub fn smoke_test(case: Case<'_>, seed: u64) -> Result<String, Failure> {
    if !case.design.abilities.has_smoke_test {
        let message = "--rehearse needs a running system with `[system.client]`: add --system";
        return Err(Failure::usage(message));
    }
    if_built!(wrack_cluster::launcher::system::smoke_test(case, seed).map_err(Failure::from)?)
}

/// Verifies that the system of a case starts, before a sweep that begins with this seed.
///
/// Errors: it does not, or its description does not fit it.
pub fn smoke_test_for_sweep(case: Case<'_>, seed: u64) -> Result<(), Failure> {
    if_built!(
        wrack_cluster::launcher::system::smoke_test_for_sweep(case, seed).map_err(Failure::from)?
    )
}

/// Runs a case up to a time, and then a command. Returns why that did not end, if so, and whether it succeeded.
///
/// Errors: the run did not get there.
pub fn visit(
    case: Case<'_>,
    seed: u64,
    at_ns: u64,
    command: &str,
) -> Result<(String, bool), Failure> {
    if_built!({
        let visited = wrack_cluster::launcher::supervised::visit(case, seed, at_ns, command)
            .map_err(Failure::from)?;
        (visited.output, visited.is_ok)
    })
}

/// Repeats a run for gdb. `stored` is the trace hash of its result, if it has one.
///
/// Errors: the options do not fit the run.
pub fn debug(
    case: Case<'_>,
    seed: u64,
    stored: Option<&str>,
    options: &cli::Replay,
) -> Result<Exit, Failure> {
    if_built!(debugger::debug(case, seed, stored, options)?)
}

/// Judges the stored history of a running system again.
///
/// Errors: the result does not contain its scenario and its system, or they cannot be read any more.
pub fn stored(designs: &Catalogue, result: &Run) -> Result<Run, Failure> {
    let scenario = scenario_of(result, &result.scenario_source, designs)?;
    let system = system_of(result, designs)?.or_else(|| scenario.system().cloned());
    let system = system.ok_or_else(|| Failure::input("the result does not describe its system"))?;
    let scenario = fitted(&scenario, Subject::new(system, PathBuf::new()), designs)?;
    let designs = with_systems(designs, [&scenario]);
    let case =
        Case { scenario: &scenario, design: designs.of(&scenario), variant: &scenario.variants[0] };
    if_built!(wrack_cluster::launcher::system::judge_again(
        case,
        result,
        wrack_store::doubts::recorded(case, result)
    ))
}

/// A scenario, or that of a result, and the designs to repeat its run: with its system, if that took the place of a design.
///
/// Errors: the runs of its system do not repeat, or it does not fit the scenario.
pub fn again(
    designs: &Catalogue,
    scenario: Scenario,
    result: Option<&Run>,
) -> Result<(Catalogue, Scenario), Failure> {
    let stored = result.map(|result| system_of(result, designs)).transpose()?.flatten();
    let Some(system) = stored.or_else(|| scenario.system().cloned()) else {
        return Ok((designs.clone(), scenario));
    };
    if !system.abilities().repeats {
        let message = "a run in real time cannot be repeated: use `wrack run`";
        return Err(Failure::usage(format!("{}: {}", scenario.path, shell::named(message))));
    }
    let subject = Subject::new(description::equipped(system)?, PathBuf::new());
    let mut scenario = fitted(&scenario, subject, designs)?;
    Ok((with_programs(designs, std::slice::from_mut(&mut scenario)), scenario))
}

/// Adds the systems of scenarios whose runs can be repeated. A second process may run them in another working folder, so
/// their paths become absolute.
pub fn with_programs(designs: &Catalogue, scenarios: &mut [Scenario]) -> Catalogue {
    for subject in scenarios.iter_mut().filter_map(|scenario| scenario.subject.as_mut()) {
        let path = &mut Arc::make_mut(subject).system.path;
        *path = std::path::absolute(&path).unwrap_or(path.clone());
    }
    let repeats = |system: &System| system.abilities().repeats;
    with_systems(designs, scenarios.iter().filter(|one| one.system().is_some_and(repeats)))
}

/// The designs, and the systems of these scenarios.
fn with_systems<'a>(
    designs: &Catalogue,
    scenarios: impl IntoIterator<Item = &'a Scenario>,
) -> Catalogue {
    let systems = scenarios.into_iter().filter_map(Scenario::system);
    if_built!(systems.fold(designs.clone(), wrack_cluster::launcher::register))
        .unwrap_or_else(|_| designs.clone())
}

/// The scenario with this system in the place of its design.
///
/// Errors: the scenario depends on something that the system does not support.
pub fn fitted(
    scenario: &Scenario,
    subject: Subject,
    designs: &Catalogue,
) -> Result<Scenario, Failure> {
    let unfit = |reasons: Vec<String>| {
        let lines = reasons.iter().map(|reason| format!("{}: {reason}", scenario.path));
        Failure::input(lines.collect::<Vec<_>>().join("\n"))
    };
    if_built!(
        wrack_cluster::launcher::system::fit(scenario, subject, designs)
            .map_err(|why| unfit(why.0))?
    )
}

#[cfg(all(test, feature = "systems"))]
mod tests {
    use std::collections::BTreeSet;
    use std::path::PathBuf;

    use wrack_cluster::launcher::system::fit;
    use wrack_history::Target;
    use wrack_runner::Catalogue;
    use wrack_runner::swarm::draw;
    use wrack_scenario::{Scenario, Subject};

    use crate::commands::files;
    use crate::exit::Exit;
    use crate::source::HELPERS;

    fn check(mut scenario: Scenario) {
        let sent = serde_json::to_vec(&scenario).unwrap();
        let received: Scenario = serde_json::from_slice(&sent).unwrap();
        // `Debug` does not show secrets.
        assert_eq!(received.subject, scenario.subject);
        (scenario.source, scenario.swarm, scenario.loads, scenario.defaults) = Default::default();
        (scenario.slos, scenario.alert, scenario.minimum) = Default::default();
        scenario.variants.iter_mut().for_each(|variant| variant.follows.clear());
        assert_eq!(format!("{received:?}"), format!("{scenario:?}"));
    }

    #[test]
    fn another_process_receives_all_that_a_run_needs() {
        let designs = Catalogue::builtin();
        let names = designs.names();
        // An architecture has no real programs, so it never runs in another process.
        let built_in = files::all_scenarios(&names).unwrap().into_iter();
        built_in.filter(|scenario| scenario.architecture.is_none()).for_each(check);
        for mut system in super::all(&designs) {
            system.helpers = HELPERS;
            system.secrets.fetch(|_| Some("a password".into())).unwrap();
            system.secrets.hide("another password", "{token}");
            let text = wrack_scenario::search_of_system(&system, &names).unwrap();
            let given = wrack_scenario::Given { system: Some(&system), ..Default::default() };
            let scenario = wrack_scenario::read_for("a.toml", &text, &names, given).unwrap();
            check(fit(&scenario, Subject::new(system, PathBuf::from("out")), &designs).unwrap());
        }
    }

    #[test]
    fn a_search_aims_no_fault_at_a_spared_member() {
        let designs = Catalogue::builtin();
        let names = designs.names();
        let mut system = super::all(&designs).into_iter().find(|one| one.name == "etcd").unwrap();
        system.search.spared.insert("n2".into());
        let text = wrack_scenario::search_of_system(&system, &names).unwrap();
        let given = wrack_scenario::Given { system: Some(&system), ..Default::default() };
        let scenario = wrack_scenario::read_for("search/etcd.toml", &text, &names, given).unwrap();
        let fitted = [fit(&scenario, Subject::new(system, PathBuf::new()), &designs).unwrap()];
        let designs = super::with_systems(&designs, &fitted);
        let drawn = |seed| draw(&fitted[0], designs.of(&fitted[0]), seed).into_owned().faults;
        let mut hit = BTreeSet::new();
        for fault in (0..300).flat_map(drawn).map(|scheduled| scheduled.fault) {
            match fault.settings.target("target") {
                Some(Target::Nodes(members)) => hit.extend(members),
                Some(Target::Clients) => {}
                _ => assert_eq!(fault.kind, "load-surge"),
            }
        }
        assert_eq!(Vec::from_iter(hit), ["n1", "n3"]);
    }

    #[test]
    fn a_search_need_not_meet_a_known_bug_in_every_seed() {
        let designs = Catalogue::builtin();
        let names = designs.names();
        let system = super::all(&designs).into_iter().find(|one| one.name == "redis").unwrap();
        let text = wrack_scenario::search_of_system(&system, &names).unwrap();
        let given = wrack_scenario::Given { system: Some(&system), ..Default::default() };
        let mut scenario = wrack_scenario::read_for("search/redis", &text, &names, given).unwrap();
        scenario.kind = wrack_history::ScenarioKind::Search;
        let fitted = fit(&scenario, Subject::new(system, PathBuf::new()), &designs).unwrap();
        let expected = &fitted.variants[0];
        assert_eq!(
            (expected.anomaly.as_deref(), expected.share_per_million),
            (Some("LIN"), 10_000)
        );
    }

    #[test]
    fn a_scenario_with_a_system_in_real_time_is_not_repeated() {
        let text = "title = 't'\nstory = 's'\nhypothesis = 'h'\n[workload]\nname = 'echo'\n\
                    [system]\nprotocol = 'maelstrom'\ncommand = 'node'\ntime = 'real'";
        let designs = Catalogue::builtin();
        let again = |text: &str| {
            let scenario = wrack_scenario::read("a.toml", text, &designs.names()).unwrap();
            super::again(&designs, scenario, None).err().map(|failure| failure.exit)
        };
        assert_eq!(again(text), Some(Exit::Usage));
        assert_eq!(again(&text.replace("real", "virtual")), None);
    }
}
