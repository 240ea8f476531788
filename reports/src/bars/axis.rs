//! A time axis that leaves out long gaps in which no operation begins or ends.

use wrack_history::duration::{MICROSECOND, MILLISECOND, SECOND};
use wrack_history::spans::merged;
use wrack_history::{Moment, Operation};

use crate::plot::round_step;

/// A gap is cut out if it is longer than this multiple of the total duration of the operations.
const GAP_FACTOR: u64 = 2;
/// Width of a cut in the drawing.
const CUT_WIDTH: f64 = 44.0;
/// Maximum number of cuts, because each of them takes space.
const CUTS_MAX: usize = 6;
/// Minimum distance between labels.
const TICK_DISTANCE: f64 = 92.0;

/// Sections of time at a common scale, with cuts between them.
pub(super) struct CutAxis {
    pieces: Vec<Piece>,
    left: f64,
    right: f64,
}

#[derive(Clone, Copy, Debug)]
struct Piece {
    from_ns: u64,
    to_ns: u64,
    x: f64,
    end: f64,
}

impl CutAxis {
    /// The axis for these operations between two horizontal positions; `None` without operations.
    pub(super) fn over(operations: &[&Operation], left: u32, right: u32) -> Option<Self> {
        Self::of(joined(&spans(operations)), left, right)
    }

    fn of(spans: Vec<(u64, u64)>, left: u32, right: u32) -> Option<Self> {
        let (left, right) = (f64::from(left), f64::from(right));
        let shown: u64 = spans.iter().map(|(from, to)| to - from).sum();
        if spans.is_empty() {
            return None;
        }
        let cuts = (spans.len() - 1) as f64 * CUT_WIDTH;
        let scale = (right - left - cuts) / shown.max(1) as f64;
        let mut x = left;
        let pieces = spans.into_iter().map(|(from_ns, to_ns)| {
            let piece = Piece { from_ns, to_ns, x, end: x + (to_ns - from_ns) as f64 * scale };
            x = piece.end + CUT_WIDTH;
            piece
        });
        Some(Self { pieces: pieces.collect(), left, right })
    }

    /// The right edge, where operations without a completion leave the drawing.
    pub(super) fn right(&self) -> f64 {
        self.right
    }

    /// The horizontal position of a time. Times within a cut keep their order.
    pub(super) fn x(&self, ns: u64) -> f64 {
        let next = self.pieces.iter().position(|piece| ns <= piece.to_ns);
        let Some(next) = next else {
            return self.right;
        };
        let piece = self.pieces[next];
        if ns >= piece.from_ns {
            let length = piece.to_ns - piece.from_ns;
            return between(piece.x, piece.end, ns - piece.from_ns, length);
        }
        match next.checked_sub(1).map(|before| self.pieces[before]) {
            Some(before) => {
                let length = piece.from_ns - before.to_ns;
                between(before.end, piece.x, ns - before.to_ns, length)
            }
            None => self.left,
        }
    }

    /// The horizontal extent of a span; `None` if it lies outside of the axis.
    pub(super) fn span(&self, from_ns: u64, to_ns: u64) -> Option<(f64, f64)> {
        let first = self.pieces.first()?.from_ns;
        let last = self.pieces.last()?.to_ns;
        if to_ns < first || from_ns > last {
            return None;
        }
        Some((self.x(from_ns), self.x(to_ns)))
    }

    /// The cuts: left edge, right edge, and the omitted time in nanoseconds.
    pub(super) fn cuts(&self) -> impl Iterator<Item = (f64, f64, u64)> {
        self.pieces.windows(2).map(|pair| (pair[0].end, pair[1].x, pair[1].from_ns - pair[0].to_ns))
    }

    /// Round times with labels, if there is space for them.
    pub(super) fn ticks(&self) -> Vec<(f64, String)> {
        let shown: u64 = self.pieces.iter().map(|piece| piece.to_ns - piece.from_ns).sum();
        let room = ((self.right - self.left) / TICK_DISTANCE) as u64;
        let step = round_step(shown, room.max(1));
        let mut ticks: Vec<(f64, String)> = Vec::new();
        for piece in &self.pieces {
            let first = piece.from_ns.div_ceil(step);
            for ns in (first..=piece.to_ns / step).map(|index| index * step) {
                let x = self.x(ns);
                let near = |(last, _): &(f64, String)| x - last < TICK_DISTANCE * 0.8;
                if !ticks.last().is_some_and(near) {
                    ticks.push((x, tick_label(ns, step)));
                }
            }
        }
        ticks
    }
}

/// Interpolates between two positions by the ratio `part / whole`.
fn between(from: f64, to: f64, part: u64, whole: u64) -> f64 {
    from + (to - from) * (part as f64 / whole.max(1) as f64)
}

/// Formats a time with the decimals of a second that the step needs.
fn tick_label(ns: u64, step: u64) -> String {
    let decimals = match step {
        SECOND.. => return format!("{} s", ns / SECOND),
        MILLISECOND..SECOND => 3,
        MICROSECOND..MILLISECOND => 6,
        _ => 9,
    };
    let fraction = ns % SECOND / 10u64.pow(9 - decimals);
    format!("{}.{fraction:0width$} s", ns / SECOND, width = decimals as usize)
}

/// Both ends of each operation with a margin, so that the middle of a very long one can be cut out.
fn spans(operations: &[&Operation]) -> Vec<(u64, u64)> {
    let length = |operation: &&Operation| match operation.complete {
        Moment::NEVER => None,
        complete => Some(complete.ns.saturating_sub(operation.invoke.ns)),
    };
    let mut lengths = Vec::from_iter(operations.iter().filter_map(length));
    lengths.sort_unstable();
    let median = lengths.get(lengths.len() / 2).copied().unwrap_or(MILLISECOND);
    let margin = median / 8 + 1;
    let ends = operations.iter().flat_map(|operation| {
        let (from, length) = (operation.invoke.ns, length(operation).unwrap_or(median));
        let (to, part) = (from.saturating_add(length), length.min(median));
        [(from, from.saturating_add(part)), (to - part, to)]
    });
    ends.map(|(from, to)| (from.saturating_sub(margin), to.saturating_add(margin))).collect()
}

/// Merges spans with short gaps between them; at most [`CUTS_MAX`] gaps remain.
fn joined(spans: &[(u64, u64)]) -> Vec<(u64, u64)> {
    let union = merged(spans.to_vec(), 0);
    let busy: u64 = union.iter().map(|(from, to)| to - from).sum();
    let mut gaps: Vec<u64> = union.windows(2).map(|pair| pair[1].0 - pair[0].1).collect();
    gaps.sort_unstable_by_key(|gap| std::cmp::Reverse(*gap));
    let rank = gaps.get(CUTS_MAX).copied().unwrap_or(0);
    merged(union, busy.saturating_mul(GAP_FACTOR).max(rank))
}

#[cfg(test)]
mod tests {
    use super::{CutAxis, joined};

    #[test]
    fn long_gaps_are_cut_out_and_short_ones_are_not() {
        assert_eq!(joined(&[(0, 10), (15, 20)]), [(0, 20)]);
        assert_eq!(joined(&[(1_000, 1_010), (0, 10)]), [(0, 10), (1_000, 1_010)]);
        assert_eq!(joined(&[(0, 100), (5, 10)]), [(0, 100)]);
    }

    #[test]
    fn the_number_of_cuts_is_bounded() {
        let spans: Vec<(u64, u64)> =
            (0..100).map(|i| (i * 10_000_000, i * 10_000_000 + 1)).collect();
        assert!(joined(&spans).len() <= super::CUTS_MAX + 1);
    }

    #[test]
    fn positions_ascend_with_time() {
        let spans = [(1_000, 1_010), (5_000, 5_040), (5_020, 5_050)];
        let axis = CutAxis::of(joined(&spans), 100, 900).unwrap();
        let places: Vec<f64> = (0..6_000).map(|ns| axis.x(ns)).collect();
        assert!(places.is_sorted());
        assert_eq!((places[0], places[5_999]), (100.0, 900.0));
        assert_eq!(axis.cuts().count(), 1);
    }

    #[test]
    fn without_operations_there_is_no_axis() {
        assert!(CutAxis::over(&[], 0, 100).is_none());
    }
}
