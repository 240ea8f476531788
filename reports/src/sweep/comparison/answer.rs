//! The conclusion of a comparison: which configurations pass, and why the others fail.

use wrack_history::comparison::{Comparison, Point, Ranking, has_solution};
use wrack_history::gameday::Standing;

use super::selection::{Selection, Thresholds};
use super::{configuration_name, guarantees, metrics, missed_seeds};
use crate::text;

/// One sentence that says which configurations pass. It says "only" if all others are known to fail.
pub(crate) fn answer(comparison: &Comparison) -> String {
    let points = &comparison.points;
    let passing = Selection::new(comparison, |point| point.meets_everything == Some(true));
    let unknown = points.iter().filter(|point| point.meets_everything.is_none()).count();
    let total = points.len();
    let goal = goal(comparison);
    if unknown == total {
        return format!("None of the {total} configurations has a conclusive result.");
    }
    if passing.is_everything() {
        let all = if total == 2 { "Both".into() } else { format!("All {total}") };
        return format!("{all} tested configurations meet every {goal}.");
    }
    let claim = if passing.count > 0 {
        which_pass(comparison, &passing, unknown == 0)
    } else if unknown > 0 {
        format!("No configuration is known to meet every {goal}")
    } else {
        format!("No tested configuration meets every {goal}")
    };
    match unknown {
        0 => format!("{claim}."),
        1 => format!("{claim}; 1 configuration is inconclusive."),
        _ => format!("{claim}; {unknown} configurations are inconclusive."),
    }
}

/// What separates passing from failing. A configuration can meet every SLO and still violate a guarantee.
fn goal(comparison: &Comparison) -> &'static str {
    if metrics(comparison).iter().all(|metric| metric.objective.is_none()) {
        return "guarantee";
    }
    let misses_slo = |point: &Point| point.metrics.iter().any(|metric| missed_seeds(metric) > 0);
    let mut failing =
        comparison.points.iter().filter(|point| point.meets_everything == Some(false));
    if failing.all(misses_slo) { "SLO" } else { "SLO and guarantee" }
}

fn which_pass(comparison: &Comparison, passing: &Selection<'_>, others_fail: bool) -> String {
    let goal = goal(comparison);
    if others_fail && let Some(Thresholds { is_upper, setting, limits }) = passing.thresholds() {
        let extreme = if is_upper { "highest" } else { "lowest" };
        return format!("The {extreme} tested {setting} that meets every {goal} is {limits}");
    }
    let Some(description) = passing.description("by") else {
        let example = comparison.points.iter().find(|point| point.meets_everything == Some(true));
        return format!(
            "Every {goal} is met in {} of {} configurations, for example with {}",
            passing.count,
            comparison.points.len(),
            configuration_name(comparison, example.expect("a configuration passes"))
        );
    };
    let irrelevant = passing.irrelevant_axis();
    let regardless = irrelevant.map(|name| format!(", regardless of {name}")).unwrap_or_default();
    if !others_fail {
        return format!("Every {goal} is met {description}{regardless}");
    }
    if let Some(others) = passing.other_values() {
        return format!("Every {goal} is met {description}, but not with {others}");
    }
    let candidates = passing.candidates(&passing.blocks[0]);
    if candidates.is_empty() || passing.blocks.len() > 1 {
        return format!(
            "Among the tested values, every {goal} is met only {description}{regardless}"
        );
    }
    let verb = if candidates.len() == 1 { "meets" } else { "meet" };
    let claim = format!("Only {} {verb} every {goal}", text::list(&candidates));
    let conditions = passing.conditions(&passing.blocks[0]);
    if conditions.is_empty() {
        claim + &regardless
    } else {
        format!("{claim}, and only {conditions}")
    }
}

/// A sentence for each violated guarantee and each missed SLO, which says where that happens.
pub(crate) fn reasons(comparison: &Comparison) -> Vec<String> {
    let mut reasons = Vec::new();
    let any_passes = comparison.points.iter().any(|point| point.meets_everything == Some(true));
    if any_passes && comparison.standing == Standing::NotAsExpected {
        let why = if has_solution(&comparison.points) {
            "it found an unexpected violation"
        } else {
            "only the model passes, and the real system does not"
        };
        reasons.push(format!("The sweep fails because {why}."));
    }
    for code in guarantees(comparison) {
        let violating = Selection::new(comparison, |point| {
            point.guarantees.get(code).is_some_and(|counts| counts.broken > 0)
        });
        if violating.count > 0 {
            let name = text::name_of(code);
            reasons.push(format!("The {name} guarantee is violated {}.", violating.brief("by")));
        }
    }
    for metric in metrics(comparison) {
        let missing = Selection::new(comparison, |point| {
            point.metric(&metric.name).is_some_and(|own| missed_seeds(own) > 0)
        });
        if missing.count > 0 {
            let name = text::metric_name(&metric.name);
            reasons.push(format!("The SLO for {name} is missed {}.", missing.brief("by")));
        }
    }
    reasons
}

/// Which configuration is best in a metric, as far as the seeds show.
pub(crate) fn difference(comparison: &Comparison, ranking: &Ranking) -> String {
    let best = &comparison.points[ranking.best];
    let others = comparison.points.len() - 1;
    let name = configuration_name(comparison, best);
    let distribution = best.metric(&ranking.metric).and_then(|metric| metric.distribution);
    match ranking.worse[..] {
        [] if distribution.is_some_and(|all| all.median.at_least) => {
            "only lower bounds, which cannot be compared".into()
        }
        [] => "no significant difference".into(),
        _ if ranking.worse.len() == others => format!("best with {name}"),
        [worse] => {
            let other = configuration_name(comparison, &comparison.points[worse]);
            format!("better with {name} than with {other}")
        }
        _ => format!("better with {name} than in {} of the {others} others", ranking.worse.len()),
    }
}
