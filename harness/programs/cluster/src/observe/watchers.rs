//! The watchers of a run, each in a thread on the host of a client.
//!
//! They come in pairs. One keeps its connection for as long as it works. The other leaves after a drawn time, stays away, and
//! continues at the next member. After the final reads, both wait for what they are owed.

mod silence;

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::{Arc, OnceLock};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use wrack_checkers::{Evidence, has_watched_change, is_watch_behind};
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::event::{EventKind, Subscription};
use wrack_scenario::system::watch::WATCH;
use wrack_sim::NodeId;
use wrack_sim::chance::{Purpose, Stream};
use wrack_sim::driver::Doubt;

use self::silence::Reception;
use crate::clients::watch::{Connection, Watcher};
use crate::context::SystemContext;
use crate::observe::assertions;
use crate::shared::Shared;
use crate::testbed::Testbed;

/// The most pairs, if each stream has one key.
const PAIRS_MAX: usize = 3;
const LOOK_EVERY_NS: u64 = 250 * MILLISECOND;
const IDLE_LOOK_EVERY_NS: u64 = 5 * SECOND;
const RETRY_AFTER_NS: Range<u64> = 25 * MILLISECOND..SECOND;
/// A connection that has lasted so long is no failed attempt.
const OPEN_AFTER_NS: u64 = 3 * SECOND;
/// A key is retired if none of so many operations has changed it: by default, and if the scenario retires keys.
const RECENT: usize = 400;
const RECENT_OF_FRESH_KEYS: usize = 40;
const COMPACTED_HINT: &str =
    "; if that means that its position is no longer available, say so with `compacted`";

#[derive(Default)]
pub(crate) struct Watchers {
    threads: Vec<JoinHandle<(Option<Doubt>, Reception)>>,
    ending: Arc<OnceLock<Ending>>,
}

/// What watchers must know after the final reads.
struct Ending {
    /// How long they wait; `None` if a member stays down, which may hold events.
    wait_ns: Option<u64>,
    /// As in [`Testbed`].
    severed_ns: Vec<u64>,
}

impl Watchers {
    pub fn start(testbed: &Testbed, clients: Range<u16>) -> Self {
        let (context, mut all) = (&testbed.context, Self::default());
        let (client, keys) = (&context.system.client, &context.workload.keys);
        let Some((store, _)) = client.watched().filter(|_| context.workload.is_watched) else {
            return all;
        };
        let has_all_keys = client.has_keys(store) && !client.has_keys(WATCH);
        let pairs = if has_all_keys { client.to.len() } else { keys.len() }.min(PAIRS_MAX);
        for (index, host) in (0..2 * pairs).zip(clients.map(NodeId).cycle()) {
            let (net, key) =
                (testbed.net.clone(), (!has_all_keys).then(|| keys[index / 2].clone()));
            let running = Running {
                watcher: Watcher::new(context.seen_by(&*net, host), index as u32 + 1, key),
                context: context.clone(),
                shared: Arc::clone(&testbed.shared),
                draws: Stream::new(testbed.seed, Purpose::Workload, index as u64, u64::MAX - 1),
                reception: Reception::default(),
                index,
                turn: index,
                connects_ns: 0,
                retry_after_ns: RETRY_AFTER_NS.start,
            };
            let ending = Arc::clone(&all.ending);
            all.threads.push(thread::spawn(move || {
                net.enter(host).expect("the hosts exist until the run ends");
                assertions::start_on(host);
                running.run(&ending)
            }));
        }
        all
    }

    /// Lets them end as soon as they have all changes, or have waited in vain.
    pub fn finish(&self, Testbed { context, restarts, severed_ns, .. }: &Testbed) {
        let wait_ns = context.system.settles_within_ns.unwrap_or(restarts.patience.recovery_ns);
        let wait_ns = (!restarts.has_lost_member()).then_some(wait_ns + 2 * OPEN_AFTER_NS);
        let _ = self.ending.set(Ending { wait_ns, severed_ns: severed_ns.clone() });
    }

    pub(crate) fn have_finished(&self) -> bool {
        self.threads.iter().all(JoinHandle::is_finished)
    }

    pub fn join(self, context: &SystemContext, shared: &Shared) -> Option<Doubt> {
        let (doubts, receptions): (Vec<_>, Vec<_>) =
            self.threads.into_iter().map(|one| one.join().expect("it does not panic")).unzip();
        let ending = self.ending.get().filter(|ending| ending.wait_ns.is_some())?;
        let severed_ns = ending.severed_ns.iter().copied().max().unwrap_or(0);
        let (store, _) = context.system.client.watched()?;
        let recorder = shared.lock();
        let operations = recorder.history().operations.iter();
        let changes = Vec::from_iter(operations.filter(|one| one.function == store && one.is_ok()));
        doubts
            .into_iter()
            .flatten()
            .min()
            .or_else(|| silence::doubt(&receptions, &changes, severed_ns))
    }
}

struct Running {
    watcher: Watcher,
    context: SystemContext,
    shared: Arc<Shared>,
    draws: Stream,
    reception: Reception,
    index: usize,
    /// Chooses the member of the next connection.
    turn: usize,
    /// The earliest time for that connection.
    connects_ns: u64,
    retry_after_ns: u64,
}

impl Running {
    fn run(mut self, ending: &OnceLock<Ending>) -> (Option<Doubt>, Reception) {
        let mut stay_ns = self.draw_stay_ns();
        while ending.get().is_none() && !self.shared.is_over() {
            self.step();
            if self.shared.waits_since.get().is_some() || self.idle_pause_ns() > 0 {
                continue;
            }
            self.leave_retired_key();
            if self.index % 2 == 1 && self.open_for(stay_ns).is_some() {
                self.reception.leave(self.shared.now_ns());
                self.watcher.disconnect();
                self.connects_ns =
                    self.shared.now_ns() + ((16 * MILLISECOND) << self.draws.below(9));
                stay_ns = self.draw_stay_ns();
            }
        }
        let doubt = ending.get().and_then(|ending| self.catch_up(ending));
        self.reception.leave(self.shared.now_ns());
        self.reception.is_open = self.watcher.connection.is_some();
        self.watcher.unsubscribe();
        let last = self.watcher.ended.iter().rev().find_map(|one| one.notices.last());
        self.reception.last_event_ns = last.map(|notice| notice.ns);
        for subscription in self.watcher.ended {
            self.shared.observe(0, EventKind::Subscription(subscription));
        }
        self.reception.error = self.watcher.error;
        (doubt, self.reception)
    }

    /// A client program is costly to start.
    fn draw_stay_ns(&mut self) -> u64 {
        let least_ns = if self.context.system.client.is_program() { SECOND } else { LOOK_EVERY_NS };
        least_ns << self.draws.below(4)
    }

    fn idle_pause_ns(&self) -> u64 {
        self.shared.activity.pause(Duration::ZERO).as_nanos() as u64
    }

    /// The connection, if it has lasted so long.
    fn open_for(&self, ns: u64) -> Option<&Connection> {
        self.watcher.connection.as_ref().filter(|it| it.opened_ns + ns <= self.shared.now_ns())
    }

    /// Follows the stream for a moment, or waits for the next connection.
    fn step(&mut self) {
        let members = self.context.callable();
        let away_ns = self.connects_ns.saturating_sub(self.shared.now_ns());
        if away_ns > 0 || members.is_empty() {
            return thread::sleep(Duration::from_nanos(away_ns.clamp(MILLISECOND, LOOK_EVERY_NS)));
        }
        if self.watcher.connection.is_none() {
            self.reception.connect(self.shared.now_ns(), self.watcher.subscription.key.clone());
            self.watcher.connect(members[self.turn % members.len()]);
            self.turn += 1;
        }
        let count = self.watcher.subscription.notices.len();
        self.watcher.follow(Duration::from_nanos(
            self.idle_pause_ns().clamp(LOOK_EVERY_NS, IDLE_LOOK_EVERY_NS),
        ));
        if self.watcher.subscription.notices.len() > count {
            self.report_delivery();
            self.retry_after_ns = RETRY_AFTER_NS.start;
        }
        let has_left =
            |member| self.context.system.client.to.contains(member) && !members.contains(member);
        if self.watcher.connection.as_ref().is_none_or(|it| has_left(&it.member)) {
            self.watcher.disconnect();
            self.connects_ns = self.shared.now_ns() + self.retry_after_ns;
            self.retry_after_ns = (2 * self.retry_after_ns).min(RETRY_AFTER_NS.end);
        }
    }

    /// Lets the clients stop once the run has an event to judge.
    fn report_delivery(&self) {
        if self.shared.recovery().is_unwatched && self.ask_checker(has_watched_change) {
            self.shared.recovery().is_unwatched = false;
        }
    }

    /// Moves on to a key that clients still change, once all is delivered.
    fn leave_retired_key(&mut self) {
        let Some(own) = &self.watcher.subscription.key else { return };
        let recorder = self.shared.lock();
        let has_fresh_keys = self.context.workload.settings.integer("writes_per_key").is_some();
        let count = if has_fresh_keys { RECENT_OF_FRESH_KEYS } else { RECENT };
        let Some(recent) = recorder.history().operations.rchunks_exact(count).next() else {
            return;
        };
        let store = self.context.system.client.watched().map(|(store, _)| store);
        let changes = recent.iter().filter(|one| Some(one.function.as_str()) == store);
        let keys = BTreeSet::from_iter(changes.map(|change| change.key.clone()));
        drop(recorder);
        if !keys.is_empty() && !keys.contains(own) && !self.ask_checker(is_watch_behind) {
            self.watcher.unsubscribe();
            self.watcher.subscription.key = keys.iter().rev().cycle().nth(self.index / 2).cloned();
        }
    }

    fn ask_checker(&self, question: fn(&Evidence<'_>, &Subscription) -> bool) -> bool {
        let (client, subscription) = (&self.context.system.client, &self.watcher.subscription);
        let mut history = wrack_history::History::default();
        history.operations.extend(
            (self.shared.lock().history().operations.iter())
                .filter(|one| subscription.key.as_ref().is_none_or(|key| *key == one.key))
                .filter(|one| !client.is_own(&one.function))
                .cloned(),
        );
        question(&Evidence::of_history(&history, &self.context.workload.model), subscription)
    }

    /// Waits for the changes that it is owed. Returns why that proves nothing, if it does not.
    fn catch_up(&mut self, Ending { wait_ns, severed_ns }: &Ending) -> Option<Doubt> {
        let (began_ns, wait_ns) = (self.shared.now_ns(), (*wait_ns)?);
        let may_be_dead = |it: &Connection| {
            let peers = it.stream.peer.map_or(&severed_ns[..], |peer| &severed_ns[peer..=peer]);
            peers.iter().any(|ns| it.opened_ns < *ns)
        };
        if self.watcher.connection.as_ref().is_some_and(may_be_dead) {
            self.watcher.disconnect();
        }
        self.connects_ns = 0;
        while self.ask_checker(is_watch_behind) {
            let waited_ns = self.shared.now_ns() - began_ns;
            if waited_ns > wait_ns {
                return self.give_up();
            }
            while self.shared.now_ns() <= began_ns + (2 * waited_ns + MILLISECOND).min(wait_ns) {
                self.step();
            }
        }
        None
    }

    fn give_up(&mut self) -> Option<Doubt> {
        let member = self.open_for(OPEN_AFTER_NS).map(|it| it.member as u16);
        self.watcher.subscription.given_up = member.map(|member| (self.shared.now_ns(), member));
        member.is_none().then(|| {
            let why = &self.watcher.error;
            let hint = if self.watcher.position.is_some() { COMPACTED_HINT } else { "" };
            Doubt::Untested(format!(
                "a watcher lacks changes, and its stream does not stay open: {why}{hint}"
            ))
        })
    }
}
