//! The TCP connections of a run, as its simulation drives them: how they cut data, and what waits in their buffers.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::Waker;

/// A connecting host normally takes over its end within this many ticks of the accept.
const HANDOVER_TICKS: u8 = 2;

thread_local! {
    static CURRENT: RefCell<Option<Connections>> = const { RefCell::new(None) };
}

/// One direction of a connection: the addresses of its writer and its reader.
pub type Direction = (SocketAddr, SocketAddr);

/// What the connections of a run do, of all that TCP allows.
#[derive(Clone, Copy, Debug)]
pub struct Habits {
    /// Whether a read returns all the data that has arrived, or only that of one write.
    pub joins_reads: bool,
    /// Whether the end of a write sometimes arrives a moment later.
    pub has_gaps: bool,
    /// Whether a read returns the data before such a gap, or waits for the rest.
    pub splits_reads: bool,
    /// Whether a write sometimes takes only a part of its data.
    pub has_short_writes: bool,
    /// Whether a task whose data has arrived sometimes lets other tasks go first.
    pub reorders_tasks: bool,
    /// The bytes that a connection takes while its reader does not read.
    pub buffer_bytes: usize,
    /// The seed of the run.
    pub seed: u64,
    /// A random word for a seed, a direction, and a position in its data.
    pub random: fn(u64, Direction, u64) -> u64,
}

/// The habits in a simulation that Wrack does not drive.
impl Default for Habits {
    fn default() -> Self {
        Self {
            joins_reads: true,
            has_gaps: false,
            splits_reads: false,
            has_short_writes: false,
            reorders_tasks: false,
            buffer_bytes: usize::MAX,
            seed: 0,
            random: |_, _, _| 0,
        }
    }
}

/// All connections of a run. A clone is the same set.
#[derive(Clone, Default)]
pub struct Connections {
    pub(crate) habits: Habits,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    /// The directions that have a reader, as far as their writers can know.
    pipes: BTreeMap<Direction, Pipe>,
    without_power: BTreeSet<IpAddr>,
    blocked_writers: Vec<Waker>,
    written_bytes: u64,
}

#[derive(Default)]
struct Pipe {
    unread_bytes: usize,
    /// How long it still waits for its reader, whose `connect` may have been cancelled.
    ticks_left: Option<u8>,
}

/// Says which connections the sockets of this thread belong to from now on.
pub fn set_current(connections: Option<Connections>) {
    CURRENT.set(connections);
}

impl Connections {
    /// No connections yet.
    pub fn new(habits: Habits) -> Self {
        Self { habits, state: Arc::default() }
    }

    /// Lets the blocked writers try again. Waking them here keeps their order the same in every run.
    pub fn tick(&self) {
        let mut state = self.lock();
        state.pipes.retain(|_, pipe| {
            pipe.ticks_left = pipe.ticks_left.map(|ticks| ticks - 1);
            pipe.ticks_left != Some(0)
        });
        let writers = std::mem::take(&mut state.blocked_writers);
        drop(state);
        writers.into_iter().for_each(Waker::wake);
    }

    /// While a host has no power, the buffers of its peers keep filling.
    pub fn set_power(&self, host: IpAddr, is_on: bool) {
        let mut state = self.lock();
        if !is_on {
            state.without_power.insert(host);
        } else if state.without_power.remove(&host) {
            state.pipes.retain(|(_, reader), _| reader.ip() != host);
        }
    }

    /// The bytes that have been written so far.
    pub fn written_bytes(&self) -> u64 {
        self.lock().written_bytes
    }

    pub(crate) fn current() -> Self {
        CURRENT.with_borrow(Clone::clone).unwrap_or_default()
    }

    pub(crate) fn random(&self, direction: Direction, position: u64) -> u64 {
        (self.habits.random)(self.habits.seed, direction, position)
    }

    /// Starts to count the data of a direction whose reader exists, or is about to.
    pub(crate) fn open(&self, direction: Direction, has_reader: bool) {
        // All hosts have the same loopback address.
        if !direction.1.ip().is_loopback() {
            let ticks_left = (!has_reader).then_some(HANDOVER_TICKS + 1);
            self.lock().pipes.entry(direction).or_default().ticks_left = ticks_left;
        }
    }

    pub(crate) fn close(&self, direction: Direction) {
        let mut state = self.lock();
        if !state.without_power.contains(&direction.1.ip()) {
            state.pipes.remove(&direction);
        }
    }

    /// The bytes that fit into the buffer; `None` if no reader is known.
    pub(crate) fn room(&self, direction: Direction) -> Option<usize> {
        let unread_bytes = self.lock().pipes.get(&direction)?.unread_bytes;
        Some(self.habits.buffer_bytes.saturating_sub(unread_bytes))
    }

    pub(crate) fn wake_in_next_tick(&self, writer: &Waker) {
        self.lock().blocked_writers.push(writer.clone());
    }

    pub(crate) fn count_written(&self, direction: Direction, bytes: usize) {
        let mut state = self.lock();
        state.written_bytes += bytes as u64;
        if let Some(pipe) = state.pipes.get_mut(&direction) {
            pipe.unread_bytes += bytes;
        }
    }

    pub(crate) fn count_read(&self, direction: Direction, bytes: usize) {
        if let Some(pipe) = self.lock().pipes.get_mut(&direction) {
            pipe.unread_bytes = pipe.unread_bytes.saturating_sub(bytes);
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
