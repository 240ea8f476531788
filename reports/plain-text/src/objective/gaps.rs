//! Series with gaps. A released [`Series`] has none, so a second one lists the times at which they begin.

use wrack_history::gate::Unit;
use wrack_history::picture::{Picture, Series};

/// A series of the values, and one of the times at which gaps begin. Empty ones are left out.
pub fn with_gaps(name: &str, unit: Unit, points: &[(u64, Option<i64>)]) -> Vec<Series> {
    let values = points.iter().filter_map(|(ns, value)| Some((*ns, (*value)?))).collect();
    let gaps = points.iter().filter(|(_, value)| value.is_none()).map(|(ns, _)| (*ns, 0)).collect();
    let both = [(name.into(), values), (name_of_gaps(name).into(), gaps)];
    let both = both.map(|(name, points)| Series { name, unit, node: None, points });
    both.into_iter().filter(|series| !series.points.is_empty()).collect()
}

/// The times at which the gaps of a series begin. Each lasts until the next point.
pub fn gaps(picture: &Picture, series: &Series) -> impl Iterator<Item = u64> {
    let name = name_of_gaps(&series.name);
    let found = picture.series.iter().find(|one| one.name == name && one.node == series.node);
    found.into_iter().flat_map(|gaps| &gaps.points).map(|(ns, _)| *ns)
}

fn name_of_gaps(name: &str) -> String {
    format!("{name}.gaps")
}
