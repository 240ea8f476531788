//! Runs real systems instead of designs: `--system`.

use std::path::{Path, PathBuf};

use clap::ValueEnum;
use wrack_history::{Run, shell};
use wrack_scenario::system::Time;
use wrack_scenario::{Given, SEARCH, Scenario, search_of_system};

use super::files;
use crate::exit::{Exit, Failure};
use crate::source::Source;
use crate::{Catalogue, cli};

#[cfg(not(feature = "systems"))]
pub use elsewhere::{
    Placement, again, changed_programs, is_repeated, rehearse, stored, system_of, threads_max,
    visit, with_programs,
};
#[cfg(feature = "systems")]
pub use here::{
    Placement, again, all, changed_programs, is_repeated, rehearse, stored, system_of, threads_max,
    visit, with_programs,
};

/// Returns the run if the system started.
///
/// Errors: the system did not start. If a member exited, the message contains its last log lines.
pub fn started(run: Run) -> Result<Run, Failure> {
    match run.phases.end_ns {
        0 => Err(not_started(run.doubts.join("\n"))),
        _ => Ok(run),
    }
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

/// A description that does not fit its system is a mistake in the input.
fn not_started(message: String) -> Failure {
    #[cfg(feature = "systems")]
    if message.starts_with(wrack_runner::system::UNFIT) {
        return Failure::input(message);
    }
    Failure { exit: Exit::Unknown, message }
}

impl Placement<'_> {
    /// The scenarios with these paths and names. `search/NAME`, or no path at all, is the general search of the system.
    pub fn sources(&self, paths: &[PathBuf], designs: &Catalogue) -> Result<Vec<Source>, Failure> {
        let search =
            self.system().map(|system| (Path::new(SEARCH).join(system.name.as_str()), system));
        match search.filter(|(path, _)| paths.iter().all(|given| given == path)) {
            Some((path, system)) => {
                Ok(vec![Source::Search { path, text: search_of_system(system, &designs.names()) }])
            }
            None => files::find_some(paths, &designs.names()),
        }
    }

    /// Reads scenario files. With a system on the command line, they need no design.
    pub fn scenarios(
        &self,
        sources: Vec<Source>,
        designs: &Catalogue,
    ) -> Result<Vec<Scenario>, Failure> {
        files::read_for(sources, &designs.names(), self.given())
    }

    /// What the command line says about the systems of scenarios.
    pub fn given(&self) -> Given<'_> {
        let time = self.running.time.map(|time| match time {
            cli::TimeKind::Real => Time::Real,
            cli::TimeKind::Virtual => Time::Virtual,
        });
        Given { system: self.system(), time }
    }
}

/// What a program without support for systems does instead.
#[cfg(not(feature = "systems"))]
mod elsewhere {
    use std::path::{Path, PathBuf};

    use wrack_history::Run;
    use wrack_runner::Case;
    use wrack_scenario::{Scenario, System};

    use crate::exit::Failure;
    use crate::{Catalogue, cli};

    const MISSING: &str = wrack_history::built_without!("systems");

    pub struct Placement<'a> {
        pub(super) running: &'a cli::Running,
    }

    impl<'a> Placement<'a> {
        /// Errors: the command line names a system.
        pub fn new(
            _: &Catalogue,
            running: &'a cli::Running,
            _: &[PathBuf],
            _: &Path,
        ) -> Result<Self, Failure> {
            match running.system {
                Some(_) => Err(Failure::usage(format!("--system: {MISSING}"))),
                None => Ok(Self { running }),
            }
        }

        pub fn system(&self) -> Option<&System> {
            None
        }

        /// Returns the scenarios unchanged.
        pub fn place(
            &self,
            designs: &Catalogue,
            scenarios: Vec<Scenario>,
        ) -> Result<(Catalogue, Vec<Scenario>), Failure> {
            Ok((designs.clone(), scenarios))
        }
    }

    pub fn rehearse(_: Case<'_>, _: u64) -> Result<String, Failure> {
        Err(Failure::usage(format!("--rehearse: {MISSING}")))
    }

    pub fn system_of(_: &Run, _: &Catalogue) -> Result<Option<System>, Failure> {
        Ok(None)
    }

    pub fn visit(_: Case<'_>, _: u64, _: u64, _: &str) -> Result<(String, bool), String> {
        Err(MISSING.into())
    }

    pub fn changed_programs(_: &Run) -> Vec<String> {
        Vec::new()
    }

    pub fn is_repeated() -> bool {
        false
    }

    pub fn threads_max() -> usize {
        0
    }

    pub fn with_programs(designs: &Catalogue, _: &mut [Scenario]) -> Catalogue {
        designs.clone()
    }

    pub fn again(
        designs: &Catalogue,
        scenario: Scenario,
        _: Option<&Run>,
    ) -> Result<(Catalogue, Scenario), Failure> {
        Ok((designs.clone(), scenario))
    }

    pub fn stored(_: &Catalogue, _: &Run) -> Result<Run, Failure> {
        Err(Failure::usage(MISSING))
    }
}

#[cfg(feature = "systems")]
mod here {
    use std::collections::BTreeSet;
    use std::path::{Path, PathBuf};
    use std::sync::Arc;

    use wrack_history::Run;
    use wrack_runner::Case;
    use wrack_runner::system::{Unfit, fit, judge_again};
    use wrack_scenario::system::{BUILT_IN, Time};
    use wrack_scenario::{Scenario, Subject, System, read_system};

    use crate::commands::rerun::scenario_of;
    use crate::exit::{Exit, Failure};
    use crate::output::read_text;
    use crate::source::{self, HELPERS, SYSTEMS};
    use crate::{Catalogue, cli};

    /// Whether this program repeats the beginning of an outer one, which has printed its messages already.
    pub use wrack_isolated_hosts::is_inside as is_repeated;
    pub use wrack_runner::supervised::{changed_programs, visit};
    pub use wrack_runner::system::threads_max;

    /// Replaces the designs of scenarios by running systems.
    ///
    /// If Wrack starts members on isolated hosts, the program starts itself again on an isolated network, and ends with
    /// the exit code of that inner program.
    pub struct Placement<'a> {
        /// The system that the command line names.
        system: Option<System>,
        pub(super) running: &'a cli::Running,
        /// The files that the command reads.
        paths: &'a [PathBuf],
        /// The output folder.
        out: &'a Path,
    }

    impl<'a> Placement<'a> {
        /// Reads the system that the command line names. Call this before the scenarios are read, so that they are read
        /// once.
        ///
        /// Errors: the system's file contains mistakes, or this machine forbids isolated networks.
        pub fn new(
            designs: &Catalogue,
            running: &'a cli::Running,
            paths: &'a [PathBuf],
            out: &'a Path,
        ) -> Result<Self, Failure> {
            let system = running.system.as_deref().map(|path| read(path, designs)).transpose()?;
            let system = system.map(|system| timed(system, running)).transpose()?;
            let placement = Self { system, running, paths, out };
            if placement.system.as_ref().is_some_and(|system| placement.is_isolated(system)) {
                isolate(running.system.as_slice())?;
            }
            Ok(placement)
        }

        /// The system that the command line names.
        pub fn system(&self) -> Option<&System> {
            self.system.as_ref()
        }

        /// Whether this program must be isolated for the system. One that runs already could not be reached then, and in virtual
        /// time each run isolates itself.
        fn is_isolated(&self, system: &System) -> bool {
            !self.running.no_isolation
                && system.addresses.is_empty()
                && system.programs.is_none()
                && !system.is_supervised
        }

        /// Replaces the designs of scenarios by the system that the command line or the scenario names.
        ///
        /// Errors: a scenario depends on something that a running system does not support, or this machine forbids
        /// isolated networks.
        pub fn place(
            &self,
            designs: &Catalogue,
            scenarios: Vec<Scenario>,
        ) -> Result<(Catalogue, Vec<Scenario>), Failure> {
            let fitted = scenarios.into_iter().map(|scenario| self.fit(designs, scenario));
            let fitted = fitted.collect::<Result<Vec<_>, _>>()?;
            let subjects = || fitted.iter().filter_map(|scenario| scenario.subject.as_deref());
            if subjects().any(|subject| self.is_isolated(&subject.system)) {
                if subjects().any(|subject| !subject.system.addresses.is_empty()) {
                    let message = "a system that runs already cannot be reached from isolated hosts: run its scenarios \
                                   separately";
                    return Err(Failure::usage(message));
                }
                isolate(if self.system.is_some() { &[] } else { self.paths })?;
            }
            let left_out: BTreeSet<_> = subjects().flat_map(|subject| &subject.left_out).collect();
            left_out.iter().for_each(|what| anstream::eprintln!("left out: {what}"));
            let designs = subjects()
                .fold(designs.clone(), |designs, subject| designs.system(&subject.system));
            Ok((designs, fitted))
        }

        fn fit(&self, designs: &Catalogue, scenario: Scenario) -> Result<Scenario, Failure> {
            let own = scenario.subject.as_ref().map(|subject| &subject.system);
            let system = match (&self.system, own) {
                (Some(system), _) => system.clone(),
                (None, Some(system)) => timed(system.clone(), self.running)?,
                (None, None) if self.running.time == Some(cli::TimeKind::Real) => {
                    return Err(Failure::usage("--time real needs a running system: add --system"));
                }
                (None, None) => return Ok(scenario),
            };
            let system = equipped(system)?;
            if !self.is_isolated(&system) && !system.is_supervised {
                check_hosts(&system, self.running)?;
            }
            let (is_isolated, allowed) = (!self.running.no_isolation, self.running.allow.clone());
            let is_kept_real = self.running.time == Some(cli::TimeKind::Real);
            let subject = Subject {
                is_isolated,
                is_kept_real,
                allowed,
                ..Subject::new(system, self.out.to_owned())
            };
            fit(&scenario, subject, designs).map_err(|Unfit(reasons)| {
                let lines = reasons.iter().map(|reason| format!("{}: {reason}", scenario.path));
                Failure::input(lines.collect::<Vec<_>>().join("\n"))
            })
        }
    }

    /// The system with the time that the command line asks for.
    ///
    /// Errors: it cannot have virtual time.
    fn timed(mut system: System, running: &cli::Running) -> Result<System, Failure> {
        match (running.time, &mut system.programs) {
            (None, _) => {}
            (Some(time), None) => system.is_supervised = time == cli::TimeKind::Virtual,
            (Some(_), Some(_)) => {
                return Err(Failure::usage(
                    "--time: for Maelstrom's protocol, set `time` in `[system]`",
                ));
            }
        }
        if system.is_supervised && (running.no_isolation || !system.addresses.is_empty()) {
            let message = "virtual time needs members that Wrack starts on isolated hosts: use `command`, and leave out --no-isolation";
            return Err(Failure::usage(message));
        }
        if system.is_supervised && system.programs.is_none() && !system.source.is_empty() {
            // A result contains the description, and is repeated without the file.
            system.source = system.portable(&system.source);
        }
        Ok(system)
    }

    /// The system with its secrets from the environment, and with the built-in helpers if it names them.
    ///
    /// Errors: a variable is not set.
    fn equipped(mut system: System) -> Result<System, Failure> {
        #[expect(clippy::disallowed_methods, reason = "only a running system receives secrets")]
        let fetched = system.secrets.fetch(|name| std::env::var(name).ok());
        fetched.map_err(|why| Failure::input(format!("{}: {why}", system.path.display())))?;
        if system.here.as_deref() == Some(Path::new(BUILT_IN)) {
            system.helpers = HELPERS;
        }
        Ok(system)
    }

    /// Starts the system of a case, and returns the exchanges of its rehearsal.
    ///
    /// Errors: the case has no running system, it does not start, or its description does not fit it.
    pub fn rehearse(case: Case<'_>, seed: u64) -> Result<String, Failure> {
        if case.scenario.subject.as_ref().is_none_or(|subject| subject.system.programs.is_some()) {
            return Err(Failure::usage(
                "--rehearse needs a running system with `[system.client]`: add --system",
            ));
        }
        wrack_runner::system::rehearse(case, seed).map_err(super::not_started)
    }

    /// Adds the programs of scenarios whose runs can be repeated. A second process may run them in another working folder,
    /// so their paths become absolute.
    pub fn with_programs(designs: &Catalogue, scenarios: &mut [Scenario]) -> Catalogue {
        let mut designs = designs.clone();
        for subject in scenarios.iter_mut().filter_map(|scenario| scenario.subject.as_mut()) {
            let system = &subject.system;
            if system.is_supervised
                || system.programs.as_ref().is_some_and(|programs| programs.time == Time::Virtual)
            {
                let path = std::path::absolute(&system.path).unwrap_or(system.path.clone());
                let system = System { path, ..system.clone() };
                designs = designs.system(&system);
                *subject = Arc::new(Subject { system, ..Subject::clone(subject) });
            }
        }
        designs
    }

    /// Continues on an isolated network.
    ///
    /// Errors: the inner program would have to read one of these files again, and it is a pipe; or this machine forbids
    /// isolated networks.
    fn isolate(read: &[PathBuf]) -> Result<(), Failure> {
        if let Some(pipe) =
            read.iter().find(|path| source::is_pipe(path)).filter(|_| !is_repeated())
        {
            let message = "a description of a system cannot come from a pipe: save it as a file";
            return Err(Failure::usage(format!("{}: {message}", pipe.display())));
        }
        match wrack_isolated_hosts::contain() {
            Ok(None) => Ok(()),
            Ok(Some(code)) => std::process::exit(code.into()),
            Err(error) => Err(Failure { exit: Exit::File, message: error.to_string() }),
        }
    }

    /// Errors: clients would send requests to a host that may be a production system, and `--allow` does not name it.
    fn check_hosts(system: &System, running: &cli::Running) -> Result<(), Failure> {
        let hosts = system.public_hosts().into_iter();
        match hosts.filter(|host| !running.allow.contains(host)).collect::<Vec<_>>()[..] {
            [] => Ok(()),
            [ref host, ..] => Err(Failure::usage(format!(
                "{host} is neither this machine nor on a private network: if the test may load it and disturb it, \
                 add --allow {host}"
            ))),
        }
    }

    /// Judges the stored history of a running system again.
    ///
    /// Errors: the result does not contain its scenario and its system, or they cannot be read any more.
    pub fn stored(designs: &Catalogue, result: &Run) -> Result<Run, Failure> {
        let scenario = scenario_of(result, &result.scenario_source, designs)?;
        let own = || Some(scenario.subject.as_ref()?.system.clone());
        let system = system_of(result, designs)?.or_else(own);
        let system =
            system.ok_or_else(|| Failure::input("the result does not describe its system"))?;
        let scenario = fitted(&scenario, system, designs)?;
        let subject = scenario.subject.as_ref().expect("it was fitted to a system");
        let designs = designs.clone().system(&subject.system);
        let design = designs.of(&scenario);
        let case = Case { scenario: &scenario, design, variant: &scenario.variants[0] };
        Ok(judge_again(case, result))
    }

    /// The system whose description the result contains, unless that is a part of its scenario.
    pub fn system_of(result: &Run, designs: &Catalogue) -> Result<Option<System>, Failure> {
        if result.system_source.is_empty() {
            return Ok(None);
        }
        let system = parse("the system in the result", &result.system_source, designs)?;
        Ok(Some(System { name: result.design.as_str().into(), ..system }))
    }

    fn fitted(
        scenario: &Scenario,
        system: System,
        designs: &Catalogue,
    ) -> Result<Scenario, Failure> {
        fit(scenario, Subject::new(system, PathBuf::new()), designs)
            .map_err(|Unfit(reasons)| Failure::input(reasons.join("\n")))
    }

    /// A scenario, or that of a result, and the designs to repeat its run: with its programs, if they took the place of a design.
    pub fn again(
        designs: &Catalogue,
        scenario: Scenario,
        result: Option<&Run>,
    ) -> Result<(Catalogue, Scenario), Failure> {
        let mut scenario =
            match result.map(|result| system_of(result, designs)).transpose()?.flatten() {
                Some(system) if system.is_supervised => {
                    fitted(&scenario, equipped(system)?, designs)?
                }
                Some(system) => fitted(&scenario, system, designs)?,
                None => match &scenario.subject {
                    Some(subject) if subject.system.is_supervised => {
                        fitted(&scenario, equipped(subject.system.clone())?, designs)?
                    }
                    _ => scenario,
                },
            };
        let designs = with_programs(designs, std::slice::from_mut(&mut scenario));
        Ok((designs, scenario))
    }

    /// The text of a file or of a built-in system.
    fn text(path: &Path) -> Result<String, Failure> {
        let built_in = SYSTEMS.iter().find(|(name, _)| path == Path::new(name));
        if let Some((_, text)) = built_in.filter(|_| !path.is_file()) {
            return Ok((*text).to_owned());
        }
        read_text(path).map_err(|failure| {
            let names: Vec<&str> = SYSTEMS.iter().map(|(name, _)| *name).collect();
            let message = format!("{}; built-in systems are {}", failure.message, names.join(", "));
            Failure { message, ..failure }
        })
    }

    /// All built-in systems.
    pub fn all(designs: &Catalogue) -> Vec<System> {
        let names = designs.names();
        let read = |(name, text): &(&str, &str)| read_system(name, text, &names);
        SYSTEMS.iter().map(|one| read(one).expect("a test reads all of them")).collect()
    }

    fn read(path: &Path, designs: &Catalogue) -> Result<System, Failure> {
        let system = parse(&path.display().to_string(), &text(path)?, designs)?;
        if system.programs.is_none() {
            let helpers = if path.exists() && !path.is_dir() { &[] } else { HELPERS };
            return Ok(System { helpers, ..system });
        }
        // A result contains the description, and is repeated without the file.
        let here = std::path::absolute(system.here()).unwrap_or_else(|_| system.here());
        let source = system.source.replace("{here}", &here.display().to_string());
        Ok(System { source, ..system })
    }

    fn parse(path: &str, text: &str, designs: &Catalogue) -> Result<System, Failure> {
        read_system(path, text, &designs.names()).map_err(|diagnostics| {
            anstream::eprintln!("{}", diagnostics.render(true));
            Failure::input(format!("{path}: invalid description of a system"))
        })
    }
}

#[cfg(all(test, feature = "systems"))]
mod tests {
    use std::path::PathBuf;

    use wrack_runner::system::fit;
    use wrack_scenario::{Scenario, Subject};

    use crate::Catalogue;
    use crate::commands::files;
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
        files::all_scenarios(&names).unwrap().into_iter().for_each(check);
        for mut system in super::all(&designs) {
            system.helpers = HELPERS;
            system.secrets.fetch(|_| Some("a password".into())).unwrap();
            system.secrets.hide("another password", "{token}");
            let text = wrack_scenario::search_of_system(&system, &names).unwrap();
            let given = wrack_scenario::Given { system: Some(&system), time: None };
            let scenario = wrack_scenario::read_for("a.toml", &text, &names, given).unwrap();
            check(fit(&scenario, Subject::new(system, PathBuf::from("out")), &designs).unwrap());
        }
    }
}
