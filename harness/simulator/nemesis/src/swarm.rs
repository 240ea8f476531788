//! The swarm: faults drawn at random for a seed, within the limits that a design tolerates.
//!
//! The draws of each kind of fault are keyed by its name, so omitting one kind leaves the others
//! unchanged. Runs that omit some kinds entirely reach states that runs with all kinds do not
//! (Groce et al., *Swarm Testing*, ISSTA 2012). Half of the seeds also draw an incident, unless they have a
//! theme.

mod incident;
mod kind;
mod probability;
mod theme;

use std::ops::RangeInclusive;

use kind::KindSampler;
pub use theme::{Action, OwnFault, PlannedOutage, Theme, last_restart};
use wrack_history::catalogue::{DesignInfo, SENT_UNSYNCED, Tolerance};
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::limit::{Circumstances, of_clients, of_workload};
use wrack_history::load::{RetryPolicy, Workload};
use wrack_history::{ScheduledFault, Settings, SmolStr, Swarm};
use wrack_sim::chance::{Digest, Purpose, Stream};

/// Ids of drawn faults start here, above those in scenario files.
const FIRST_ID: u32 = 1_000_000;
/// Number of ids reserved for each kind.
const IDS_PER_KIND: u32 = 100;
/// Number of kinds for which ids are reserved.
const KINDS: u64 = 1 << 24;
/// Minimum duration of a fault.
const SHORTEST_NS: u64 = 20 * MILLISECOND;
/// How long a fault waits for a node that matches its target.
const WITHIN_NS: u64 = 2 * SECOND;

/// The conditions for which faults are drawn.
#[derive(Clone, Copy)]
pub struct Conditions<'a> {
    /// The design under test.
    pub design: &'a DesignInfo,
    /// Its parameters.
    pub parameters: &'a Settings,
    pub workload: &'a Workload,
    /// The retry policy of its clients.
    pub client: &'a RetryPolicy,
    /// Faults that the scenario specifies itself.
    pub fixed: &'a [ScheduledFault],
    /// The names of the nodes in the cluster.
    pub nodes: &'a [SmolStr],
    /// Whether they are programs with failpoints and disks of their own.
    pub has_programs: bool,
    /// What the faults are about, and the number of seeds before this one that had that theme.
    pub theme: Option<(Theme, u64)>,
    /// What an operator does in [`Theme::Operators`].
    pub actions: &'a [Action],
    /// What happens in [`Theme::Outage`].
    pub outage: Option<&'a PlannedOutage>,
    /// The beginning of the time for which faults are drawn. It is 0, or where the run branches.
    pub from_ns: u64,
    /// The end of the fault phase.
    pub faults_ns: u64,
    pub seed: u64,
}

/// Draws the faults of one seed: its incident, then the others in order of their kinds.
///
/// Faults beyond what the design tolerates are left out. Examples are the crash of a minority in a
/// cluster of one node, and a fault that the design does not tolerate together with another fault,
/// a parameter or the clients' retry policy.
pub fn draw(swarm: &Swarm, conditions: &Conditions<'_>) -> Vec<ScheduledFault> {
    let incident = match conditions.theme {
        Some((theme, turn)) => theme::draw(theme, turn, swarm, conditions),
        None => incident::draw(swarm, conditions),
    };
    let is_replaced = |kind: &SmolStr| incident.iter().any(|one| one.fault.kind == *kind);
    let kinds = swarm.faults.iter().filter(|kind| !is_replaced(kind));
    let kinds = kinds.filter_map(|name| crate::find(name));
    let others = kinds.flat_map(|entry| KindSampler::new(entry.info, swarm, conditions).draw());
    let limits: Vec<_> = conditions.design.tolerates.iter().filter_map(Tolerance::limit).collect();
    let mut kept = Vec::new();
    for fault in incident.iter().cloned().chain(others) {
        kept.push(fault);
        let circumstances = conditions.with(&kept);
        if limits.iter().any(|limit| circumstances.are_beyond(limit)) {
            kept.pop();
        }
    }
    kept
}

impl Conditions<'_> {
    /// The duration of the time for which faults are drawn.
    fn length_ns(&self) -> u64 {
        self.faults_ns.saturating_sub(self.from_ns)
    }

    /// The circumstances that the design would have to tolerate with these faults.
    fn with<'a>(&'a self, drawn: &'a [ScheduledFault]) -> Circumstances<'a> {
        let faults = self.fixed.iter().chain(drawn).map(|scheduled| &scheduled.fault);
        Circumstances {
            design: self.parameters,
            client: of_clients(self.client),
            workload: of_workload(&self.workload.name),
            faults: faults.collect(),
        }
    }
}

/// The random stream for draws with this name. Equal seeds give equal streams.
pub fn stream(seed: u64, name: &str, number: u64) -> Stream {
    Stream::new(seed, Purpose::Swarm, Digest::of(&name), number)
}

/// The id of the first fault of a kind.
fn first_id(kind: &str) -> u32 {
    FIRST_ID + (Digest::of(&kind) % KINDS) as u32 * IDS_PER_KIND
}

/// Draws a failpoint: one of the design, or the one that every design has, and no program.
fn failpoint(
    Conditions { design, has_programs, .. }: &Conditions<'_>,
    stream: &mut Stream,
) -> &'static str {
    let count = design.failpoints.len() as u64 + u64::from(!has_programs);
    let drawn = stream.below(count.max(1)) as usize;
    design.failpoints.get(drawn).unwrap_or(&SENT_UNSYNCED).name
}

/// Draws a number from `least` to `most`, with each order of magnitude equally likely: first a
/// power of two, then a number up to the next one.
fn log_uniform(stream: &mut Stream, least: u64, most: u64) -> u64 {
    let least = least.max(1);
    let doublings = u64::from((most.max(least) / least).ilog2());
    let low = least << stream.between(0, doublings);
    let high = (low * 2 - 1).min(most.max(least));
    stream.between(low, high)
}

/// Draws a whole number from a range that may include negative numbers.
fn integer(range: RangeInclusive<i64>, stream: &mut Stream) -> i64 {
    let (min, max) = range.into_inner();
    let below = min < 0 && stream.chance(probability::NEGATIVE_INTEGER);
    let (sign, most) = if below { (-1, min.unsigned_abs()) } else { (1, max.unsigned_abs()) };
    if min == 0 && stream.chance(probability::ZERO_INTEGER) {
        return 0;
    }
    sign * log_uniform(stream, min.max(1).unsigned_abs(), most) as i64
}

#[cfg(test)]
mod tests {
    use wrack_history::load::{KeyDistribution, Pace, RetryKey};

    use super::*;

    pub const FAULTS_NS: u64 = 6 * SECOND;

    /// Calls a function with a swarm of these faults, and with a cluster of three nodes.
    pub(crate) fn with_conditions<T>(
        design: &DesignInfo,
        faults: &[&str],
        act: impl FnOnce(&Swarm, Conditions<'_>) -> T,
    ) -> T {
        let swarm = Swarm {
            faults: faults.iter().map(SmolStr::new).collect(),
            absent_per_million: 500_000,
            times_max: 3,
            parameters: Vec::new(),
            mix: Vec::new(),
            reach: Vec::new(),
        };
        let workload = Workload {
            name: "register".into(),
            clients: 5,
            keys: 1,
            distribution: KeyDistribution::Uniform,
            rate_per_kilosecond: 1_000,
            pace: Pace::Open,
            mix: Vec::new(),
            operations_max: None,
            settings: Settings::default(),
        };
        let client = RetryPolicy {
            timeout_ns: 1,
            attempts_max: 1,
            backoff_ns: 1,
            backoff_max_ns: 1,
            jitter_per_million: 0,
            budget_per_million: None,
            key: RetryKey::Unique,
            late_duplicate_per_million: 0,
            late_duplicate_after_ns: 0,
        };
        let conditions = Conditions {
            design,
            parameters: &Settings::default(),
            workload: &workload,
            client: &client,
            fixed: &[],
            nodes: &["n1", "n2", "n3"].map(SmolStr::new),
            has_programs: false,
            theme: None,
            actions: &[],
            outage: None,
            from_ns: 0,
            faults_ns: FAULTS_NS,
            seed: 0,
        };
        act(&swarm, conditions)
    }

    #[test]
    fn the_ids_of_different_kinds_do_not_overlap() {
        let ids = crate::all().map(|entry| first_id(entry.info.name));
        assert_eq!(ids.collect::<std::collections::BTreeSet<_>>().len(), crate::all().count());
    }

    #[test]
    fn small_numbers_are_drawn_as_often_as_large_ones() {
        let mut stream = stream(0, "test", 0);
        let drawn: Vec<u64> = (0..10_000).map(|_| log_uniform(&mut stream, 10, 10_000)).collect();
        assert!(drawn.iter().all(|number| (10..=10_000).contains(number)));
        let small = drawn.iter().filter(|number| **number < 320).count();
        assert!((4_000..6_000).contains(&small), "{small}");
        assert_eq!(log_uniform(&mut stream, 5, 3), 5);
        let signs: Vec<i64> = (0..100).map(|_| integer(-8..=8, &mut stream)).collect();
        assert!(signs.iter().any(|one| *one < 0) && signs.iter().any(|one| *one > 0));
        assert!(signs.iter().all(|one| (-8..=8).contains(one)));
        assert!((0..100).any(|_| integer(0..=4, &mut stream) == 0));
    }
}
