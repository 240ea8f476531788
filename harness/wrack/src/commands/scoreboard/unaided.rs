//! `wrack scoreboard --unaided`: how fast the general search finds each broken variant.
//!
//! A search runs seeds of the general search of a design, until the time is over or a run shows an anomaly that the
//! reference does not show with the same seed. Several searches from different seeds show how much a result depends on chance.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use cpu_time::ThreadTime;
use wrack_history::{Catalogue as Names, Run, Seed, SmolStr};
use wrack_reports::Unaided;
use wrack_runner::{Case, Catalogue, Purpose, Reached};
use wrack_runs::search::guide::Guide;
use wrack_scenario::{Expectation, SEARCH, Scenario, design_of};

use crate::cli;
use crate::commands::files;
use crate::commands::work::{SharedCase, Terms, Work};
use crate::exit::Failure;

/// The distance between the first seeds of two searches. It is larger than the number of runs of a search.
const APART: u64 = 100_000;

/// The result of one search.
struct Search {
    runs: u64,
    cpu: Duration,
    /// The seed of the run with the anomaly, and the codes that only the variant shows.
    found: Option<(Seed, BTreeSet<SmolStr>)>,
}

/// Searches each broken variant of these designs as often and for as long as the options say.
///
/// Variants whose anomaly only a scenario requires are listed, but not searched: the design does not promise its
/// absence, so the general search does not look for it.
pub fn unaided(
    designs: &Catalogue,
    wanted: &[&str],
    options: &cli::Scoreboard,
) -> Result<Vec<Unaided>, Failure> {
    let (searches, limit) = (options.searches, options.time_limit);
    let names = designs.names();
    let scenarios = wanted.iter().map(|name| PathBuf::from(format!("{SEARCH}/{name}")));
    let scenarios = files::scenarios(&scenarios.collect::<Vec<_>>(), &names)?;
    let directed = directed(wanted, &names)?;
    let cases = scenarios.iter().flat_map(|scenario| {
        let design = designs.of(scenario);
        let is_broken = |name: &str| design.info.variant(name).is_some_and(|one| one.broken);
        let variants = scenario.variants.iter().filter(move |one| is_broken(&one.variant));
        variants.map(move |variant| Case { scenario, design, variant })
    });
    let rows: Vec<(Case<'_>, Vec<String>)> =
        cases.map(|case| (case, not_promised(case, &directed))).collect();
    let searched = rows.iter().filter(|(_, not_promised)| not_promised.is_empty());
    let tasks = searched.flat_map(|(case, _)| {
        let case = SharedCase::of(*case);
        let firsts = (0..searches).map(|number| options.seeds.start + number * APART);
        firsts.map(move |first| case.task(move |case| search(case, reference(case), first, limit)))
    });
    let mut work = Work::begin(Terms::default());
    let found = work.tasks("each a whole search", tasks).collect::<Result<Vec<_>, _>>()?;
    let mut found = found.chunks(searches as usize);
    let row = |(case, not_promised): &(Case<'_>, Vec<String>)| match not_promised.is_empty() {
        true => row(*case, found.next().unwrap_or_default()),
        false => Unaided { not_promised: not_promised.clone(), ..row(*case, &[]) },
    };
    Ok(rows.iter().map(row).collect())
}

/// The scenarios of these designs.
fn directed(designs: &[&str], catalogue: &Names) -> Result<Vec<Scenario>, Failure> {
    let mut sources = files::all_sources()?;
    sources.retain(|source| {
        let design = source.text().ok().and_then(|text| design_of(&text));
        design.is_some_and(|design| designs.contains(&design.as_str()))
    });
    files::read(sources, catalogue)
}

/// The anomalies that directed scenarios expect of the variant, if the design promises the absence of none of them.
fn not_promised(case: Case<'_>, directed: &[Scenario]) -> Vec<String> {
    let of_design = directed.iter().filter(|scenario| scenario.design == case.scenario.design);
    let variants = of_design.flat_map(|scenario| &scenario.variants);
    let expected = variants.filter(|one| one.variant == case.variant.variant);
    let expected: BTreeSet<&SmolStr> = expected.filter_map(|one| one.anomaly.as_ref()).collect();
    let is_promised = |code: &&SmolStr| case.design.info.guarantees.contains(&code.as_str());
    match expected.iter().any(is_promised) {
        true => Vec::new(),
        false => expected.into_iter().map(ToString::to_string).collect(),
    }
}

/// The variant of the general search that the case is compared with: the first correct one.
fn reference(case: Case<'_>) -> Option<&Expectation> {
    let correct = case.design.info.variants.iter().find(|variant| !variant.broken)?;
    case.scenario.variants.iter().find(|one| one.variant == correct.name)
}

/// One task runs all seeds of a search, because the processor time of its thread is what is measured.
fn search(case: Case<'_>, reference: Option<&Expectation>, first: u64, limit: Duration) -> Search {
    let began = ThreadTime::now();
    let mut guide = Guide::new(first..first + APART, APART, case.scenario.phases.faults_ns);
    let mut runs = 0;
    while let Some(seed) = guide.next(1).pop().filter(|_| began.elapsed() < limit) {
        let scenario = case.scenario.branched(&seed);
        let case = Case { scenario: &scenario, ..case };
        let (run, Reached { states, .. }) = case.execute(seed.first, Purpose::Search);
        runs += 1;
        let mut codes = codes_of(&run);
        if let Some(variant) = reference.filter(|_| !codes.is_empty()) {
            codes = &codes - &codes_of(&Case { variant, ..case }.run(seed.first));
        }
        if !codes.is_empty() {
            return Search { runs, cpu: began.elapsed(), found: Some((seed, codes)) };
        }
        guide.learn(&seed, &states);
    }
    Search { runs, cpu: began.elapsed(), found: None }
}

fn codes_of(run: &Run) -> BTreeSet<SmolStr> {
    run.anomalies().map(|anomaly| anomaly.code.clone()).collect()
}

fn row(case: Case<'_>, searches: &[Search]) -> Unaided {
    let median = |mut values: Vec<u64>| {
        values.sort_unstable();
        values.get(values.len() / 2).copied().unwrap_or(0)
    };
    let found = searches.iter().filter_map(|search| search.found.as_ref());
    let codes: BTreeSet<&SmolStr> = found.clone().flat_map(|(_, codes)| codes).collect();
    Unaided {
        design: case.scenario.design.to_string(),
        variant: case.variant.variant.to_string(),
        searches: searches.len() as u64,
        found: found.clone().count() as u64,
        runs: median(searches.iter().map(|search| search.runs).collect()),
        cpu_ms: median(searches.iter().map(|search| search.cpu.as_millis() as u64).collect()),
        anomalies: codes.into_iter().map(ToString::to_string).collect(),
        not_promised: Vec::new(),
        seed: found.map(|(seed, _)| seed.clone()).min(),
    }
}

#[cfg(all(test, feature = "designs"))]
mod tests {
    use super::*;

    #[test]
    fn an_anomaly_that_the_reference_shows_too_is_not_credited() {
        let designs = Catalogue::builtin();
        let path = PathBuf::from("search/failover");
        let scenario = &files::scenarios(&[path], &designs.names()).unwrap()[0];
        let variant = scenario.variants.iter().find(|one| one.variant == "replica_as_authority");
        let case = Case { scenario, design: designs.of(scenario), variant: variant.unwrap() };
        assert_eq!(reference(case).unwrap().variant, "reference");
        let found = search(case, reference(case), 0, Duration::from_secs(10));
        assert!(found.found.unwrap().1.contains("LIN"));
        // A reference with the same bug.
        let alike = search(case, variant, 0, found.cpu);
        assert!(alike.runs > 0 && alike.found.is_none());
    }
}
