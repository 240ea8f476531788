//! The sessions of a client, with their open operations.
//!
//! Here a session is its index, from 0. In a history, the sessions and the processes of client `c` of `n` are
//! `c`, `c + n`, `c + 2n` and so on.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};
use std::ops::{Index, IndexMut};
use std::sync::Arc;

use smallvec::SmallVec;
use wrack_history::{Outcome, SmolStr};

use super::ClientPlan;
use super::hedge::Hedge;
use super::pools::Placement;
use crate::wire::Request;

/// An open operation.
pub(super) struct Open {
    pub id: u64,
    pub request: Arc<Request>,
    pub is_read: bool,
    pub placement: Placement,
    /// Position in `entries` of the server that receives the next attempt.
    pub target: usize,
    pub attempts: u32,
    /// The number of its last attempt among all attempts of its pool.
    pub last_attempt: u64,
    pub redirects: u32,
    pub was_redirected: bool,
    /// The servers that have refused the current attempt.
    pub refused_by: Vec<usize>,
    /// Whether an attempt is under way, as opposed to a back-off.
    pub is_waiting: bool,
    pub hedge: Hedge,
    pub was_hedged: bool,
    /// Whether an attempt may have had an effect that the client does not know of.
    pub doubt: bool,
    pub why: SmolStr,
}

impl Open {
    pub fn new(
        id: u64,
        request: Request,
        is_read: bool,
        placement: Placement,
        target: usize,
    ) -> Self {
        Self {
            id,
            request: Arc::new(request),
            is_read,
            placement,
            target,
            attempts: 0,
            last_attempt: 0,
            redirects: 0,
            was_redirected: false,
            refused_by: Vec::new(),
            is_waiting: false,
            hedge: Hedge::None,
            was_hedged: false,
            doubt: false,
            why: SmolStr::default(),
        }
    }

    /// Whether it expects an answer from the server at this position in `entries`.
    pub fn awaits(&self, server: usize) -> bool {
        self.is_waiting && (self.target == server || self.hedge == Hedge::SentTo(server))
    }
}

/// Sessions that use the same server. A session never changes its lane, so it only moves when its pool fails over.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Lane {
    pub pool: usize,
    /// Which of the remaining servers the sessions use while the pool's own server is down.
    pub rank: usize,
}

struct Session {
    process: u32,
    /// The position of its lane in `idle`.
    lane: usize,
    open: Option<Open>,
}

pub(super) struct Sessions {
    all: Vec<Session>,
    idle: SmallVec<(Lane, BinaryHeap<Reverse<usize>>), 1>,
    /// The others, each after the number of its request, in order. Requests mostly end in the order in which they began.
    busy: VecDeque<(u64, usize)>,
    count_max: usize,
    client: u32,
    clients: u32,
    /// The number of processes so far.
    processes: u32,
}

impl Sessions {
    pub fn of(&ClientPlan { client, clients, ref operations, .. }: &ClientPlan) -> Self {
        let (all, idle, busy, processes) = Default::default();
        let count_max = operations.sessions_max() as usize;
        Self { all, idle, busy, count_max, client, clients, processes }
    }

    pub(crate) fn may_overlap(&self) -> bool {
        self.count_max > 1
    }

    pub(crate) fn are_idle(&self) -> bool {
        self.busy.is_empty()
    }

    /// Whether another operation can begin.
    pub(crate) fn have_room(&self) -> bool {
        self.busy.len() < self.count_max
    }

    pub fn open(&self) -> impl Iterator<Item = &Open> {
        self.all.iter().filter_map(|session| session.open.as_ref())
    }

    /// The session that waits for the answer to this request.
    pub fn find(&self, number: u64) -> Option<usize> {
        let (found, session) = self.busy.get(self.place_of(number))?;
        (*found == number).then_some(*session)
    }

    fn place_of(&self, number: u64) -> usize {
        self.busy.partition_point(|(other, _)| *other < number)
    }

    /// The numbers of a session and of its process in the history.
    pub fn ids(&self, session: usize) -> (u32, u32) {
        (self.client + session as u32 * self.clients, self.all[session].process)
    }

    /// The first idle session of a lane, or a new one. So a client that keeps up has a single, long session in each lane.
    pub(crate) fn take_idle(&mut self, wanted: Lane) -> usize {
        let lane = self.idle.iter().position(|(lane, _)| *lane == wanted).unwrap_or_else(|| {
            self.idle.push((wanted, BinaryHeap::new()));
            self.idle.len() - 1
        });
        self.idle[lane].1.pop().map(|Reverse(session)| session).unwrap_or_else(|| {
            let process = self.new_process();
            self.all.push(Session { process, lane, open: None });
            self.all.len() - 1
        })
    }

    pub fn begin(&mut self, session: usize, open: Open) {
        let number = open.request.number;
        self.busy.insert(self.place_of(number), (number, session));
        self.all[session].open = Some(open);
    }

    pub fn end(&mut self, session: usize, outcome: Outcome) -> Open {
        let open = self.all[session].open.take().expect("the session is busy");
        self.busy.remove(self.place_of(open.request.number));
        // An empty queue starts again at the front of its buffer, which is still in the cache.
        if self.busy.is_empty() {
            self.busy.clear();
        }
        self.idle[self.all[session].lane].1.push(Reverse(session));
        if outcome == Outcome::Info {
            self.all[session].process = self.new_process();
        }
        open
    }

    fn new_process(&mut self) -> u32 {
        self.processes += 1;
        self.client + (self.processes - 1) * self.clients
    }
}

impl Index<usize> for Sessions {
    type Output = Open;

    fn index(&self, session: usize) -> &Open {
        self.all[session].open.as_ref().expect("the session is busy")
    }
}

impl IndexMut<usize> for Sessions {
    fn index_mut(&mut self, session: usize) -> &mut Open {
        self.all[session].open.as_mut().expect("the session is busy")
    }
}
