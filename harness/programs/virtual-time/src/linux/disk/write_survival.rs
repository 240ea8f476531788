//! Draws which of the changes that are not durable survive a power failure.
//!
//! Independent draws for all changes would seldom keep all later ones and lose an earlier one, or
//! the reverse. So most failures split the changes at one moment.
//!
//! Without tearing, the Linux model saves a file's length without its data only if a later sync,
//! perhaps of another file, committed the journal.

use wrack_sim::chance::Stream;
use wrack_sim::world::TailChance;

/// Half of the splits are among this many of the last changes.
const RECENT: usize = 4;

/// Which changes survive one power failure.
pub struct WriteSurvival<'a> {
    pub chance: &'a mut Stream,
    survivors: Survivors,
    /// Whether writes can survive in part.
    pub tears: bool,
}

enum Survivors {
    /// The changes before this tick.
    Before(u64),
    /// All changes of that which has changed at this tick or later.
    From(u64),
    /// The names and lengths before this tick, and no pages: a commit came before any writeback.
    Metadata(u64),
    Any,
}

impl<'a> WriteSurvival<'a> {
    pub fn draw(chance: &'a mut Stream, tail: TailChance, mut ticks: Vec<u64>) -> Self {
        ticks.sort_unstable();
        ticks.dedup();
        let later = ticks.get(1..).unwrap_or_default();
        let skipped = if chance.below(2) == 0 { later.len().saturating_sub(RECENT) } else { 0 };
        let split = chance.pick(&later[skipped..]).copied();
        let survivors = match (chance.chance(tail.lucky_per_million), chance.below(8)) {
            (false, _) => Survivors::Before(0),
            (true, 0..2) => Survivors::Before(split.unwrap_or(u64::MAX)),
            (true, 2..5) => Survivors::From(split.unwrap_or(0)),
            (true, 7) => {
                Survivors::Metadata(split.filter(|_| chance.below(2) == 0).unwrap_or(u64::MAX))
            }
            (true, _) => Survivors::Any,
        };
        Self { tears: chance.chance(tail.torn_per_million), chance, survivors }
    }

    /// How many survive of the changes of a page.
    pub(crate) fn kept_of_page(&mut self, ticks: impl IntoIterator<Item = u64>) -> usize {
        if matches!(self.survivors, Survivors::Metadata(_)) { 0 } else { self.kept(ticks) }
    }

    /// How many survive of changes that persist in this order.
    pub fn kept(&mut self, ticks: impl IntoIterator<Item = u64>) -> usize {
        let ticks = Vec::from_iter(ticks);
        match self.survivors {
            Survivors::Before(split) | Survivors::Metadata(split) => {
                ticks.partition_point(|tick| *tick < split)
            }
            Survivors::From(split) if ticks.last() >= Some(&split) => ticks.len(),
            Survivors::From(_) => 0,
            Survivors::Any => self.chance.between(0, ticks.len() as u64) as usize,
        }
    }
}
