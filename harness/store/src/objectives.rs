//! Charts of objectives in pictures without the key `typed`, which have them as series named `objective.INDEX.PART`.

use wrack_history::objective_chart::{Blame, Curve, ObjectiveChart, Shape};
use wrack_history::picture::Series;
use wrack_history::sort::OrderBy;

const PREFIX: &str = "objective.";
/// More objectives than any scenario has.
const OBJECTIVES_MAX: usize = 10_000;

/// Removes these series, and returns their charts in the order of the objectives.
pub(crate) fn take_charts(all: &mut Vec<Series>) -> Vec<ObjectiveChart> {
    let mut charts = Vec::new();
    for series in all.extract_if(.., |series| series.name.starts_with(PREFIX)) {
        let Some((index, part)) = series.name[PREFIX.len()..].split_once('.') else { continue };
        let Ok(index @ ..OBJECTIVES_MAX) = index.parse::<usize>() else { continue };
        if charts.len() <= index {
            charts.resize_with(index + 1, ObjectiveChart::default);
        }
        add_part(&mut charts[index], part, &series.points);
    }
    charts
}

fn add_part(chart: &mut ObjectiveChart, part: &str, points: &[(u64, i64)]) {
    let without_gaps = part.strip_suffix(".gaps");
    let shape = match without_gaps.unwrap_or(part) {
        "intervals" => Shape::Intervals,
        "peaks" => Shape::Peaks,
        "total" => Shape::Total,
        "faults" => Shape::Faults,
        _ => {
            chart.blame = blame(part, points);
            return;
        }
    };
    let curve = chart.curve.get_or_insert(Curve { shape, points: Vec::new() });
    let has_values = without_gaps.is_none();
    curve.points.extend(points.iter().map(|&(ns, value)| (ns, has_values.then_some(value))));
    curve.points.order_by(|(ns, value)| (*ns, value.is_some()));
}

/// The value of the only point is the index of the fault.
fn blame(part: &str, points: &[(u64, i64)]) -> Option<Blame> {
    let fault = usize::try_from(points.first()?.1).ok()?;
    Some(match part {
        "missed-without-faults" => Blame::NoFault,
        "missed-outside-faults" => Blame::OutsideFaults,
        "met-without-costliest-fault" => Blame::Tested(fault, Some(true)),
        "missed-without-costliest-fault" => Blame::Tested(fault, Some(false)),
        "unknown-without-costliest-fault" => Blame::Tested(fault, None),
        "suspected-fault" => Blame::Suspected(fault),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use wrack_history::gate::Unit;

    use super::{Blame, Curve, ObjectiveChart, Series, Shape, take_charts};

    #[test]
    fn series_become_the_chart_of_their_objective() {
        let series = |name: &str, points: &[(u64, i64)]| Series {
            name: name.into(),
            unit: Unit::Count,
            node: None,
            points: points.to_vec(),
        };
        let mut all = vec![
            series("objective.1.peaks", &[(0, 3), (9, 4)]),
            series("objective.1.peaks.gaps", &[(5, 0)]),
            series("objective.1.suspected-fault", &[(0, 2)]),
            series("backlog", &[(0, 1)]),
        ];
        let points = vec![(0, Some(3)), (5, None), (9, Some(4))];
        let curve = Some(Curve { shape: Shape::Peaks, points });
        let second =
            ObjectiveChart { curve, blame: Some(Blame::Suspected(2)), ..ObjectiveChart::default() };
        assert_eq!(take_charts(&mut all), [ObjectiveChart::default(), second]);
        assert_eq!(all.len(), 1);
    }
}
