//! Guided search: new seeds, and branches of earlier runs at states that few runs reached.
//!
//! The run of a branch repeats an earlier run up to a rare state, and continues with other random
//! draws and new faults. So it tries what can follow that state, which new seeds would seldom reach.
//! Half of the runs are new seeds in order, because a bug may need no rare state.
//!
//! The choice depends only on complete rounds. It is therefore the same for any number of jobs, and
//! for a search that was interrupted and resumed.

use std::collections::{BTreeMap, VecDeque};

use wrack_history::{Branch, Seed};
use wrack_runner::states::Moment;
use wrack_sim::Stream;
use wrack_sim::chance::Purpose;

const ROUND: u64 = 32;
/// The share of branches in later rounds, in millionths.
const BRANCHES_PER_MILLION: u32 = 500_000;
/// The maximum number of branches of a run.
const DEPTH_MAX: usize = 8;
/// The rarest of this number of states is chosen.
const CANDIDATES: usize = 8;
/// The maximum number of runs that are remembered for a state.
const WAYS_MAX: usize = 4;
/// The maximum number of states that are remembered.
const STATES_MAX: usize = 1 << 16;
/// Seeds of branches are below this number, so that they are short to write.
const BRANCH_SEEDS: u64 = 1_000_000;
/// A run branches up to 1, 10 or 100 ms after a state.
const AFTER_US: [u64; 3] = [1_000, 10_000, 100_000];
/// A branch needs this much time for faults, in microseconds.
const REST_US: u64 = 300_000;

/// A search in progress.
pub struct Guide {
    /// New seeds.
    fresh: Box<dyn Iterator<Item = u64>>,
    /// The number of runs that are not planned yet.
    left: u64,
    rounds: u64,
    /// The end of the fault phase, in microseconds.
    faults_us: u64,
    /// Seeds of this round that were not handed out yet.
    planned: VecDeque<Seed>,
    /// Seeds of this round that are running.
    awaited: Vec<Seed>,
    /// Seeds of this round with the states that they reached.
    known: BTreeMap<Seed, Vec<Moment>>,
    states: BTreeMap<u32, State>,
}

/// A state that runs have reached.
#[derive(Default)]
struct State {
    runs: u64,
    /// Some of these runs, each with the time in microseconds.
    ways: Vec<(Seed, u64)>,
}

impl Guide {
    /// A search with the given number of `runs`, whose fault phase ends at `faults_ns`.
    pub fn new(seeds: impl Iterator<Item = u64> + 'static, runs: u64, faults_ns: u64) -> Self {
        Self {
            fresh: Box::new(seeds),
            left: runs,
            rounds: 0,
            faults_us: faults_ns / 1_000,
            planned: VecDeque::new(),
            awaited: Vec::new(),
            known: BTreeMap::new(),
            states: BTreeMap::new(),
        }
    }

    /// The next seeds, at most `most`. Returns none if the search is over, or until the results of
    /// all seeds that were handed out are [known](Self::learn).
    pub fn next(&mut self, most: usize) -> Vec<Seed> {
        self.plan_if_due();
        let seeds: Vec<Seed> = self.planned.drain(..most.min(self.planned.len())).collect();
        self.awaited.extend(seeds.iter().cloned());
        seeds
    }

    /// Whether results of seeds that were handed out are missing.
    pub fn is_waiting(&self) -> bool {
        !self.awaited.is_empty()
    }

    /// Takes the states that a seed reached. It was handed out, or a resumed search would hand it
    /// out. Returns whether it belongs to this round and was not known yet.
    pub fn learn(&mut self, seed: &Seed, reached: &[Moment]) -> bool {
        self.plan_if_due();
        if let Some(place) = self.awaited.iter().position(|awaited| awaited == seed) {
            self.awaited.swap_remove(place);
        } else if let Some(place) = self.planned.iter().position(|planned| planned == seed) {
            self.planned.remove(place);
        } else {
            return false;
        }
        self.known.insert(seed.clone(), reached.to_vec());
        true
    }

    fn plan_if_due(&mut self) {
        if self.planned.is_empty() && self.awaited.is_empty() {
            for (seed, reached) in std::mem::take(&mut self.known) {
                self.remember(&seed, &reached);
            }
            self.plan();
        }
    }

    fn plan(&mut self) {
        let runs = ROUND.min(self.left);
        self.left -= runs;
        let mut stream = Stream::new(self.rounds, Purpose::Swarm, 0, u64::MAX);
        self.rounds += 1;
        let states = self.states.values().filter(|state| !state.ways.is_empty());
        let states: Vec<&State> = states.collect();
        let draw = |_| match stream.chance(BRANCHES_PER_MILLION) {
            true => branch(&states, &mut stream),
            false => None,
        };
        let branches: Vec<Option<Seed>> = (0..runs).map(draw).collect();
        // Those with the same beginning follow each other, so that a system needs one snapshot for them.
        let mut sorted = Vec::from_iter(branches.iter().flatten().cloned());
        sorted.sort();
        let mut sorted = sorted.into_iter();
        for branch in branches {
            let seed =
                branch.and_then(|_| sorted.next()).or_else(|| self.fresh.next().map(Seed::from));
            self.planned.extend(seed);
        }
    }

    fn remember(&mut self, seed: &Seed, reached: &[Moment]) {
        let since_us = seed.branches.last().map_or(0, |branch| branch.at_ns / 1_000);
        // What precedes the branch belongs to the earlier run.
        for Moment { state, us } in reached.iter().filter(|moment| moment.us >= since_us) {
            if self.states.len() >= STATES_MAX && !self.states.contains_key(state) {
                continue;
            }
            let state = self.states.entry(*state).or_default();
            state.runs += 1;
            let is_useful = us + REST_US < self.faults_us && seed.branches.len() < DEPTH_MAX;
            if is_useful && state.ways.len() < WAYS_MAX {
                state.ways.push((seed.clone(), *us));
            }
        }
    }
}

/// A branch at a rare one of these states; `None` if there are none.
fn branch(states: &[&State], stream: &mut Stream) -> Option<Seed> {
    let candidates: Vec<&State> =
        (0..CANDIDATES).filter_map(|_| stream.pick(states).copied()).collect();
    let state = candidates.into_iter().min_by_key(|state| state.runs)?;
    let (way, us) = stream.pick(&state.ways)?;
    let after_us = stream.pick(&AFTER_US).map_or(1, |most| 1 + stream.below(*most));
    let at_ns = (us + after_us) * 1_000;
    let mut branches = way.branches.clone();
    branches.retain(|branch| branch.at_ns < at_ns);
    branches.push(Branch { at_ns, seed: stream.below(BRANCH_SEEDS) });
    Some(Seed { first: way.first, branches })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    const FAULTS_NS: u64 = 6_000_000_000;

    /// Every run reaches a common state, and every fiftieth new seed a rare one.
    fn reached(seed: &Seed) -> Vec<Moment> {
        let rare = seed.first.is_multiple_of(50).then_some(Moment { state: 7, us: 2_000_000 });
        [Moment { state: 1, us: 1_000_000 }].into_iter().chain(rare).collect()
    }

    fn guide(runs: u64) -> Guide {
        Guide::new(0..runs, runs, FAULTS_NS)
    }

    /// The order of a search that hands out `most` seeds at once and gets their results in reverse.
    fn order(mut guide: Guide, most: usize) -> Vec<Seed> {
        let mut order = Vec::new();
        loop {
            let seeds = guide.next(most);
            if seeds.is_empty() {
                return order;
            }
            assert!(seeds.iter().rev().all(|seed| guide.learn(seed, &reached(seed))));
            order.extend(seeds);
        }
    }

    #[test]
    fn half_of_the_runs_are_new_seeds_and_the_others_branches() {
        let order = order(guide(1_000), 5);
        assert_eq!(order.len(), 1_000);
        assert_eq!(order.iter().collect::<BTreeSet<_>>().len(), 1_000);
        let branches = order.iter().filter(|seed| !seed.branches.is_empty()).count();
        assert!((400..600).contains(&branches), "{branches}");
    }

    #[test]
    fn runs_branch_soon_after_rare_states() {
        let order = order(guide(2_000), 32);
        let branches = order.iter().filter_map(|seed| Some((seed, seed.branches.last()?)));
        let after_rare = |(seed, branch): &(&Seed, &Branch)| {
            seed.first % 50 == 0 && (2_000_000_000..2_200_000_000).contains(&branch.at_ns)
        };
        let branches: Vec<_> = branches.collect();
        let rare = branches.iter().filter(|branch| after_rare(branch)).count();
        assert!(rare * 2 > branches.len(), "{rare} of {}", branches.len());
        assert!(order.iter().all(|seed| seed.branches.len() <= DEPTH_MAX));
    }

    #[test]
    fn the_order_does_not_depend_on_the_number_of_jobs() {
        let [one, few, many] = [1, 7, 1_000].map(|most| order(guide(1_000), most));
        assert_eq!(one, few);
        assert_eq!(few, many);
    }

    #[test]
    fn an_interrupted_search_continues_at_the_same_point() {
        let whole = order(guide(1_000), 7);
        for cut in [0, 1, 31, 32, 33, 500, 999, 1_000] {
            let mut guide = guide(1_000);
            assert!(whole[..cut].iter().all(|seed| guide.learn(seed, &reached(seed))));
            assert_eq!(order(guide, 7), whole[cut..], "cut at {cut}");
        }
    }
}
