//! Waits for a system that does not serve when its clients stop: a slow recovery is not an endless one.
//!
//! Wrack repeats each function whose last operation on a key has failed, until it succeeds or the bound has passed. These
//! *probes* do not enter the history. So reads are probed before the final reads, and changes only after them.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use wrack_history::duration::SECOND;
use wrack_history::event::{EventKind, Outage};
use wrack_history::sort::OrderBy;
use wrack_history::{History, Operation, Value};
use wrack_scenario::system::Shape;
use wrack_sim::NodeId;

use crate::clients::ask::{Answer, Line, Question};
use crate::clients::kept::{Party, lack};
use crate::clients::route::unsendable;
use crate::clients::smoke_test::{is_empty, renewed};
use crate::context::SystemContext;
use crate::observe::{assertions, settling};
use crate::testbed::Testbed;

/// The timeout of the first probe. Later ones get a share of the time waited, because a system can be slow.
const ANSWER_WITHIN: Duration = Duration::from_secs(4);
/// After a longer time in which nobody has tried an operation, its outage counts anew.
const UNTRIED_NS_MAX: u64 = 10 * SECOND;
/// After this time, probes become rare. Some circuit breakers close only when they are left alone.
const FREQUENT_NS: u64 = 60 * SECOND;
/// The values of probes begin here, above those of the run and of the smoke test.
const UNIQUE: i64 = 300_000_000;
/// The number that stands for probes where ids have a client.
const CLIENT: u32 = u32::MAX - 1;

/// The probes of one run.
pub(crate) struct Prober {
    /// The number of clients and final readers.
    clients: u32,
    /// For operations that have no client program of their own.
    line: Option<Line>,
    sent: u64,
    /// What is still to be probed, each with its last operation. The first one is repeated until its outcome is clear.
    queue: VecDeque<(Operation, Outage)>,
    /// Whether a probe has ever succeeded, and whether one has failed for good.
    has_succeeded: bool,
    pub has_given_up: bool,
}

/// What a member answered to a probe.
struct Probe {
    member: usize,
    answer: Answer,
    /// A status from 500 to 599 reports an outage, even if the system file lists it in `refused`.
    is_server_error: bool,
}

impl Prober {
    pub fn new(clients: u32) -> Self {
        let (line, sent, queue, has_succeeded, has_given_up) = Default::default();
        Self { clients, line, sent, queue, has_succeeded, has_given_up }
    }

    /// Begins to probe the wanted ones among the operations that have failed. `latest_ns` is a time at which reads are
    /// known to have failed already.
    pub fn begin(
        &mut self,
        testbed: &Testbed,
        is_wanted: impl Fn(&Operation) -> bool,
        latest_ns: u64,
    ) {
        let heal_ns = testbed.restarts.patience.heal_ns;
        let failing = failing(testbed.shared.lock().history(), &testbed.context, heal_ns);
        for (last, since_ns) in failing.into_iter().filter(|(last, _)| is_wanted(last)) {
            let since_ns = if testbed.context.workload.only_reads(&last) {
                since_ns.min(latest_ns)
            } else {
                since_ns
            };
            let outage = Outage { operation: last.id, since_ns, ..Outage::default() };
            self.queue.push_back((last, outage));
        }
    }

    pub fn is_done(&self) -> bool {
        self.queue.is_empty() || self.has_given_up
    }

    /// Sends the next probe. Returns the time until another one is due.
    pub fn step(&mut self, testbed: &Testbed) -> u64 {
        let Some((operation, mut outage)) = self.queue.pop_front() else { return 0 };
        let now_ns = testbed.shared.now_ns();
        if outage.failed_probes == 0
            && now_ns.saturating_sub(operation.complete.ns) > UNTRIED_NS_MAX
        {
            outage.since_ns = now_ns;
        }
        let waited_ns = now_ns.saturating_sub(outage.since_ns);
        let Probe { member, answer, is_server_error } = self.probe(testbed, &operation, waited_ns);
        // Other guarantees judge damaged data.
        outage.is_over = answer.malformed().is_some()
            || !is_server_error && self.is_declined(&operation, &answer, testbed);
        let is_final = outage.is_over || note(&mut outage, &operation, answer, testbed);
        if !is_final {
            self.queue.push_front((operation, outage));
            return settling::pause_ns(waited_ns / 2)
                .max(waited_ns.saturating_sub(FREQUENT_NS) / 6);
        }
        if outage.is_answered && !outage.is_over {
            self.queue.retain(|(other, _)| other.function != operation.function);
        }
        let is_news = outage.failed_probes > 0 || !self.has_succeeded;
        self.has_succeeded |= outage.is_over;
        self.has_given_up = !outage.is_over && !outage.is_answered;
        if is_news {
            testbed.shared.observe(member, EventKind::Outage(outage));
        }
        // A server may take one connection at a time.
        self.line.take_if(|_| self.queue.is_empty() || self.has_given_up);
        0
    }

    /// Whether a system that serves has refused an operation that need not succeed, such as a cas.
    fn is_declined(&self, operation: &Operation, answer: &Answer, testbed: &Testbed) -> bool {
        let (Testbed { context, shared, restarts, .. }, function) = (testbed, &operation.function);
        let may_decline = context.system.client.is_own(function)
            || function == "receive"
            || Shape::of(function, &context.workload.model) == Shape::Success
                && function != "delete";
        let is_served = |one: &Operation| one.is_ok() && one.invoke.ns >= restarts.patience.heal_ns;
        may_decline
            && is_answered(operation, answer, testbed)
            && (self.has_succeeded || shared.lock().history().operations.iter().any(is_served))
    }

    /// Asks one member after the other. Returns the most definite answer.
    fn probe(
        &mut self,
        testbed @ Testbed { net, context, shared, .. }: &Testbed,
        operation: &Operation,
        waited_ns: u64,
    ) -> Probe {
        let session = (operation.client(self.clients), (operation.session / self.clients) as usize);
        let mut programs = shared.programs();
        let line = programs
            .get_mut(&session)
            .unwrap_or_else(|| self.line.get_or_insert_with(|| Line::new(context.clone())));
        let within =
            ANSWER_WITHIN.max(context.workload.timeout()).max(Duration::from_nanos(waited_ns / 10));
        let (host, mut answers) = (NodeId(context.names.len() as u16), Vec::new());
        for member in context.callable() {
            self.sent += 1;
            let (Operation { function, key, .. }, id) = (operation, &context.id(CLIENT, self.sent));
            let argument = &argument(operation, context, self.sent);
            let ask = || {
                assertions::start_on(host);
                line.attempt(member, Question { function, key, argument, id, offset: 0, within })
            };
            let (answer, error) = net.on(host, ask).expect("the hosts exist until the run ends");
            let is_server_error = error.is_some_and(|error| error.status.is_some());
            let probe = Probe { member, answer, is_server_error };
            if matches!(probe.answer, Answer::Ok(..)) {
                return probe;
            }
            answers.push(probe);
        }
        answers
            .into_iter()
            .min_by_key(|probe| {
                (!is_answered(operation, &probe.answer, testbed), probe.is_server_error)
            })
            .expect("clients call a member")
    }
}

/// Adds the answer to a probe. Returns whether that was the last one.
fn note(outage: &mut Outage, operation: &Operation, answer: Answer, testbed: &Testbed) -> bool {
    let patience = testbed.restarts.patience;
    let is_answered = is_answered(operation, &answer, testbed)
        && !has_stopped_accepting(operation, &answer, testbed);
    let Err(error) = answer.result() else {
        outage.is_over = true;
        return true;
    };
    let (failed_ns, failed_probes) = (testbed.shared.now_ns(), outage.failed_probes + 1);
    *outage = Outage { failed_probes, failed_ns, error, is_answered, ..*outage };
    let is_late =
        failed_ns - outage.since_ns >= patience.liveness_ns.unwrap_or(patience.recovery_ns);
    failed_probes >= Outage::PROBES_MIN && (is_late || testbed.cannot_recover())
}

/// Whether the system refuses a kind of change that it accepted earlier, so that a lasting refusal is an outage.
///
/// A queue may be full because its consumers have stopped, and a member may turn read-only to protect a damaged disk.
fn has_stopped_accepting(operation: &Operation, answer: &Answer, testbed: &Testbed) -> bool {
    let is_change = !testbed.context.workload.only_reads(operation);
    let has_damage = testbed.shared.events().iter().any(|event| event.damage().is_some());
    let was_accepted = |one: &Operation| one.is_ok() && one.function == operation.function;
    matches!(answer, Answer::Refused(_))
        && is_change
        && operation.function != "publish"
        && !has_damage
        && testbed.shared.lock().history().operations.iter().any(was_accepted)
}

/// Whether a working system can answer like this. It may refuse a change, but not a read of data.
fn is_answered(operation: &Operation, answer: &Answer, testbed: &Testbed) -> bool {
    let is_read = testbed.context.workload.only_reads(operation);
    let recorder = testbed.shared.lock();
    let mut served =
        recorder.history().operations.iter().filter(|one| one.is_ok() && one.key == operation.key);
    match answer {
        Answer::Refused(_) => !is_read || served.next().is_none(),
        // The description is not to blame if it could read the data before.
        Answer::Unexplained(_) => {
            !is_read
                || !served.any(|one| one.function == operation.function && !is_empty(&one.result))
        }
        _ => false,
    }
}

/// An argument like that of the operation, with values that the system has not seen.
fn argument(operation: &Operation, context: &SystemContext, number: u64) -> Value {
    let (Operation { function, key, argument, .. }, client) = (operation, &context.system.client);
    let unique = UNIQUE + 100 * number as i64;
    let party = Party { client, function, key, origin: (CLIENT, number) };
    match client.draw(function, unique, |_| 0) {
        Some(drawn) => Some(context.kept().complete(party, &drawn))
            .filter(|all| lack(client, function, all).is_none())
            .unwrap_or_else(|| argument.clone()),
        None => renewed(function, argument, unique),
    }
}

/// For each function and key, the last operation if it has failed after the heal, with the time since which all have failed.
/// A client program can be stuck by itself, so its operations count separately.
fn failing(history: &History, context: &SystemContext, heal_ns: u64) -> Vec<(Operation, u64)> {
    let (client, mut streaks) = (&context.system.client, BTreeMap::new());
    let healed_ns = history.nemesis.last().map_or(0, |last| last.at.ns);
    let sent = history
        .operations
        .iter()
        .filter(|one| unsendable(client, &one.function, &one.argument).is_none());
    for one in sent.filter(|one| one.complete.ns >= healed_ns) {
        let subject = (&one.function, &one.key, client.is_program().then_some(one.session));
        match one.is_ok() {
            true => _ = streaks.remove(&subject),
            false => streaks.entry(subject).or_insert((one, one.invoke.ns.max(healed_ns))).0 = one,
        }
    }
    streaks.retain(|_, (last, _)| last.complete.ns >= heal_ns);
    let mut all =
        Vec::from_iter(streaks.into_values().map(|(last, since_ns)| (last.clone(), since_ns)));
    all.order_by(|(last, since_ns)| (*since_ns, last.id));
    all
}
