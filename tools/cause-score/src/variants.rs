//! The variants of the reference designs, and the scenarios in which they run.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fmt, fs};

use wrack_runner::{Case, Catalogue, RunRequest, swarm};
use wrack_scenario::{Expectation, Scenario};
use wrack_sim::flaw::mutant::{self, Mutant};

/// The name of the correct variant of each design.
const REFERENCE: &str = "reference";
/// The number of runs that show which mutants a design can reach.
const PROBING_SEEDS: u64 = 8;

/// A variant of a reference design.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Variant {
    /// The design's name.
    pub design: &'static str,
    /// The variant's name.
    pub name: &'static str,
    /// Whether it is meant to break a guarantee.
    pub is_broken: bool,
    /// The bug that is planted in it, if it is a mutant of the correct variant.
    pub mutant: Option<Mutant>,
}

impl Variant {
    /// The correct variant of the same design.
    pub fn reference(self) -> Self {
        Self { name: REFERENCE, is_broken: false, mutant: None, ..self }
    }

    /// Whether it is in the third that is held out. The hash is FNV-1a, so that the choice never changes.
    pub fn is_held_out(self) -> bool {
        let mix = |hash: u64, byte: u8| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3);
        // The mutants of one line often have the same effect, so they stay together.
        let name = self.mutant.map_or_else(|| self.to_string(), line_of);
        name.bytes().fold(0xcbf2_9ce4_8422_2325, mix).is_multiple_of(3)
    }

    /// Whether a filter selects it: the name of its design, its own name, `design/variant`, or the start of its name and `*`.
    pub fn matches(self, filter: &str) -> bool {
        if let Some(start) = filter.strip_suffix('*') {
            return self.name.starts_with(start);
        }
        let name = self.mutant.map_or(self.name.to_owned(), |mutant| mutant.id.to_string());
        filter == self.design || filter == name || filter == format!("{}/{name}", self.design)
    }
}

impl fmt::Display for Variant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(mutant) = self.mutant else { return write!(f, "{}/{}", self.design, self.name) };
        write!(f, "{}/{} ({} {})", self.design, mutant.id, line_of(mutant), mutant.change)
    }
}

fn line_of(mutant: Mutant) -> String {
    format!("{}:{}", mutant.location.file(), mutant.location.line())
}

/// The reference designs of this build, with their general searches and the scenario files of the repository.
pub struct Library {
    catalogue: Catalogue,
    searches: Vec<Scenario>,
    files: Vec<Scenario>,
}

impl Library {
    /// Reads the scenarios.
    ///
    /// # Panics
    /// If the repository's directory `scenarios` cannot be read.
    pub fn load() -> Self {
        let catalogue = Catalogue::builtin();
        let names = catalogue.names();
        let searches = names.designs.iter().map(|design| {
            let text = wrack_scenario::search(design, &names).expect("a workload fits");
            let path = format!("{}/{}", wrack_scenario::SEARCH, design.name);
            wrack_scenario::read(&path, &text, &names).expect("a general search is valid")
        });
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        // Files that are not complete scenarios of a design in this build are of no use here.
        let read = |path: PathBuf| {
            let name = path.strip_prefix(&root).ok()?.to_str()?;
            let beside = |file: &str| fs::read_to_string(path.with_file_name(file));
            let complete = wrack_scenario::bring_in_files(
                name,
                &fs::read_to_string(&path).ok()?,
                |file, _| beside(file).map_err(|error| error.to_string()),
            );
            wrack_scenario::read(name, &complete.ok()?.text, &names).ok()
        };
        let families = entries(&root.join("scenarios")).into_iter().filter(|path| path.is_dir());
        let files = families.flat_map(|family| entries(&family)).filter_map(read).collect();
        Self { searches: searches.collect(), files, catalogue }
    }

    /// All variants, broken or not.
    pub fn variants(&self) -> Vec<Variant> {
        let mut all = Vec::new();
        for design in &self.catalogue.names().designs {
            all.extend(design.variants.iter().map(|variant| Variant {
                design: design.name,
                name: variant.name,
                is_broken: variant.broken,
                mutant: None,
            }));
        }
        all
    }

    /// The planted mutants that a few runs of the correct variants reach. Shared code counts for the first design that runs it.
    pub fn mutants(&self) -> Vec<Variant> {
        let mut seen = BTreeSet::new();
        let mut all = Vec::new();
        for reference in self.variants().into_iter().filter(|variant| variant.name == REFERENCE) {
            let reached = self.with_case(self.search(reference), reference, |case| {
                mutant::reached(|| {
                    for seed in 0..PROBING_SEEDS {
                        let scenario = &swarm::draw(case.scenario, case.design, seed);
                        RunRequest::new(Case { scenario, ..case }, seed).execute();
                    }
                })
            });
            for mutant in reached.into_iter().filter(|mutant| seen.insert(mutant.id)) {
                all.push(Variant { is_broken: true, mutant: Some(mutant), ..reference });
            }
        }
        all
    }

    /// The general search of the variant's design.
    pub fn search(&self, variant: Variant) -> &Scenario {
        let search = self.searches.iter().find(|search| search.design == variant.design);
        search.expect("each design has a general search")
    }

    /// The scenario that demonstrates a broken variant.
    pub fn demonstration(&self, variant: Variant) -> Option<&Scenario> {
        let expects =
            |expected: &Expectation| expected.variant == variant.name && expected.anomaly.is_some();
        let shows = |scenario: &&Scenario| {
            scenario.design == variant.design
                && scenario.swarm.is_none()
                && scenario.variants.iter().any(expects)
        };
        self.files
            .iter()
            .filter(shows)
            .min_by_key(|scenario| scenario.name.starts_with("regressions"))
    }

    /// Calls `work` with the case of a variant in a scenario, which need not list the variant.
    pub fn with_case<R>(
        &self,
        scenario: &Scenario,
        variant: Variant,
        work: impl FnOnce(Case<'_>) -> R,
    ) -> R {
        let listed = scenario.variants.iter().find(|expected| expected.variant == variant.name);
        let unlisted = Expectation { variant: variant.name.into(), ..scenario.variants[0].clone() };
        let case = Case {
            scenario,
            design: self.catalogue.of(scenario),
            variant: listed.unwrap_or(&unlisted),
        };
        mutant::with(variant.mutant.map(|mutant| mutant.id), || work(case))
    }
}

pub(crate) fn entries(directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).expect("the directory is in the repository");
    let mut paths = Vec::from_iter(entries.flatten().map(|entry| entry.path()));
    paths.sort();
    paths
}
