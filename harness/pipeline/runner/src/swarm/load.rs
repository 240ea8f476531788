//! Draws the shape of a run on a running system, for `vary` of a swarm: its theme, its length and its load.
//!
//! Theme and length follow from the number of the seed. Consecutive seeds therefore have different themes, and most of them are
//! short. Every second cycle has only short runs. In the other cycles, the lengths of a theme go 1, 2, 1, 4, 1, 2, 1, 8 …, so that each gets the same time (Luby, Sinclair and Zuckerman,
//! "Optimal speedup of Las Vegas algorithms", 1993).

use wrack_guarantees::Code;
use wrack_history::catalogue::DesignInfo;
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::load::Workload;
use wrack_history::setting::Delay;
use wrack_history::{ScheduledFault, Setting, Swarm};
use wrack_nemesis::swarm::{PlannedOutage, Theme, stream};
use wrack_scenario::system::PREPARE;
use wrack_scenario::{Pace, Scenario, System};
use wrack_sim::Stream;
use wrack_sim::workloads::generations::{WRITES_PER_KEY, writes_per_key};

use super::order::Turn;
use super::vary::one_of;
use crate::catalogue::DesignEntry;

/// The longest run has the whole fault phase, and the shortest one with faults that phase halved this often.
const HALVINGS: u32 = 4;
/// Operations per second of a run that looks for races. Few systems are faster, so its clients are always busy.
const FULL_SPEED: u64 = 2_000;
/// The same of a sparse load, and its probability beside the actions of an operator.
const SPARSE_SPEED: u64 = 5;
const SPARSE_PER_MILLION: u32 = 333_333;
/// Operations per second during an outage: enough to fill a pool of hundreds of connections.
const OUTAGE_SPEED: u64 = 10;
/// Operations per second around stalls: enough for tens of requests during each stall.
const STALL_SPEED: u64 = 100;
const MANY_CLIENTS: u32 = 16;
const KILO: u64 = 1_000;
/// The probability that latencies vary widely: in most runs, and in those that look for races.
const WIDE_LATENCY_PER_MILLION: u32 = 166_666;
const RACING_WIDE_LATENCY_PER_MILLION: u32 = 750_000;
/// The probability that fresh keys keep replacing those in use: in most runs, and in those that look for races.
const FRESH_KEYS_PER_MILLION: u32 = 333_333;
const RACING_FRESH_KEYS_PER_MILLION: u32 = 750_000;

/// The probability that a run after the first cycle ends with a restart of all members.
const LAST_RESTART_PER_MILLION: u32 = 250_000;
/// The same for any run with the action of an operator.
const RESTART_AFTER_ACTION_PER_MILLION: u32 = 666_666;

/// What the number of a seed decides.
#[derive(Clone, Copy)]
pub(super) struct SeedTheme {
    pub theme: Theme,
    pub turn: Turn,
    /// The number of cycles of themes before it.
    pub cycles: u64,
    /// How often the length of its run is doubled.
    level: u32,
}

impl SeedTheme {
    pub fn new(turn: Turn, cycle: &[Theme]) -> Self {
        let Turn::Cycle(number) = turn else {
            return Self { theme: Theme::Outage, turn, cycles: 0, level: 0 };
        };
        let cycles = number / cycle.len() as u64;
        let position = number % cycle.len() as u64;
        // The position keeps neighbours from being long together.
        let level = (cycles.div_ceil(2) + position).trailing_ones().min(HALVINGS);
        let level = if cycles.is_multiple_of(2) { 0 } else { level };
        Self { theme: cycle[position as usize], turn, cycles, level }
    }

    /// The length of its fault phase, given the length in the scenario.
    fn phase_ns(self, scenario_ns: u64) -> u64 {
        if self.theme == Theme::Outage {
            // Some later outages also outlast timeouts of one and two minutes.
            return PlannedOutage::phase_ns(scenario_ns) << self.level.div_ceil(2);
        }
        scenario_ns >> self.halvings()
    }

    fn halvings(self) -> u32 {
        let most = match self.theme {
            Theme::Races => return HALVINGS + 1 - self.level.min(2),
            Theme::InRecovery | Theme::ConnectionsBreak => HALVINGS,
            Theme::Burst => return 0,
            // Clients may wait for seconds before they reconnect.
            Theme::LostResponses => return u32::from(self.level < 2),
            Theme::ClockSteps if self.cycles % 2 == 1 => return 1,
            Theme::Operators => return u32::from(self.level < 3),
            Theme::ClockSteps | Theme::IdlePeriods => return HALVINGS - 1 - self.level.min(1),
            Theme::AfterAnswer
            | Theme::AtPlaces(_)
            | Theme::Chance
            | Theme::DiskErrors
            | Theme::DiskErrorsAtPlaces
            | Theme::DuringStall => HALVINGS - 1,
            // Systems wait for seconds before they replace a leader.
            _ => HALVINGS - 2,
        };
        most.saturating_sub(self.level)
    }
}

/// The number of objects, if the operations are transactions.
pub(super) fn objects(scenario: &Scenario) -> Option<i64> {
    scenario.workload.settings.integer("objects")
}

/// Changes a scenario for a turn, and returns the swarm that draws its other faults.
pub(super) fn draw(
    scenario: &mut Scenario,
    (swarm, system): (&Swarm, &System),
    entry: &DesignEntry,
    (seed, seed_theme): (u64, SeedTheme),
) -> Swarm {
    let stream = &mut stream(seed, "course", 0);
    if scenario.faults.is_empty() && scenario.operations.is_none() {
        scenario.phases.faults_ns = seed_theme.phase_ns(scenario.phases.faults_ns);
        let is_racing = seed_theme.theme == Theme::Races;
        let load = &mut LoadDraw { scenario, system, is_racing, stream };
        load.clients(seed_theme);
        load.latency();
        load.keys(entry);
        match seed_theme.theme {
            Theme::Burst => load.burst(entry, seed_theme),
            Theme::Outage => load.keep_asking(OUTAGE_SPEED),
            Theme::DuringStall => load.keep_asking(STALL_SPEED),
            Theme::Operators if seed_theme.cycles > 0 => load.perhaps_sparse(),
            _ => {}
        }
        load.deletes();
    }
    let (never, seldom) = (1_000_000, swarm.absent_per_million.max(850_000));
    let absent_per_million = match seed_theme.theme {
        Theme::Chance => swarm.absent_per_million,
        Theme::Races | Theme::Burst | Theme::Operators => never,
        Theme::Outage | Theme::LostResponses if seed_theme.cycles.is_multiple_of(2) => never,
        _ => one_of(stream, [never, never, never, seldom]),
    };
    Swarm { absent_per_million, ..swarm.clone() }
}

/// Lets some runs of a system that promises durability go on for a while, and returns the restart with which they end.
pub(super) fn last_restart(
    scenario: &mut Scenario,
    swarm: &Swarm,
    design: &DesignInfo,
    (seed, seed_theme): (u64, SeedTheme),
) -> Option<ScheduledFault> {
    let is_durable = design
        .guarantees
        .iter()
        .any(|code| matches!(Code::of(code), Code::Lin | Code::Log | Code::Lost | Code::Queue));
    let is_wanted = seed_theme.theme == Theme::Burst
        || seed_theme.theme == Theme::Operators
            && stream(seed, "last restart", 2).chance(RESTART_AFTER_ACTION_PER_MILLION)
        || seed_theme.cycles > 0
            && stream(seed, "last restart", 1).chance(LAST_RESTART_PER_MILLION);
    let faults_ns = scenario.phases.faults_ns + (scenario.phases.faults_ns / 4).min(2 * SECOND);
    let restart = wrack_nemesis::swarm::last_restart(swarm, seed, faults_ns)
        .filter(|_| is_durable && is_wanted)?;
    scenario.phases.faults_ns = faults_ns;
    Some(restart)
}

struct LoadDraw<'a> {
    scenario: &'a mut Scenario,
    system: &'a System,
    is_racing: bool,
    stream: &'a mut Stream,
}

impl LoadDraw<'_> {
    /// Their number, their rate and their mix. Clients wait for each answer, so a slow system gets fewer operations.
    fn clients(&mut self, SeedTheme { theme, level, .. }: SeedTheme) {
        let (workload, stream) = (&mut self.scenario.workload, &mut *self.stream);
        let (usual, least) = (workload.clients, self.system.client.to.len() as u32);
        workload.pace = Pace::Closed;
        workload.clients = match self.is_racing {
            true => one_of(stream, [usual, 2 * usual, 2 * usual]),
            false => one_of(stream, [usual / 2, usual, usual]).max(least),
        };
        let operations = one_of(stream, [100, 200, 400]) * u64::from(2 + level) / 2;
        let per_kilosecond = |count| count * KILO * SECOND / self.scenario.phases.faults_ns.max(1);
        workload.rate_per_kilosecond = match theme {
            Theme::Races => FULL_SPEED * KILO,
            Theme::MemberLags | Theme::ConnectionsBreak => per_kilosecond(4 * operations),
            Theme::Restarts | Theme::LostResponses => per_kilosecond(2 * operations),
            _ => per_kilosecond(operations),
        }
        .max(20 * KILO);
        for (function, weight) in &mut workload.mix {
            let is_read = wrack_guarantees::sequential::only_observes(function);
            *weight *= one_of(stream, if is_read { [1, 1, 4] } else { [1, 2, 4] });
        }
    }

    /// Many clients, so that requests keep arriving while others hang.
    /// Most requests are reads, because each change without an answer makes the history harder to judge.
    fn keep_asking(&mut self, per_second: u64) {
        let workload = &mut self.scenario.workload;
        // Each client program is a process with its own connections, so more of them would mostly add cost.
        if !self.system.client.is_program() {
            workload.clients = workload.clients.max(MANY_CLIENTS);
        }
        workload.rate_per_kilosecond = per_second * KILO;
        let reads = workload
            .mix
            .iter_mut()
            .filter(|(name, _)| wrack_guarantees::sequential::only_observes(name));
        reads.for_each(|(_, weight)| *weight *= 4);
    }

    /// Some states last only until the next operation, such as a log that ends with a delete.
    fn perhaps_sparse(&mut self) {
        if self.stream.chance(SPARSE_PER_MILLION) {
            self.scenario.workload.rate_per_kilosecond = SPARSE_SPEED * KILO;
        }
    }

    /// Many clients that mostly change things, and do little outside of the burst. Fast links and disks let them keep its rate.
    fn burst(&mut self, entry: &DesignEntry, seed_theme: SeedTheme) {
        let (links, fast) = (&mut self.scenario.environment, Delay::uniform(0, MILLISECOND));
        [links.client_latency, links.peer_latency, links.sync_latency] =
            [(); 3].map(|()| fast.clone());
        // A lost write shows only if it is the last of its key. Every second burst is small enough to read hundreds of keys.
        let has_fresh_keys = seed_theme.cycles.is_multiple_of(2)
            && self.scenario.workload.keys > 1
            && self.takes_any_key(entry)
            && !self.system.has(PREPARE);
        let workload = &mut self.scenario.workload;
        workload.clients = workload.clients.max(MANY_CLIENTS);
        workload.rate_per_kilosecond = 10 * KILO;
        workload.settings.0.remove(WRITES_PER_KEY.name);
        for (function, weight) in workload.mix.iter_mut().filter(|(_, weight)| *weight > 0) {
            let is_rare = matches!(function.as_str(), "cas" | "read");
            if !self.system.client.is_own(function) {
                *weight = if is_rare { 1 } else { 32 };
            }
        }
        if has_fresh_keys
            && writes_per_key(workload).is_none()
            && writes_if_retired(workload).is_some()
        {
            workload.keys = workload.clients;
            workload.settings.0.insert(WRITES_PER_KEY.name.into(), Setting::Integer(4));
        }
    }

    /// A delete hides the loss of the write before it, so many runs have few.
    fn deletes(&mut self) {
        let workload = &mut self.scenario.workload;
        if self.system.client.deletes_in(&workload.name) {
            let factor = one_of(self.stream, [1, 2, 4, 16]);
            for (_, weight) in workload.mix.iter_mut().filter(|(function, _)| function != "delete")
            {
                *weight = (*weight * factor).min(1_000_000);
            }
        }
    }

    /// If some messages take much longer than others, operations overtake each other.
    fn latency(&mut self) {
        let per_million =
            if self.is_racing { RACING_WIDE_LATENCY_PER_MILLION } else { WIDE_LATENCY_PER_MILLION };
        if self.stream.chance(per_million) {
            let sigma_milli = one_of(self.stream, [1_000, 1_000, 1_500]);
            let delay = Delay::LogNormal { median_ns: MILLISECOND / 2, sigma_milli };
            let links = &mut self.scenario.environment;
            (links.client_latency, links.peer_latency) = (delay.clone(), delay);
        }
    }

    /// The setup may have made exactly the usual keys. A smoke test shows that others work only if they begin empty.
    fn takes_any_key(&self, entry: &DesignEntry) -> bool {
        let workload = &self.scenario.workload;
        let known = entry.own.workload(&workload.name).expect("the reader knows it");
        self.system.client.own.is_empty()
            && (self.system.has(PREPARE) || (known.initial)(&workload.settings).is_nil())
    }

    /// How many keys or objects are in use at a time, and whether fresh ones keep replacing them.
    fn keys(&mut self, entry: &DesignEntry) {
        let workload = &self.scenario.workload;
        let (is_prepared, has_any) = (self.system.has(PREPARE), self.takes_any_key(entry));
        let (in_use, per_read) = match (objects(self.scenario), workload.keys) {
            (Some(usual), _) => {
                let objects = self.transactions(usual);
                (objects, objects)
            }
            (None, ..=1) => return,
            (None, usual) => {
                // On few keys, writes overlap, and then a lost one can pass for the earlier one.
                let keys =
                    one_of(self.stream, if self.is_racing { [1, 2, 2, 5] } else { [2, 5, 12, 12] });
                self.scenario.workload.keys = if has_any { keys } else { keys.min(usual) };
                (self.scenario.workload.keys.into(), 1)
            }
        };
        let per_million =
            if self.is_racing { RACING_FRESH_KEYS_PER_MILLION } else { FRESH_KEYS_PER_MILLION };
        if has_any && self.stream.chance(per_million) {
            // Each key costs its final reads through every member.
            let total = if self.is_racing && !is_prepared { 256 * per_read * per_read } else { 24 };
            self.retire_keys(total.div_ceil(in_use));
        }
    }

    /// Most anomalies of isolation need several transactions that are open on the same objects. Returns the number of those.
    fn transactions(&mut self, usual: i64) -> u64 {
        let (objects, length) = match self.is_racing {
            true => (one_of(self.stream, [2, 3, 4]), one_of(self.stream, [4, 6, 6])),
            false => (one_of(self.stream, [2, 4, 8]), one_of(self.stream, [1, 3, 4, 6])),
        };
        let objects = objects.min(usual);
        let drawn = [
            ("objects", Setting::Integer(objects)),
            ("length", Setting::Integer(length)),
            ("writes", Setting::PerMillion(one_of(self.stream, [350_000, 350_000, 600_000]))),
        ];
        self.scenario.workload.settings.0.extend(drawn.map(|(name, value)| (name.into(), value)));
        objects as u64
    }

    /// Lets the fault phase have at most this many generations of keys.
    fn retire_keys(&mut self, generations: u64) {
        let workload = &mut self.scenario.workload;
        let operations = u128::from(workload.rate_per_kilosecond)
            * u128::from(self.scenario.phases.faults_ns)
            / u128::from(KILO * SECOND);
        if let Some((writes, per_operations)) = writes_if_retired(workload) {
            let each = (operations * writes).div_ceil(per_operations * u128::from(generations));
            let each = (each as i64).max(one_of(self.stream, [2, 4, 6]));
            workload.settings.0.insert(WRITES_PER_KEY.name.into(), Setting::Integer(each));
        }
    }
}

/// The changes that one key gets from a number of operations, and that number. `None` if its keys cannot be retired.
fn writes_if_retired(workload: &Workload) -> Option<(u128, u128)> {
    let mut asked = workload.clone();
    asked.settings.0.insert(WRITES_PER_KEY.name.into(), Setting::Integer(1));
    writes_per_key(&asked)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_length_of_a_theme_gets_the_same_time_in_cycles_of_any_size() {
        for size in 1..=16 {
            let cycle = vec![Theme::InRecovery; size];
            let mut time = [0; HALVINGS as usize + 1];
            for seed in (size..).step_by(2 * size).take(32) {
                let seed_theme = SeedTheme::new(Turn::Cycle(seed as u64), &cycle);
                time[seed_theme.level as usize] += 16 >> seed_theme.halvings();
            }
            assert_eq!(time, [16, 16, 16, 16, 32]);
            let short = (0..64 * size).filter(|seed| (seed / size).is_multiple_of(2));
            for seed in short {
                assert_eq!(SeedTheme::new(Turn::Cycle(seed as u64), &cycle).level, 0);
            }
        }
    }
}
