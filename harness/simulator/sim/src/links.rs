//! The links of a run: the state of each ordered pair of nodes.

use crate::node::NodeId;

/// Link noise numbers messages within buckets of one millisecond.
const BUCKET_NS: u64 = 1_000_000;
/// Up to this number of nodes, all links are stored in a table, up to half a megabyte.
const TABLE_NODES_MAX: usize = 128;
/// Number of places in a set, in which a link of a large cluster can be stored. With smaller sets,
/// the cache would have to be several times as large to avoid full sets.
const PLACES_PER_SET: usize = 16;
/// Initial number of sets for a large cluster, as a power of two.
const SETS_LOG2_MIN: u32 = 8;

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Link {
    last_delivery: u64,
    bucket: u32,
    index: u32,
}

impl Link {
    /// Returns the delivery time, moved behind the previous delivery of the link if necessary.
    #[inline]
    pub fn in_order(&mut self, at: u64) -> u64 {
        self.last_delivery = at.max(self.last_delivery + 1);
        self.last_delivery
    }

    /// When the last message that keeps its order arrives.
    pub(crate) fn last_delivery(&self) -> u64 {
        self.last_delivery
    }

    /// The bucket of a message that is sent now, and its number in the bucket.
    #[inline]
    pub fn number(&mut self, now: u64) -> (u64, u32) {
        let bucket = now / BUCKET_NS;
        if self.bucket != bucket as u32 {
            self.bucket = bucket as u32;
            self.index = 0;
        }
        self.index += 1;
        (bucket, self.index - 1)
    }

    /// Whether the link can be forgotten: no message is in flight or in the current bucket.
    fn is_at_rest(&self, now: u64) -> bool {
        self.last_delivery < now && self.bucket != (now / BUCKET_NS) as u32
    }
}

/// All links. Those of a large cluster would not fit into the processor's cache (a thousand nodes
/// have a million links), so only busy ones are stored.
pub(crate) enum Links {
    Table { nodes: usize, links: Vec<Link> },
    Busy(Busy),
}

impl Links {
    pub fn new(nodes: usize) -> Self {
        if nodes <= TABLE_NODES_MAX {
            return Self::Table { nodes, links: vec![Link::default(); nodes * nodes] };
        }
        Self::Busy(Busy::new(SETS_LOG2_MIN))
    }

    /// The link from one node to another, at true time `now`.
    #[inline(always)]
    pub fn get(&mut self, from: NodeId, to: NodeId, now: u64) -> &mut Link {
        match self {
            Self::Table { nodes, links } => &mut links[from.index() * *nodes + to.index()],
            Self::Busy(busy) => busy.get(u32::from(from.0) << 16 | u32::from(to.0), now),
        }
    }
}

/// A set-associative cache of the busy links. A new link replaces an idle one of its set. If there
/// is none, the cache doubles.
pub(crate) struct Busy {
    sets_log2: u32,
    /// The pair of nodes that occupies each place of a set.
    pairs: Vec<Pairs>,
    links: Vec<[Link; PLACES_PER_SET]>,
}

/// Occupies one cache line of the processor.
#[derive(Clone, Copy)]
#[repr(align(64))]
struct Pairs([u32; PLACES_PER_SET]);

/// Marks a free place. It is no valid pair, because a cluster has at most 65,534 members.
const FREE: u32 = u32::MAX;

impl Busy {
    fn new(sets_log2: u32) -> Self {
        Self {
            sets_log2,
            pairs: vec![Pairs([FREE; PLACES_PER_SET]); 1 << sets_log2],
            links: vec![[Link::default(); PLACES_PER_SET]; 1 << sets_log2],
        }
    }

    #[inline(never)]
    fn get(&mut self, pair: u32, now: u64) -> &mut Link {
        let (set, place) = loop {
            // Fibonacci hashing (Knuth, volume 3, 6.4): the upper bits are the best.
            let set = (pair.wrapping_mul(0x9e37_79b1) >> (u32::BITS - self.sets_log2)) as usize;
            match self.place(set, pair, now) {
                Some(place) => break (set, place),
                None => self.double(now),
            }
        };
        let (owner, link) = (&mut self.pairs[set].0[place], &mut self.links[set][place]);
        if *owner != pair {
            (*owner, *link) = (pair, Link::default());
        }
        link
    }

    /// The place of a link in its set: its current one, or one that it can take.
    #[inline]
    fn place(&self, set: usize, pair: u32, now: u64) -> Option<usize> {
        let (Pairs(pairs), links) = (&self.pairs[set], &self.links[set]);
        // Compares all places without branches.
        let own =
            (0..).zip(pairs).fold(0u32, |own, (place, one)| own | u32::from(*one == pair) << place);
        if own != 0 {
            return Some(own.trailing_zeros() as usize);
        }
        (0..PLACES_PER_SET).find(|place| pairs[*place] == FREE || links[*place].is_at_rest(now))
    }

    #[cold]
    fn double(&mut self, now: u64) {
        let larger = Self::new(self.sets_log2 + 1);
        let Self { pairs, links, .. } = std::mem::replace(self, larger);
        let pairs = pairs.iter().flat_map(|Pairs(pairs)| pairs);
        for (pair, link) in pairs.zip(links.as_flattened()) {
            if *pair != FREE && !link.is_at_rest(now) {
                *self.get(*pair, now) = *link;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Links, SETS_LOG2_MIN, TABLE_NODES_MAX};
    use crate::chance::{finish, scale};
    use crate::node::NodeId;

    #[test]
    fn a_cache_that_drops_idle_links_gives_the_same_results() {
        let mut table = Links::new(TABLE_NODES_MAX);
        let mut busy = Links::new(TABLE_NODES_MAX + 1);
        let mut now = 0;
        for step in 0..100_000 {
            let word = finish(step);
            now += scale(word, 5_000);
            let id = |shift| NodeId(((word >> shift) % TABLE_NODES_MAX as u64) as u16);
            let route = |links: &mut Links| {
                let link = links.get(id(0), id(8), now);
                (link.number(now), link.in_order(now + scale(finish(word), 9_000_000)))
            };
            assert_eq!(route(&mut table), route(&mut busy));
        }
        // Some 2,000 messages are in flight at once.
        let Links::Busy(busy) = busy else { unreachable!("it is a large cluster") };
        assert!(busy.sets_log2 > SETS_LOG2_MIN, "it has doubled");
        assert!(busy.sets_log2 <= SETS_LOG2_MIN + 2);
    }
}
