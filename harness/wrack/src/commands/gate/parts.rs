//! What the arguments of a gate stand for: scenarios, the general search of a system, and stored sweeps.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use wrack_review::has_own_faults;
use wrack_runner::{Case, Catalogue};
use wrack_scenario::{SEARCH, Scenario, System};
use wrack_store::sweep::PLAN;

use crate::cli;
use crate::commands::system::Placement;
use crate::commands::{added_scenarios, files};
use crate::exit::Failure;
use crate::source::Source;

/// Where `wrack keep` writes.
const KEPT: &str = "scenarios/regressions";

/// Scenarios with the designs that run them. Kept files can change their system, so each has its own.
pub type Placed = (Catalogue, Vec<Scenario>);

pub struct Parts {
    pub scenarios: Vec<Placed>,
    /// The architectures among them that get a design review.
    pub reviewed: Vec<Scenario>,
    /// The arguments that name them.
    pub paths: Vec<PathBuf>,
    pub search: Option<Search>,
    /// The folders of a sweep, or of its shards.
    pub sweeps: Vec<PathBuf>,
}

/// The general search of a system.
pub struct Search {
    pub designs: Catalogue,
    pub scenario: Scenario,
    /// Whether the gate runs it. Otherwise it explains the findings of a sweep.
    pub runs: bool,
}

impl Search {
    pub fn case(&self) -> Case<'_> {
        let Self { designs, scenario, .. } = self;
        Case { scenario, design: designs.of(scenario), variant: &scenario.variants[0] }
    }
}

impl Parts {
    /// Errors: a file has mistakes, or an option does not fit the arguments.
    pub fn read(designs: &Catalogue, options: &cli::Gate) -> Result<Self, Failure> {
        let all = &options.scenarios.paths;
        let (sweeps, mut paths): (Vec<_>, Vec<_>) =
            all.iter().cloned().partition(|path| path.join(PLAN).is_file());
        let name = |system: &System| Path::new(SEARCH).join(system.name.as_str());
        let runs = |system: &System| all.is_empty() || all.contains(&name(system));
        let is_searched = |system: &System| runs(system) || !sweeps.is_empty();
        let placement =
            Placement::for_search(designs, &options.running, (all, &options.out), is_searched)?;
        let reader = Reader { placement: &placement, designs, options };
        let (mut scenarios, mut search) = (Vec::new(), None);
        if let Some(system) = placement.system().filter(|system| is_searched(system)) {
            paths.retain(|path| *path != name(system));
            search = Some(reader.search(runs(system))?);
            if all.is_empty() {
                scenarios = reader.regressions(system)?;
            }
        }
        if !paths.is_empty() {
            scenarios
                .push(reader.place(placement.clone(), files::find_all(&paths, &designs.names())?)?);
        }
        let mut reviewed = Vec::new();
        for scenario in scenarios.iter().flat_map(|(_, all)| all).filter(|_| options.review) {
            // The scenarios that the gate adds to an architecture have faults.
            if scenario.architecture.is_some()
                && !has_own_faults(scenario)
                && scenario.operations.is_none()
            {
                reviewed.push(scenario.clone());
            }
        }
        let parts = Self { scenarios, reviewed, paths, search, sweeps };
        parts.verify(options).map(|()| parts)
    }

    fn verify(&self, options: &cli::Gate) -> Result<(), Failure> {
        let searches = self.search.as_ref().is_some_and(|search| search.runs);
        let only_judges = !searches && self.paths.is_empty();
        Err(Failure::usage(match () {
            () if options.time_limit.is_some() && !searches => {
                "--time-limit is for the general search of a system: give --system and no scenario"
            }
            () if options.cpu_limit.is_some() && !searches => {
                "--cpu-limit is for the general search of a system: give --system and no scenario"
            }
            () if options.review && self.reviewed.is_empty() => {
                "--review needs an architecture without written faults: name the file that describes it"
            }
            () if only_judges && options.seeds.is_some() => {
                "a sweep has its own seeds: leave out --seeds"
            }
            () if only_judges && self.search.is_none() && !options.set.single()?.is_empty() => {
                "a sweep has its own settings: leave out --set"
            }
            () => return Ok(()),
        }))
    }
}

struct Reader<'a> {
    placement: &'a Placement<'a>,
    designs: &'a Catalogue,
    options: &'a cli::Gate,
}

impl Reader<'_> {
    fn place(&self, mut placement: Placement<'_>, sources: Vec<Source>) -> Result<Placed, Failure> {
        let overrides = self.options.set.single()?;
        let mut scenarios = placement.scenarios(sources.clone(), &overrides, self.designs)?;
        added_scenarios::add(&mut scenarios, &sources, &overrides, &self.designs.names())?;
        placement.place(self.designs, scenarios)
    }

    fn search(&self, runs: bool) -> Result<Search, Failure> {
        let sources = self.placement.sources(&[], self.designs)?;
        let (designs, mut scenarios) = self.place(self.placement.clone(), sources)?;
        let search = Search { designs, scenario: scenarios.remove(0), runs };
        match search.case().design.abilities.repeats {
            true => Ok(search),
            false => Err(Failure::usage(
                "the general search needs virtual time: for real time, name scenarios",
            )),
        }
    }

    /// The kept regressions of a system, below the working folder and beside its file.
    fn regressions(&self, system: &System) -> Result<Vec<Placed>, Failure> {
        let (mut folders, mut known) =
            (vec![KEPT.into(), system.path.with_file_name(KEPT)], BTreeSet::new());
        folders.retain(|folder: &PathBuf| folder.canonicalize().is_ok_and(|it| known.insert(it)));
        let mut placed = Vec::new();
        for source in files::find_all(&folders, &self.designs.names())? {
            match self.placement_of(&source, system)? {
                Some(placement) => placed.push(self.place(placement, vec![source])?),
                None => errln!("skipped: {} is not about {}", source.path().display(), system.name),
            }
        }
        if placed.is_empty() {
            errln!("{KEPT} has no regression of {}", system.name);
        }
        Ok(placed)
    }

    /// `None` if the file tests something else. One that cannot be understood is read, so that its mistakes are shown.
    fn placement_of(
        &self,
        source: &Source,
        system: &System,
    ) -> Result<Option<Placement<'_>>, Failure> {
        let file = files::text(source)?.parse::<toml::Table>().unwrap_or_default();
        Ok(match file.get("system") {
            Some(toml::Value::String(path)) => {
                let named = source.path().with_file_name(path).canonicalize().ok();
                let is_it = named.is_none() || named == system.path.canonicalize().ok();
                is_it.then(|| self.placement.without_system())
            }
            Some(copy) => {
                let name = copy.get("name").and_then(toml::Value::as_str);
                (name == Some(&system.name)).then(|| self.placement.clone())
            }
            None => (!file.contains_key("design")).then(|| self.placement.clone()),
        })
    }
}
