//! Puts running systems in the place of the designs of a day.

use std::path::Path;

use wrack_history::gameday::Sign;
use wrack_runner::Catalogue;
use wrack_scenario::{Override, Plan, Playlist, Remedy, Scenario, Step};

use crate::commands::files;
use crate::commands::system::Placement;
use crate::exit::Failure;

/// The catalogue with which a remedy runs, or why it cannot run.
pub type Placed = Result<Catalogue, String>;

/// Replaces the designs of all checks and steps by running systems. In real time each of these runs once, because it takes
/// as long as its scenario.
pub fn place(
    placement: &Placement<'_>,
    designs: &Catalogue,
    playlist: &mut Playlist,
) -> Result<Catalogue, Failure> {
    let of_checks = playlist.checks.iter_mut().filter_map(|check| check.plan.as_mut());
    let of_steps = playlist.steps.iter_mut().map(|step| &mut step.plan);
    let plans: Vec<&mut Plan> = of_checks.chain(of_steps).collect();
    let scenarios = plans.iter().map(|plan| plan.scenario.clone()).collect();
    let (designs, placed) = placement.place(designs, scenarios)?;
    for (plan, scenario) in plans.into_iter().zip(placed) {
        adopt(plan, scenario, &designs);
    }
    if placement.system().is_some() {
        // An anomaly of a broken variant is no signal of the system that takes its place.
        for step in &mut playlist.steps {
            let expected = step.plan.variant.anomaly.clone();
            let is_its = |sign: &Sign| match sign {
                Sign::Anomaly(code) => Some(code) == expected.as_ref(),
                _ => true,
            };
            step.signals.retain(|signal| is_its(&signal.sign));
        }
    }
    Ok(designs)
}

/// Gives each remedy its own catalogue, because it can change the system. Call it before [`place`].
pub fn place_remedies(
    placement: &Placement<'_>,
    designs: &Catalogue,
    step: &mut Step,
) -> Vec<Placed> {
    let place = |remedy: &mut Remedy| {
        // The system would ignore the change, and the remedy would seem to have no effect.
        if placement.system().is_some() && changes_design(&remedy.plan, &step.plan) {
            return Err("it changes the design, and a running system takes its place".into());
        }
        place_remedy(placement.clone(), designs, remedy).map_err(|failure| failure.message)
    };
    step.remedies.iter_mut().map(place).collect()
}

fn place_remedy(
    mut placement: Placement<'_>,
    designs: &Catalogue,
    remedy: &mut Remedy,
) -> Result<Catalogue, Failure> {
    let mut scenarios = vec![remedy.plan.scenario.clone()];
    if placement.system().is_some() {
        let source = files::one(Path::new(&remedy.plan.scenario.path), &designs.names())?;
        scenarios =
            placement.scenarios(vec![source], &[Override::alternative(&remedy.name)], designs)?;
    }
    let (designs, mut placed) = placement.place(designs, scenarios)?;
    adopt(&mut remedy.plan, placed.remove(0), &designs);
    Ok(designs)
}

fn changes_design(Plan { scenario, variant, .. }: &Plan, played: &Plan) -> bool {
    scenario.design != played.scenario.design
        || scenario.parameters != played.scenario.parameters
        || variant.variant != played.variant.variant
}

fn adopt(plan: &mut Plan, scenario: Scenario, designs: &Catalogue) {
    let abilities = designs.of(&scenario).abilities;
    if abilities.is_black_box {
        plan.variant = scenario.variants[0].clone();
        if !abilities.must_repeat {
            plan.seeds.end = plan.seeds.start + 1;
        }
    }
    plan.scenario = scenario;
}
