//! The hosts: their clocks and their chance.
//!
//! Each host derives its clocks from one true time, with its own drift and steps. A timeout is
//! stored as a reading of the clock that it names, so it follows faults of that clock.

use std::collections::BTreeMap;
use std::ops::{Index, IndexMut};

use wrack_history::duration::SECOND;
use wrack_sim::NodeId;
use wrack_sim::chance::{Purpose, Stream};
use wrack_sim::network::FaultHandle;

use super::disk::Disk;
use super::memory::bytes_of;
use super::stalls::Stalls;
use super::thread::Thread;

/// The host of the director, and of programs that it starts without entering another one. It has no
/// links.
pub const OUTSIDE: usize = 0;
/// The monotonic clock at the start. Some programs take a small reading for "never".
const BOOTED_NS: u64 = 1_000 * SECOND;
const MILLION: u128 = 1_000_000;
/// The most random bytes of one call.
const NOISE_MAX: usize = 32 << 20;

pub fn host_of(node: NodeId) -> usize {
    node.index() + 1
}

pub fn node_of(host: usize) -> NodeId {
    NodeId(host as u16 - 1)
}

/// [`OUTSIDE`], the members, and then the clients.
pub struct Hosts {
    all: Vec<Host>,
    /// The wall clock at the start.
    date_ns: u64,
    /// For Wrack's own random numbers, which do not depend on the seed.
    entropy: Stream,
}

impl Hosts {
    pub fn new(seed: u64, date_ns: u64) -> Self {
        let entropy = Stream::new(0, Purpose::Node, u64::MAX, 0);
        Self { all: vec![Host::new(seed, OUTSIDE, date_ns)], date_ns, entropy }
    }

    /// Adds hosts until there are this many beside [`OUTSIDE`].
    pub fn add(&mut self, count: usize, seed: u64) {
        self.all
            .extend((self.all.len()..=count).map(|number| Host::new(seed, number, self.date_ns)));
    }

    pub fn reseed(&mut self, seed: u64) {
        for (number, host) in self.all.iter_mut().enumerate() {
            [host.entropy, host.chance, host.disk.chance] = streams(seed, number);
        }
    }

    /// Moves all clocks forwards, except those of [`OUTSIDE`].
    pub fn skip_time(&mut self, ns: u64) {
        self.all[OUTSIDE + 1..].iter_mut().for_each(|host| host.anchor.1 += ns);
    }

    pub fn disks(&mut self) -> impl Iterator<Item = &mut Disk> {
        self.all.iter_mut().map(|host| &mut host.disk)
    }

    pub(crate) fn has_disk(&self, device: u64) -> bool {
        self.all.iter().any(|host| host.disk.is_on(device))
    }

    /// Draws random bytes for a thread.
    pub fn noise(&mut self, thread: &Thread, length: usize) -> Vec<u8> {
        let own = &mut self.all[thread.host].entropy;
        let entropy = if thread.is_wrack { &mut self.entropy } else { own };
        let length = length.min(NOISE_MAX);
        let words: Vec<u64> = (0..length.div_ceil(8)).map(|_| entropy.word()).collect();
        bytes_of(&words)[..length].to_vec()
    }
}

impl Index<usize> for Hosts {
    type Output = Host;

    fn index(&self, host: usize) -> &Host {
        &self.all[host]
    }
}

impl IndexMut<usize> for Hosts {
    fn index_mut(&mut self, host: usize) -> &mut Host {
        &mut self.all[host]
    }
}

/// The clocks of a host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Clock {
    Monotonic,
    Wall,
}

impl Clock {
    /// The clock with this `clockid_t`. Those of processor time count as monotonic.
    pub fn of(id: i32) -> Self {
        match id {
            libc::CLOCK_REALTIME
            | libc::CLOCK_REALTIME_COARSE
            | libc::CLOCK_REALTIME_ALARM
            | libc::CLOCK_TAI => Self::Wall,
            _ => Self::Monotonic,
        }
    }

    pub fn at(self, ns: u64) -> Time {
        Time { clock: self, ns }
    }
}

/// A reading of a clock.
#[derive(Clone, Copy)]
pub struct Time {
    pub clock: Clock,
    pub ns: u64,
}

pub struct Host {
    /// A true time, and the monotonic clock at that time.
    anchor: (u64, u64),
    /// The nanoseconds of its clocks in a million true ones.
    rate: u128,
    drifts: BTreeMap<FaultHandle, i32>,
    /// What the wall clock has more than the monotonic one.
    pub offset_ns: i64,
    pub is_paused: bool,
    /// The true time since which its clocks stand still.
    stopped_ns: Option<u64>,
    /// For its programs' random numbers.
    entropy: Stream,
    /// For the lengths of turns, and for stalls.
    pub chance: Stream,
    pub stalls: Stalls,
    pub disk: Disk,
}

impl Host {
    fn new(seed: u64, number: usize, date_ns: u64) -> Self {
        let [entropy, chance, disk] = streams(seed, number);
        Self {
            anchor: (0, BOOTED_NS),
            rate: MILLION,
            drifts: BTreeMap::new(),
            offset_ns: date_ns.cast_signed() - BOOTED_NS.cast_signed(),
            is_paused: false,
            stopped_ns: None,
            entropy,
            chance,
            stalls: Stalls::default(),
            disk: Disk::new(disk),
        }
    }

    /// What a clock reads at a true time.
    pub fn read(&self, clock: Clock, now: u64) -> u64 {
        let passed = now - self.anchor.0;
        let passed = match self.rate {
            MILLION => passed,
            rate => (u128::from(passed) * rate / MILLION) as u64,
        };
        match clock {
            Clock::Monotonic => self.anchor.1 + passed,
            Clock::Wall => (self.anchor.1 + passed).saturating_add_signed(self.offset_ns),
        }
    }

    /// The first true time at which a clock has this reading, unless the clock is changed. It can
    /// be in the past.
    pub fn when(&self, Time { clock, ns }: Time) -> u64 {
        let monotonic =
            if clock == Clock::Wall { ns.saturating_add_signed(-self.offset_ns) } else { ns };
        let left = monotonic.saturating_sub(self.anchor.1);
        let left = match self.rate {
            MILLION => left,
            rate => u64::try_from((u128::from(left) * MILLION).div_ceil(rate)).unwrap_or(u64::MAX),
        };
        self.anchor.0.saturating_add(left)
    }

    pub fn set_drift(&mut self, fault: FaultHandle, ppm: i32, now: u64) {
        self.anchor = (now, self.read(Clock::Monotonic, self.stopped_ns.unwrap_or(now)));
        self.stopped_ns = self.stopped_ns.and(Some(now));
        self.drifts.insert(fault, ppm);
        let sum: i64 = self.drifts.values().copied().map(i64::from).sum();
        self.rate = (MILLION as i64 + sum).max(1) as u128;
    }

    pub fn pause(&mut self, clock_stops: bool, now: u64) {
        self.is_paused = true;
        self.stopped_ns = self.stopped_ns.or(clock_stops.then_some(now));
    }

    pub fn resume(&mut self, now: u64) {
        self.is_paused = false;
        if let Some(stopped_ns) = self.stopped_ns.take() {
            self.anchor = (now, self.read(Clock::Monotonic, stopped_ns));
        }
    }
}

fn streams(seed: u64, number: usize) -> [Stream; 3] {
    [0, 1, 2].map(|which| Stream::new(seed, Purpose::Node, number as u64, which))
}

#[cfg(test)]
mod tests {
    use super::{Clock, Host, SECOND};

    #[test]
    fn a_deadline_is_the_first_time_with_its_reading() {
        for ppm in [0, 500_000, -900_000, 1] {
            let mut host = Host::new(0, 0, 1_000_000 * SECOND);
            host.set_drift(0, ppm, SECOND);
            host.offset_ns -= 7;
            for clock in [Clock::Monotonic, Clock::Wall] {
                let reading = host.read(clock, SECOND) + 1_234_567;
                let ns = host.when(clock.at(reading));
                assert!(
                    host.read(clock, ns - 1) < reading && reading <= host.read(clock, ns),
                    "{ppm}"
                );
            }
        }
    }

    #[test]
    fn only_a_pause_that_stops_the_clocks_hides_its_length() {
        for (clock_stops, passed) in [(false, 5 * SECOND), (true, 2 * SECOND)] {
            let mut host = Host::new(0, 0, 1_000_000 * SECOND);
            let before = host.read(Clock::Wall, 0);
            host.pause(clock_stops, SECOND);
            host.resume(4 * SECOND);
            assert_eq!(host.read(Clock::Wall, 5 * SECOND) - before, passed);
        }
    }
}
