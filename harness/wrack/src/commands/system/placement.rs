//! Puts the system of the command line, or that of a scenario, in the place of its design.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use wrack_runner::Catalogue;
use wrack_scenario::system::Time;
use wrack_scenario::{
    Given, Isolation, Override, SEARCH, Scenario, Subject, System, overrides_of_system,
    search_of_system, with_overrides,
};

use super::{description, fitted, is_repeated, with_systems};
use crate::cli;
use crate::commands::files;
use crate::commands::work::signal;
use crate::exit::{Exit, Failure};
use crate::source::{self, Source};

/// Replaces the designs of scenarios by running systems.
///
/// If Wrack starts members on isolated hosts, the program starts itself again on an isolated network, and ends with the
/// exit code of that inner program.
#[derive(Clone)]
pub struct Placement<'a> {
    /// The system that the command line names.
    subject: Option<Subject>,
    running: &'a cli::Running,
    time: Option<cli::TimeKind>,
    /// The files that the command reads.
    paths: &'a [PathBuf],
    /// The output folder.
    out: &'a Path,
    /// Whether the terminal must not reveal the faults of the scenarios.
    pub is_secret: bool,
    /// Whether the command itself names the timers that Wrack derived.
    pub names_timers: bool,
}

impl<'a> Placement<'a> {
    /// Reads the system that the command line names. Call this before the scenarios are read, so that they are read once.
    ///
    /// Errors: the system's file contains mistakes, or this machine forbids isolated networks.
    pub fn new(
        designs: &Catalogue,
        running: &'a cli::Running,
        paths: &'a [PathBuf],
        out: &'a Path,
    ) -> Result<Self, Failure> {
        Self::for_search(designs, running, (paths, out), |_| false)
    }

    /// Like [`new`](Self::new). A system that `is_searched` gets virtual time without `--time`.
    pub fn for_search(
        designs: &Catalogue,
        running: &'a cli::Running,
        (paths, out): (&'a [PathBuf], &'a Path),
        is_searched: impl Fn(&System) -> bool,
    ) -> Result<Self, Failure> {
        // The journal is in the output folder if the working folder is read-only.
        #[cfg(feature = "systems")]
        if out.canonicalize().ok() != Path::new(".").canonicalize().ok() {
            crate::healing::warn_of_leftovers(out);
        }
        let time = running.time;
        let mut placement = Self {
            subject: None,
            running,
            time,
            paths,
            out,
            is_secret: false,
            names_timers: false,
        };
        if let Some(path) = &running.system {
            let system = description::read(path, &[], designs)?;
            if system.programs.is_none() && is_searched(&system) {
                placement.time.get_or_insert(cli::TimeKind::Virtual);
            }
            let subject = placement.subject_of(system)?;
            if isolates_command(&subject) {
                isolate(running.system.as_slice())?;
            }
            placement.subject = Some(subject);
        }
        Ok(placement)
    }

    /// The system that the command line names.
    pub fn system(&self) -> Option<&System> {
        self.subject.as_ref().map(|subject| &subject.system)
    }

    /// The same for scenarios that bring their system with them.
    pub fn without_system(&self) -> Self {
        Self { subject: None, ..self.clone() }
    }

    /// What the command line says about the systems of scenarios.
    pub fn given(&self) -> Given<'_> {
        let time = self.time.map(|time| match time {
            cli::TimeKind::Real => Time::Real,
            cli::TimeKind::Virtual => Time::Virtual,
        });
        Given { system: self.system(), time, is_stored: false }
    }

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

    /// Reads scenario files with these settings. With a system on the command line, they need no design, and the system
    /// gets the settings that are meant for it.
    pub fn scenarios(
        &mut self,
        mut sources: Vec<Source>,
        overrides: &[Override],
        designs: &Catalogue,
    ) -> Result<Vec<Scenario>, Failure> {
        self.override_system(&mut sources, overrides, designs)?;
        files::read_for(sources, &designs.names(), self.given(), overrides)
    }

    /// Reads the system of the command line again if it has other settings, and then also renews its general search. An
    /// alternative can name another system file, which then runs in virtual time by default.
    ///
    /// Errors: the settings are wrong, or the alternatives of two scenarios change the system in different ways.
    fn override_system(
        &mut self,
        sources: &mut [Source],
        overrides: &[Override],
        designs: &Catalogue,
    ) -> Result<(), Failure> {
        let mut of_each = Vec::new();
        for source in &*sources {
            let mut own = overrides_of_system(&with_overrides(&files::text(source)?, overrides));
            let named = own.extract_if(.., |one| one.system_file().is_some()).last();
            let file = named.and_then(|one| Some(file_beside(source, one.system_file()?)));
            let file = file.or_else(|| self.running.system.clone());
            of_each.push(file.map(|file| (file, own)));
        }
        of_each.dedup();
        if of_each.len() > 1 {
            let message = "the scenarios change the system in different ways: run them separately";
            return Err(Failure::usage(message));
        }
        let Some((file, own)) = of_each.pop().flatten() else { return Ok(()) };
        if self.running.system.as_ref() != Some(&file) {
            self.time.get_or_insert(cli::TimeKind::Virtual);
        } else if own.is_empty() {
            return Ok(());
        }
        let search = self.system().map(|system| Path::new(SEARCH).join(system.name.as_str()));
        let subject = self.subject_of(description::read(&file, &own, designs)?)?;
        if let [Source::Search { path, text }] = sources
            && Some(&*path) == search.as_ref()
        {
            *text = search_of_system(&subject.system, &designs.names());
        }
        self.subject = Some(subject);
        Ok(())
    }

    /// Replaces the designs of scenarios by the system that the command line or the scenario names.
    ///
    /// Errors: a scenario depends on something that a running system does not support, or this machine forbids isolated
    /// networks.
    pub fn place(
        &self,
        designs: &Catalogue,
        scenarios: Vec<Scenario>,
    ) -> Result<(Catalogue, Vec<Scenario>), Failure> {
        let fitted = scenarios.into_iter().map(|scenario| self.fit(designs, scenario));
        let fitted = fitted.collect::<Result<Vec<_>, _>>()?;
        let subjects = || fitted.iter().filter_map(|scenario| scenario.subject.as_deref());
        if subjects().any(isolates_command) {
            if subjects().any(|subject| !subject.system.addresses.is_empty()) {
                let message = "a system that runs already cannot be reached from isolated hosts: \
                               run its scenarios separately";
                return Err(Failure::usage(message));
            }
            isolate(if self.subject.is_some() { &[] } else { self.paths })?;
        }
        let left_out: BTreeSet<_> = subjects().flat_map(|subject| &subject.left_out).collect();
        for what in left_out {
            let what = if self.is_secret {
                "parts of the scenarios, which the report names"
            } else {
                what
            };
            files::print_once(format_args!("left out: {what}"));
        }
        for scenario in
            fitted.iter().filter(|scenario| !self.is_secret && scenario.lacks_capacity())
        {
            let note = wrack_plain_text::capacity::UNLIMITED;
            files::print_once(format_args!("note: in {}, {note}", scenario.name));
        }
        if let Some(why) = fitted.iter().find_map(Scenario::ineffective_override) {
            return Err(Failure::input(why));
        }
        for line in fitted.iter().flat_map(Scenario::outranked_overrides) {
            files::print_once(format_args!("warning: {line}"));
        }
        let designs = with_systems(designs, &fitted);
        if !self.is_secret && !self.names_timers {
            fitted
                .iter()
                .for_each(|scenario| crate::commands::timers::note(scenario, designs.of(scenario)));
        }
        Ok((designs, fitted))
    }

    fn fit(&self, designs: &Catalogue, scenario: Scenario) -> Result<Scenario, Failure> {
        let subject = match (&self.subject, scenario.system()) {
            (Some(subject), _) => subject.clone(),
            (None, Some(system)) => self.subject_of(system.clone())?,
            (None, None) if self.running.time == Some(cli::TimeKind::Real) => {
                return Err(Failure::usage("--time real needs a running system: add --system"));
            }
            (None, None) => return Ok(scenario),
        };
        fitted(&scenario, subject, designs)
    }

    /// The system as the command line wants to run it.
    ///
    /// Errors: it cannot have this time, a secret is missing, or it may be a production system.
    fn subject_of(&self, mut system: System) -> Result<Subject, Failure> {
        let time = self.given().time;
        if time.is_some_and(|time| !system.take_time(time)) {
            let message = "--time: for Maelstrom's protocol, set `time` in `[system]`";
            return Err(Failure::usage(message));
        }
        let is_isolated = !self.running.no_isolation;
        if system.abilities().isolation == Isolation::OfRun
            && !(is_isolated && system.addresses.is_empty())
        {
            let message = "virtual time needs members that Wrack starts on isolated hosts: \
                           use `command`, and leave out --no-isolation";
            return Err(Failure::usage(message));
        }
        if !is_isolated && system.containers().next().is_some() {
            return Err(Failure::usage("images need isolated hosts: leave out --no-isolation"));
        }
        let subject = Subject {
            is_isolated,
            is_kept_real: time == Some(Time::Real),
            allowed: self.running.allow.clone(),
            ..Subject::new(description::equipped(system)?.for_results(), self.out.to_owned())
        };
        check_hosts(&subject)?;
        if !subject.system.is_supervised && !subject.system.faults.is_empty() {
            signal::protect_live_system();
        }
        Ok(subject)
    }
}

/// The system file that a scenario names, from the scenario's folder. Any other name may be a built-in system.
fn file_beside(scenario: &Source, name: &str) -> PathBuf {
    let path = scenario.path().with_file_name(name);
    if path.is_file() || name.contains(['.', '/']) { path } else { name.into() }
}

fn isolates_command(subject: &Subject) -> bool {
    subject.has_isolated_hosts() && subject.system.abilities().isolation == Isolation::OfCommand
}

/// Errors: clients would send requests to a host that may be a production system, and `--allow` does not name it.
fn check_hosts(subject: &Subject) -> Result<(), Failure> {
    let mut hosts = subject.system.public_hosts().into_iter();
    match hosts.find(|host| !subject.has_isolated_hosts() && !subject.allowed.contains(host)) {
        None => Ok(()),
        Some(host) => Err(Failure::usage(format!(
            "{host} is neither this machine nor on a private network: \
             if the test may load it and disturb it, add --allow {host}"
        ))),
    }
}

/// Continues on an isolated network.
///
/// Errors: the inner program would have to read one of these files again, and it is a pipe; or this machine forbids
/// isolated networks.
fn isolate(read: &[PathBuf]) -> Result<(), Failure> {
    if let Some(pipe) = read.iter().find(|path| source::is_pipe(path)).filter(|_| !is_repeated()) {
        let message = "a system file cannot come from a pipe: save it as a file";
        return Err(Failure::usage(format!("{}: {message}", pipe.display())));
    }
    let inner: std::io::Result<Option<u8>> = if_built!(wrack_isolated_hosts::contain())?;
    match inner {
        Ok(None) => Ok(()),
        Ok(Some(code)) => std::process::exit(code.into()),
        Err(error) => Err(Failure::new(Exit::File, error.to_string())),
    }
}
