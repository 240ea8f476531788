//! Finds seeds with which a broken variant fails, and remembers them for the next scoring.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write};
use std::panic::{self, AssertUnwindSafe};
use std::path::Path;
use std::sync::{Mutex, PoisonError};

use wrack_explain::narrator::cause::Origin;
use wrack_plain_text::summary;
use wrack_scenario::Scenario;
use wrack_sim::flaw::mutant;

use crate::{Library, Variant};

/// Which seeds are tried.
#[derive(Clone, Copy, Debug)]
pub struct Search {
    /// The first seed.
    pub first_seed: u64,
    /// The maximum number of seeds for a variant in one scenario.
    pub seeds_max: u64,
    /// The number of failing runs that are wanted for each variant.
    pub runs: usize,
    /// If set, a cause sees only one part in so many of its run, as it does in a run that is too large to trace whole.
    pub traced_one_in: Option<u64>,
    /// Whose code the causes take the variants for. In unknown code they name nodes instead of a step, and are graded by those.
    pub origin: Origin,
}

impl Default for Search {
    fn default() -> Self {
        Self {
            first_seed: 5_000,
            seeds_max: 30,
            runs: 3,
            traced_one_in: None,
            origin: Origin::BuiltIn,
        }
    }
}

/// A run with an anomaly.
pub(crate) struct Failure<'a> {
    pub variant: Variant,
    pub scenario: &'a Scenario,
    pub seed: u64,
    /// Whether the correct design breaks the same guarantee with this seed.
    pub is_shared: bool,
}

impl Search {
    /// The first failures in the general search. If it has none, the first failures in the variant's own scenario.
    pub(crate) fn failures<'a>(
        self,
        library: &'a Library,
        variant: Variant,
        cache: &SeedCache,
    ) -> Vec<Failure<'a>> {
        let failures_in = |scenario: &'a Scenario| {
            let seeds = self.first_seed..self.first_seed + self.seeds_max;
            let outcomes = seeds.map(|seed| {
                let name = format!("{variant} {} {} {seed}", scenario.path, scenario.hash);
                (seed, cache.get_or_run(name, || try_seed(library, scenario, variant, seed)))
            });
            let outcomes = outcomes.take_while(|(_, outcome)| *outcome != Outcome::Panics);
            let failures = outcomes.filter_map(|(seed, outcome)| {
                let is_shared = outcome == Outcome::BothFail;
                (outcome != Outcome::Passes).then_some(Failure {
                    variant,
                    scenario,
                    seed,
                    is_shared,
                })
            });
            Vec::from_iter(failures.take(self.runs))
        };
        let found = failures_in(library.search(variant));
        if !found.is_empty() || variant.mutant.is_some() {
            return found;
        }
        library.demonstration(variant).map(failures_in).unwrap_or_default()
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Outcome {
    Passes,
    Fails,
    BothFail,
    Panics,
}

impl Outcome {
    const ALL: [Self; 4] = [Self::Passes, Self::Fails, Self::BothFail, Self::Panics];

    fn word(self) -> &'static str {
        match self {
            Self::Passes => "passes",
            Self::Fails => "fails",
            Self::BothFail => "both-fail",
            Self::Panics => "panics",
        }
    }
}

fn try_seed(library: &Library, scenario: &Scenario, variant: Variant, seed: u64) -> Outcome {
    let run = library.with_case(scenario, variant, |case| {
        if variant.mutant.is_none() {
            return Some(case.run(seed));
        }
        mutant::limit_work();
        // The simulator catches panics only in callbacks, and a mutant can also panic while its node is built.
        panic::catch_unwind(AssertUnwindSafe(|| case.run(seed))).ok()
    });
    let Some(run) = run else { return Outcome::Panics };
    let Some(anomaly) = summary::first_anomaly(&run) else { return Outcome::Passes };
    // A panic or a failed assertion names its own line.
    if variant.mutant.is_some() && run.anomalies().any(|other| other.code == "ASSERT") {
        return Outcome::Panics;
    }
    let reference = library.with_case(scenario, variant.reference(), |case| case.run(seed));
    if reference.anomalies().any(|other| other.code == anomaly.code) {
        return Outcome::BothFail;
    }
    Outcome::Fails
}

/// The outcomes of the seeds that were tried. The default has no file.
#[derive(Default)]
pub struct SeedCache {
    known: BTreeMap<String, Outcome>,
    file: Option<Mutex<File>>,
}

impl SeedCache {
    /// Reads a file with one line for each seed, and appends new outcomes to it. Delete it after a design has changed.
    ///
    /// Errors: the file cannot be created or read.
    pub fn open(path: &Path) -> io::Result<Self> {
        let file = File::options().create(true).append(true).open(path)?;
        let parse = |line: &str| {
            let (name, word) = line.rsplit_once(' ')?;
            Some((
                name.to_owned(),
                Outcome::ALL.into_iter().find(|outcome| outcome.word() == word)?,
            ))
        };
        let known = fs::read_to_string(path)?.lines().filter_map(parse).collect();
        Ok(Self { known, file: Some(Mutex::new(file)) })
    }

    fn get_or_run(&self, name: String, run: impl FnOnce() -> Outcome) -> Outcome {
        if let Some(outcome) = self.known.get(&name) {
            return *outcome;
        }
        let outcome = run();
        if let Some(file) = &self.file {
            let line = name + " " + outcome.word() + "\n";
            let mut file = file.lock().unwrap_or_else(PoisonError::into_inner);
            file.write_all(line.as_bytes()).expect("the cache of seeds is writable");
        }
        outcome
    }
}
