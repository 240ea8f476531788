//! What a picture knows of an objective: its course over time, and the fault that cost most.
//!
//! [`Picture`] can get no field, so both are stored as series named `objective.PLACE.PART`, by the place of the objective in
//! its run. Only this module knows these names.

use wrack_history::gate::Unit;
use wrack_history::picture::{Picture, Series};

/// Ascending times, each with the value from then on; `None` begins a gap.
pub type Points = Vec<(u64, Option<i64>)>;

/// The metric of an objective over time, in the unit of its figure.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Course {
    /// What a point means.
    pub shape: Shape,
    /// The values.
    pub points: Points,
}

/// What the points of a course mean.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
    /// The metric over the samples of one interval.
    Intervals,
    /// The highest level of one interval.
    Peaks,
    /// The metric from the start of the run.
    Total,
    /// The value of one fault.
    Faults,
}

const SHAPES: [(Shape, &str); 4] = [
    (Shape::Intervals, "intervals"),
    (Shape::Peaks, "peaks"),
    (Shape::Total, "total"),
    (Shape::Faults, "faults"),
];

/// Why an objective was missed. A fault is a place among the faults of the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Blame {
    /// The same seed misses it without faults, too.
    NoFault,
    /// The run was not repeated. It misses the objective while no fault is active, too.
    OutsideFaults,
    /// Repetitions show that this fault cost most, and whether the objective is met without it.
    Tested(usize, Option<bool>),
    /// The run was not repeated. Most bad samples followed this fault.
    Suspected(usize),
}

impl Course {
    /// The course of the objective at this place, if the picture has it.
    pub fn of(picture: &Picture, place: usize) -> Option<Self> {
        SHAPES.into_iter().find_map(|(shape, part)| {
            let series = find(picture, &name(place, part))?;
            let mut points = Vec::from_iter(gaps(picture, series).map(|ns| (ns, None)));
            points.extend(series.points.iter().map(|(ns, value)| (*ns, Some(*value))));
            points.sort_by_key(|(ns, _)| *ns);
            Some(Self { shape, points })
        })
    }

    /// What [`Course::of`] reads.
    pub fn stored(&self, place: usize, unit: Unit) -> Vec<Series> {
        let (_, part) = SHAPES.iter().find(|(shape, _)| *shape == self.shape).expect("it has all");
        with_gaps(&name(place, part), unit, &self.points)
    }
}

impl Blame {
    /// The blame for the objective at this place, if the picture has it.
    pub fn of(picture: &Picture, place: usize) -> Option<Self> {
        (0..Self::all(0).len()).find_map(|kind| {
            let series = find(picture, &name(place, Self::all(0)[kind].1))?;
            let fault = usize::try_from(series.points.first()?.1).ok()?;
            Some(Self::all(fault)[kind].0)
        })
    }

    /// What [`Blame::of`] reads.
    pub fn stored(self, place: usize) -> Series {
        let fault = self.fault().unwrap_or(0);
        let (_, part) =
            Self::all(fault).into_iter().find(|(one, _)| *one == self).expect("it has all");
        let points = vec![(0, fault as i64)];
        Series { name: name(place, part).into(), unit: Unit::Count, node: None, points }
    }

    /// The fault that it names.
    pub fn fault(self) -> Option<usize> {
        match self {
            Self::Tested(fault, _) | Self::Suspected(fault) => Some(fault),
            Self::NoFault | Self::OutsideFaults => None,
        }
    }

    fn all(fault: usize) -> [(Self, &'static str); 6] {
        [
            (Self::NoFault, "missed-without-faults"),
            (Self::OutsideFaults, "missed-outside-faults"),
            (Self::Tested(fault, Some(true)), "met-without-costliest-fault"),
            (Self::Tested(fault, Some(false)), "missed-without-costliest-fault"),
            (Self::Tested(fault, None), "unknown-without-costliest-fault"),
            (Self::Suspected(fault), "suspected-fault"),
        ]
    }
}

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

fn name(place: usize, part: &str) -> String {
    format!("objective.{place}.{part}")
}

fn name_of_gaps(name: &str) -> String {
    format!("{name}.gaps")
}

fn find<'a>(picture: &'a Picture, name: &str) -> Option<&'a Series> {
    picture.series.iter().find(|series| series.name == name)
}

#[cfg(test)]
mod tests {
    use super::{Blame, Course, Picture, SHAPES, Unit};

    #[test]
    fn what_is_stored_is_read_again_for_its_own_objective() {
        for ((blame, _), (shape, _)) in Blame::all(7).into_iter().zip(SHAPES.into_iter().cycle()) {
            let course = Course { shape, points: vec![(0, Some(0)), (5, None), (9, Some(-3))] };
            let mut picture = Picture { series: course.stored(11, Unit::Ns), ..Picture::default() };
            picture.series.push(blame.stored(11));
            let read = |place| (Course::of(&picture, place), Blame::of(&picture, place));
            assert_eq!([read(11), read(1)], [(Some(course), Some(blame)), (None, None)]);
        }
    }
}
