use wrack_history::Settings;
use wrack_runner::catalogue;

use super::*;

/// Writes and reads one variant of each scenario, or every one with `WRACK_ALL_CASES`.
#[test]
#[ignore = "slow"]
fn every_anomaly_of_the_repository_can_be_written_down() {
    let designs = catalogue::Catalogue::builtin();
    let (scenarios, catalogue) = (repository::scenarios(&designs), designs.names());
    let each = if std::env::var_os("WRACK_ALL_CASES").is_some() { usize::MAX } else { 1 };
    let expected = |scenario: &Scenario| {
        let variants = scenario.variants.iter().filter(|variant| variant.anomaly.is_some());
        let variants = variants.take(each);
        variants.map(|variant| (scenario.clone(), variant.clone())).collect::<Vec<_>>()
    };
    let broken: Vec<_> = scenarios.iter().flat_map(expected).collect();
    let written = parallel::map(&broken, |(scenario, variant)| {
        let design = designs.of(scenario);
        let run = Case { scenario, design, variant }.traced(0, TraceLevel::Events);
        let shows = run.anomalies().any(|anomaly| Some(&anomaly.code) == variant.anomaly.as_ref());
        let read = as_file(&complete(scenario, variant, &run), &catalogue);
        shows.then_some(read.map_err(|wrong| format!("{}: {wrong}", variant.variant)))
    });
    let written: Vec<_> = written.into_iter().flatten().collect();
    assert!(written.len() * 10 > broken.len() * 9, "{} show their anomaly", written.len());
    written.into_iter().for_each(|read| drop(read.unwrap_or_else(|wrong| panic!("{wrong}"))));
}

#[test]
fn a_smaller_story_has_the_same_causes() {
    let designs = catalogue::Catalogue::builtin();
    let name = "two-phase-commit/coordinator-dies";
    let scenarios = repository::scenarios(&designs);
    let scenario = scenarios.iter().find(|scenario| scenario.name == name).unwrap();
    let (catalogue, design) = (designs.names(), designs.of(scenario));
    let goal = Goal { variant: "heuristic_abort".into(), seed: 0, code: "ATOM".into() };
    let budget = Budget { runs_max: 1, is_over: &|| false, tell: &|_, _| () };
    let shrinker = Shrinker::start(scenario, design, &catalogue, &goal, &budget);
    let shrinker = shrinker.unwrap_or_else(|why| panic!("{why:?}"));
    assert!(shrinker.has_same_causes(&shrinker.best));
    assert!(shrinker.needs_faults);
    // The workload has a copy of the parameter `balance`, which must change with the design.
    let poorer = shrinker.with_parameter("balance", 1);
    let balance = |settings: &Settings| settings.integer("balance");
    assert_eq!(balance(&poorer.parameters), Some(1));
    assert_eq!(balance(&poorer.workload.settings), Some(1));
}

#[test]
fn every_draw_of_a_swarm_can_be_written_down() {
    let designs = catalogue::Catalogue::builtin();
    let catalogue = designs.names();
    let mut drawn = 0;
    let searches = catalogue.designs.iter().map(|design| {
        let text = wrack_scenario::search(design, &catalogue).unwrap();
        wrack_scenario::read(&format!("search/{}", design.name), &text, &catalogue).unwrap()
    });
    let scenarios = Vec::from_iter(repository::scenarios(&designs).into_iter().chain(searches));
    for scenario in scenarios.iter().filter(|one| one.swarm.is_some()) {
        for seed in 0..12 {
            let seed = wrack_runner::swarm::draw(scenario, designs.of(scenario), seed);
            let mut seed = seed.into_owned();
            // Drawn faults need no effect, but explicit ones do.
            seed.faults.iter_mut().for_each(|fault| fault.min_effect = 1);
            drawn += seed.faults.len();
            as_file(&seed, &catalogue).unwrap_or_else(|wrong| panic!("{wrong}"));
        }
    }
    assert!(drawn > 5_000, "{drawn} faults");
}
