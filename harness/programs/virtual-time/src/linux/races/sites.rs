//! The sites that a process has executed, and the choice among them.
//!
//! A round picks a class, and then one of its sites. So a few locks get as many stalls as thousands of stores, and a rare
//! site as many as a hot one.

use std::collections::BTreeMap;

use rustc_hash::FxHashSet;
use wrack_sim::chance::Stream;
use wrack_tracee::Watch;

/// The most bytes of a [`Location`].
pub(crate) const ORIGINAL_BYTES: usize = 12;
/// A class has its full weight from this many sites on.
const SITES_FULL: usize = 4;
/// The program's own code has this many times the weight of its libraries.
const OWN_FACTOR: u64 = 4;

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub enum Site {
    Instruction(Location),
    /// A few instructions of CPython.
    Bytecode(Watch),
    /// The address of a `Method` of HotSpot, whose code changes as it is compiled.
    Method(u64),
}

/// An instruction of a file, in a process.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Location {
    pub address: u64,
    /// The first few bytes from there. A breakpoint replaces one.
    pub original: &'static [u8],
    /// Whether it belongs to the program, and not to a library.
    pub is_own: bool,
    pub is_go: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Class {
    /// Another thread has changed its memory during a stall there.
    Contended,
    /// An access to a shared mapping.
    Shared,
    /// An atomic instruction, or the call of a lock.
    Synchronising,
    /// Threads take much longer to get there than to most sites.
    Infrequent,
    /// A load and a store in one instruction that is not atomic.
    Update,
    Store,
    Call,
    Load,
    /// Python or Java.
    Script,
}

impl Class {
    /// Where memory is known to be shared, it does not matter whose code it is.
    pub fn weight(self, is_own: bool) -> u64 {
        let factor = if is_own { OWN_FACTOR } else { 1 };
        match self {
            Self::Contended | Self::Shared => 12 * OWN_FACTOR,
            Self::Synchronising | Self::Infrequent => 8 * factor,
            Self::Script | Self::Update | Self::Store => 4 * factor,
            Self::Call | Self::Load => factor,
        }
    }
}

#[derive(Clone, Default)]
pub struct Sites {
    /// By their class, and whether they are the program's own.
    groups: BTreeMap<(Class, bool), Vec<Site>>,
    known: FxHashSet<(Class, Site)>,
    /// The number of hits, and the sum of the binary logarithms of their waits.
    hits: u64,
    wait_sum: u64,
}

impl Sites {
    pub fn add(&mut self, site: Site, class: Class, is_own: bool) {
        if self.known.insert((class, site)) {
            self.groups.entry((class, is_own)).or_default().push(site);
        }
    }

    /// A breakpoint was hit after so many system calls. That is infrequent if it is over four times the geometric mean.
    pub(crate) fn note_wait(&mut self, location: Location, calls: u64) {
        let wait = u64::from((calls + 1).ilog2());
        (self.hits, self.wait_sum) = (self.hits + 1, self.wait_sum + wait);
        if wait * self.hits > self.wait_sum + 2 * self.hits {
            self.add(Site::Instruction(location), Class::Infrequent, location.is_own);
        }
    }

    /// Adds the instructions of another process that have certain addresses.
    pub fn adopt(&mut self, other: &Self, is_wanted: impl Fn(u64) -> bool) {
        for (&(class, is_own), sites) in &other.groups {
            let wanted = sites
                .iter()
                .filter(|site| matches!(site, Site::Instruction(it) if is_wanted(it.address)));
            wanted.for_each(|site| self.add(*site, class, is_own));
        }
    }

    pub fn pick(&self, chance: &mut Stream) -> Option<Site> {
        let ends = self.groups.iter().scan(0, |end, ((class, is_own), sites)| {
            *end += class.weight(*is_own) * sites.len().min(SITES_FULL) as u64;
            Some((*end, sites))
        });
        let ends = Vec::from_iter(ends);
        let drawn = chance.below(ends.last()?.0);
        chance.pick(ends.iter().find(|(end, _)| drawn < *end)?.1).copied()
    }
}
