//! Describes a subset of a grid exactly: "with a poll of 100ms and a batch of 10 to 50".
//!
//! Rows with the same selected columns form a block, and each block becomes one clause. A range
//! always names both ends, because nothing is known about values outside the grid.

use std::cmp::Reverse;

use wrack_history::comparison::{Comparison, Point};
use wrack_history::sort::OrderBy;

use super::names::{axis_name, has_candidates, selects_messages, value_name};
use crate::text;

/// A table is easier to read than a longer description.
const DESCRIPTION_CHARS_MAX: usize = 170;
const BRIEF_CHARS_MAX: usize = 90;
/// A setting whose name ends in one of these words cannot follow an article.
const NOT_NOUNS: [&str; 9] =
    ["after", "at", "before", "down", "every", "for", "nth", "to", "within"];

/// Some of the configurations of a comparison.
pub(super) struct Selection<'a> {
    comparison: &'a Comparison,
    pub count: usize,
    /// Disjoint, the largest first.
    pub blocks: Vec<Block>,
}

/// All combinations of some values. For each axis, it has their indexes in ascending order.
pub(super) struct Block(Vec<Vec<usize>>);

/// How far each candidate gets along a numeric axis.
pub(super) struct Thresholds {
    /// Whether the limits are the highest selected values, or the lowest.
    pub is_upper: bool,
    /// `request rate`.
    pub setting: String,
    /// `120/s for crdt, and 30/s for raft`.
    pub limits: String,
}

impl<'a> Selection<'a> {
    pub fn new(comparison: &'a Comparison, is_selected: impl Fn(&Point) -> bool) -> Self {
        let selected = Vec::from_iter(comparison.points.iter().map(is_selected));
        let row_axes = match candidate_axis(comparison) {
            Some(axis) => axis..axis + 1,
            None => 0..comparison.axes.len(),
        };
        let choices = row_axes.map(|axis| blocks_along(comparison, axis, &selected));
        let mut blocks = choices.min_by_key(Vec::len).unwrap_or_default();
        blocks.order_by(|block| Reverse(block.0.iter().map(Vec::len).product::<usize>()));
        Self { comparison, count: selected.iter().filter(|is_in| **is_in).count(), blocks }
    }

    pub(crate) fn is_everything(&self) -> bool {
        self.count == self.comparison.points.len()
    }

    /// The description if it fits on a line, or else the number of configurations.
    pub fn brief(&self, preposition: &str) -> String {
        if self.is_everything() {
            return "in every configuration".into();
        }
        let total = self.comparison.points.len();
        self.description(preposition)
            .filter(|description| description.chars().count() <= BRIEF_CHARS_MAX)
            .unwrap_or_else(|| format!("in {} of {total} configurations", self.count))
    }

    /// `by raft with a lease of 2s`, if it is short. The preposition goes before candidates.
    pub fn description(&self, preposition: &str) -> Option<String> {
        let clauses = self.blocks.iter().map(|block| self.clause(block, preposition));
        let conjunction = if candidate_axis(self.comparison).is_some() { "and" } else { "or" };
        joined(clauses.collect(), conjunction)
    }

    fn clause(&self, block: &Block, preposition: &str) -> String {
        let candidates = self.candidates(block);
        let conditions = self.conditions(block);
        if candidates.is_empty() {
            return conditions;
        }
        format!("{preposition} {} {conditions}", text::list(&candidates)).trim_end().into()
    }

    /// The designs or alternatives of a block, unless it has all of them.
    pub fn candidates(&self, block: &Block) -> Vec<String> {
        let axis = candidate_axis(self.comparison).filter(|axis| !self.spans(block, *axis));
        let Some(axis) = axis else { return Vec::new() };
        let names = block.0[axis].iter().map(|index| value_name(self.comparison, axis, *index));
        names.map(|name| if name.contains(' ') { format!("\"{name}\"") } else { name }).collect()
    }

    /// What a block requires of the other settings: `with a lease of 2s and 3 nodes`. Can be empty.
    pub fn conditions(&self, block: &Block) -> String {
        let mut settings = Vec::new();
        let mut scopes = Vec::new();
        for (axis, key) in self.comparison.axes.iter().enumerate() {
            if self.spans(block, axis) || candidate_axis(self.comparison) == Some(axis) {
                continue;
            }
            let indexes = &block.0[axis];
            if selects_messages(key) {
                let fault = key.subject.as_deref().unwrap_or("fault");
                let has_all = indexes.iter().any(|index| key.values[*index] == "all");
                let verb = if has_all { "affects" } else { "is limited to" };
                scopes.push(format!("when the {fault} {verb} {}", self.values(axis, indexes)));
            } else {
                settings.push(self.setting(axis, indexes));
            }
        }
        let scopes = scopes.join(" and ");
        if settings.is_empty() {
            return scopes;
        }
        format!("with {} {scopes}", settings.join(" and ")).trim_end().into()
    }

    /// The name of an axis whose value makes no difference to the selection.
    pub(crate) fn irrelevant_axis(&self) -> Option<String> {
        let is_irrelevant = |axis: &usize| self.blocks.iter().all(|block| self.spans(block, *axis));
        let axis = (0..self.comparison.axes.len()).find(is_irrelevant)?;
        Some(axis_name(self.comparison, axis))
    }

    /// Where each candidate's selected values end on a numeric axis, if all of them begin at the same end of that axis.
    pub(crate) fn thresholds(&self) -> Option<Thresholds> {
        let candidates = candidate_axis(self.comparison)?;
        let axis = 1 - candidates;
        let length = self.comparison.axes.get(axis)?.magnitudes.as_ref()?.len();
        let rows = || self.blocks.iter().map(|block| &block.0[axis]);
        let is_upper = rows().all(|row| row[row.len() - 1] + 1 == row.len());
        let is_lower = rows().all(|row| row[0] + row.len() == length);
        let covered: usize = self.blocks.iter().map(|block| block.0[candidates].len()).sum();
        let has_all_candidates = covered == self.comparison.axes[candidates].values.len();
        if self.blocks.len() < 2 || !has_all_candidates || !(is_upper || is_lower) {
            return None;
        }
        let mut blocks = Vec::from_iter(&self.blocks);
        blocks.order_by(|block| Reverse(block.0[axis].len()));
        let limits = Vec::from_iter(blocks.into_iter().map(|block| {
            let row = &block.0[axis];
            let index = if is_upper { row[row.len() - 1] } else { row[0] };
            let value = value_name(self.comparison, axis, index);
            format!("{value} for {}", text::list(&self.candidates(block)))
        }));
        let name = axis_name(self.comparison, axis);
        let setting = if is_plural(&name) { format!("value of {name}") } else { name };
        Some(Thresholds { is_upper, setting, limits: joined(limits, "and")? })
    }

    /// The values that are not selected, if the grid is a single numeric axis.
    pub(crate) fn other_values(&self) -> Option<String> {
        let [axis] = &self.comparison.axes[..] else { return None };
        let selected = &self.blocks.first()?.0[0];
        let others = (0..axis.magnitudes.as_ref()?.len()).filter(|index| !selected.contains(index));
        Some(self.values(0, &Vec::from_iter(others)))
    }

    fn spans(&self, block: &Block, axis: usize) -> bool {
        block.0[axis].len() == self.comparison.axes[axis].values.len()
    }

    /// `a lease of 2s`, `3 or 5 nodes`, or `pace set to open`.
    fn setting(&self, axis: usize, indexes: &[usize]) -> String {
        let key = &self.comparison.axes[axis];
        let name = axis_name(self.comparison, axis);
        let values = self.values(axis, indexes);
        let is_noun = !name.contains(|letter: char| letter.is_uppercase() || letter == '.')
            && name.rsplit(' ').next().is_some_and(|last| !NOT_NOUNS.contains(&last));
        if key.magnitudes.is_none() || !is_noun {
            return format!("{name} set to {values}");
        }
        if !is_plural(&name) {
            let article = if name.starts_with(['a', 'e', 'i', 'o', 'u']) { "an" } else { "a" };
            return format!("{article} {name} of {values}");
        }
        if key.values.iter().any(|value| value.parse::<u64>().is_err()) {
            return format!("{name} of {values}");
        }
        if values == "1" { text::counted(1, &name) } else { format!("{values} {name}") }
    }

    /// `1s, 2s or 8s`. Three or more neighbours on a numeric axis become a range: `1s to 4s`.
    fn values(&self, axis: usize, indexes: &[usize]) -> String {
        let is_numeric = self.comparison.axes[axis].magnitudes.is_some();
        let name = |index: &usize| value_name(self.comparison, axis, *index);
        let mut parts = Vec::new();
        for neighbours in indexes.chunk_by(|index, next| is_numeric && index + 1 == *next) {
            match neighbours {
                [first, _, .., last] => parts.push(format!("{} to {}", name(first), name(last))),
                few => parts.extend(few.iter().map(name)),
            }
        }
        let last = parts.pop().unwrap_or_default();
        if parts.is_empty() { last } else { format!("{} or {last}", parts.join(", ")) }
    }
}

/// Joins clauses into a list, unless that is empty or too long to read.
fn joined(mut clauses: Vec<String>, conjunction: &str) -> Option<String> {
    let mut list = clauses.pop()?;
    if !clauses.is_empty() {
        list = format!("{}, {conjunction} {list}", clauses.join(", "));
    }
    (list.chars().count() <= DESCRIPTION_CHARS_MAX).then_some(list)
}

fn is_plural(name: &str) -> bool {
    name.ends_with('s') && !name.ends_with("ss") && !name.ends_with("us")
}

fn candidate_axis(comparison: &Comparison) -> Option<usize> {
    comparison.axes.iter().position(has_candidates)
}

/// Groups the values of one axis by the values of the other axis with which they are selected.
fn blocks_along(comparison: &Comparison, row_axis: usize, selected: &[bool]) -> Vec<Block> {
    let rows = comparison.axes[row_axis].values.len();
    let columns = selected.len() / rows;
    let mut blocks = Vec::<Block>::new();
    for row in 0..rows {
        let point =
            |column| if row_axis == 0 { row * columns + column } else { column * rows + row };
        let in_row = Vec::from_iter((0..columns).filter(|column| selected[point(*column)]));
        if let Some(block) = blocks.iter_mut().find(|block| block.0[1] == in_row) {
            block.0[0].push(row);
        } else if !in_row.is_empty() {
            blocks.push(Block(vec![vec![row], in_row]));
        }
    }
    for block in &mut blocks {
        block.0.swap(0, row_axis);
        block.0.truncate(comparison.axes.len());
    }
    blocks
}
