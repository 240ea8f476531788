//! The final reads: every key through every member, after the clients have stopped. A standby passes its reads on.
//!
//! Before them, the readers look whether the system has [settled](crate::observe::settling). These rounds are not recorded.
//! Queues are drained instead.

use std::ops::Range;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use wrack_history::duration::SECOND;
use wrack_history::event::{EventKind, Settling};
use wrack_history::{Moment, Operation, Outcome, SmolStr, Value};
use wrack_sim::NodeId;
use wrack_sim::driver::Doubt;
use wrack_sim::node::Completed;

use crate::clients::ask::{Answer, Line, Question};
use crate::clients::client::next_offset;
use crate::cluster::members::Members;
use crate::cluster::net::Net;
use crate::context::SystemContext;
use crate::observe::divergence::Divergence;
use crate::observe::server_errors::ServerError;
use crate::observe::settling::{self, Look, Round};
use crate::shared::{Quiet, Shared};

/// The longest time for draining all queues, and for reading all pages of a log.
const WHOLE_WITHIN_NS: u64 = 120 * SECOND;
const BETWEEN_ROUNDS: Duration = Duration::from_millis(200);
const FINAL_ROUNDS_MAX: usize = 10;
const ANSWER_WITHIN: Duration = Duration::from_secs(2);

/// A system may shed a read, so a reader tries again after this pause, for that long.
const RETRY_AFTER: Duration = Duration::from_millis(100);
const RETRY_FOR: Duration = Duration::from_secs(4);

/// The final readers. Each member to which clients send requests has its own, and so has each replica in a client program.
pub(crate) struct Readers {
    all: Vec<Reader>,
    net: Net,
    context: SystemContext,
    pub shared: Arc<Shared>,
    /// The keys and arguments of the reads.
    parts: Vec<(SmolStr, Value)>,
    /// Whether a read takes a message from a queue.
    drains: bool,
    /// Whether the last look has shown every acknowledged change.
    was_complete: bool,
    divergence: Divergence,
}

struct Reader {
    host: NodeId,
    member: usize,
    line: Line,
    /// The client whose program it reads, if that holds a replica.
    replica: Option<u32>,
    shared: Arc<Shared>,
    /// Its next operation, without key and times.
    next: Operation,
    sessions: u32,
    /// Whether a read of this round has failed for good. Its other reads are then not repeated.
    is_unserved: bool,
}

impl Readers {
    /// The readers on these hosts, which are the last ones; `None` if there are none.
    pub fn new(members: &Members, shared: &Arc<Shared>, hosts: Range<u16>) -> Option<Self> {
        let (net, context) = (members.net.clone(), members.context.clone());
        let read = context.workload.read.as_ref().filter(|_| !hosts.is_empty())?;
        let session = |host: u16| u32::from(host) - context.names.len() as u32;
        let (first, sessions) = (hosts.start, session(hosts.end));
        let reader = |(host, member): (u16, &usize)| Reader {
            host: NodeId(host),
            member: *member,
            replica: context.workload.has_replicas_in_clients.then(|| (host - first).into()),
            line: Line::new(context.clone()),
            shared: Arc::clone(shared),
            next: operation(session(host).into(), session(host), read.clone()),
            sessions,
            is_unserved: false,
        };
        let all = hosts.zip(context.system.client.to.iter().cycle()).map(reader).collect();
        let (parts, drains) = (context.workload.parts.clone(), read.0 == "receive");
        Some(Self {
            all,
            parts,
            drains,
            was_complete: false,
            divergence: Divergence::default(),
            net,
            context,
            shared: Arc::clone(shared),
        })
    }

    /// Leaves out the keys that were planned for a longer run.
    pub(crate) fn leave_out_unused(&mut self) {
        self.parts = self.shared.recovery().used().unwrap_or(std::mem::take(&mut self.parts));
    }

    /// Reads no longer through members that are down for good, or not inside the system.
    pub fn leave_out(&mut self, is_down: impl Fn(usize) -> bool) {
        let callable = self.context.callable();
        for reader in self
            .all
            .iter_mut()
            .filter(|one| one.replica.is_some() && !callable.contains(&one.member))
        {
            reader.member = callable[0];
        }
        self.all.retain(|reader| callable.contains(&reader.member) && !is_down(reader.member));
    }

    /// Whether there are readers whose reads change nothing.
    pub(crate) fn can_look(&self) -> bool {
        !self.drains && !self.all.is_empty()
    }

    /// The time for which they wait for acknowledged changes, if they do.
    pub fn bound_ns(&self) -> Option<u64> {
        self.context.workload.settles_within_ns
    }

    /// Ends the programs of the clients, unless the readers need them. Returns whether there were any.
    pub(crate) fn close_programs(&self) -> bool {
        !self.context.workload.has_replicas_in_clients && self.shared.close_programs()
    }

    /// The time for which they wait until replicas agree, if the system promises that.
    pub(crate) fn convergence_ns(&self) -> Option<u64> {
        self.context.workload.converges_within_ns
    }

    /// Whether a change with an unknown outcome may have reached its first replica less than `bound_ns` ago.
    pub(crate) fn may_be_replicating(&self, bound_ns: u64) -> bool {
        let recorder = self.shared.lock();
        let operations = recorder.history().operations.iter();
        let unknown =
            operations.filter(|one| one.is_info() && wrack_guarantees::sequential::may_change(one));
        let mut recent = self.divergence.ages_ns().filter(|(_, age_ns)| *age_ns < bound_ns);
        recent.any(|(part, _)| unknown.clone().any(|change| change.key == self.parts[part].0))
    }

    /// Marks the final reads of the keys on which members have disagreed for this long, without any change.
    pub(crate) fn record_stuck(&self, least_ns: u64) {
        for (part, _) in self.divergence.ages_ns().filter(|(_, age_ns)| *age_ns >= least_ns) {
            let reads_since = (self.parts.len() - part) as u64;
            for reader in &self.all {
                let operation = reader.next.id - reads_since * u64::from(reader.sessions);
                self.shared.observe(reader.member, EventKind::Stuck { operation });
            }
        }
    }

    /// Reads every key through every member, and records nothing.
    pub fn look(&mut self) -> Result<Look, Doubt> {
        let round = self.round(false)?;
        let is_complete = self.is_complete(&round);
        self.was_complete = is_complete == Some(true);
        let is_unserved = self.is_unserved();
        Ok(Look { round, is_unserved, is_complete })
    }

    /// Whether a read of the last round has failed.
    pub(crate) fn is_unserved(&self) -> bool {
        self.all.iter().any(|reader| reader.is_unserved)
    }

    /// As in [`Look`].
    fn is_complete(&self, round: &Round) -> Option<bool> {
        self.bound_ns()?;
        let mut operations = self.shared.lock().history().operations.clone();
        operations.retain(|one| !self.context.system.client.is_own(&one.function));
        operations.retain(|one| !wrack_guarantees::sequential::is_declined_delete(one));
        settling::is_complete(operations, (&self.parts, round), &self.context.workload)
    }

    /// Records a round of reads that later ones replace as the final reads.
    pub(crate) fn read_early(&mut self) {
        // The next look fails in the same way.
        let _ = self.round(true);
        self.begin_anew();
    }

    /// A consumer of a log would have to continue behind the entries that it has read.
    fn begin_anew(&mut self) {
        self.all.iter_mut().for_each(|reader| reader.next.process += reader.sessions);
    }

    /// Records the final reads. If they miss what a look has just shown, that may be on its way from one place to another.
    fn read_finally(&mut self) -> Result<(), Doubt> {
        let was_served = !self.is_unserved();
        for _ in 1..FINAL_ROUNDS_MAX {
            let round = self.round(true)?;
            let is_shed = was_served && self.is_unserved();
            if !is_shed && (!self.was_complete || self.is_complete(&round) != Some(false)) {
                return Ok(());
            }
            self.begin_anew();
            thread::sleep(BETWEEN_ROUNDS);
        }
        self.round(true).map(drop)
    }

    /// Repeats the reads of a look a little later.
    ///
    /// Errors: members disagree, or one does not answer or changes its answer.
    pub fn compare(&mut self, before: &Look) -> Result<(), Doubt> {
        thread::sleep(BETWEEN_ROUNDS);
        let now = self.round(false)?;
        let changes = || (now != before.round).then(|| "the answers still change".into());
        let why = self.disagreement(&now).or_else(changes);
        why.map_or(Ok(()), |why| Err(Doubt::Unconverged(why)))
    }

    /// Reads every key through every member, and records that.
    ///
    /// Errors: a queue does not get empty, or no member is left to read from.
    pub fn read(&mut self) -> Result<(), Doubt> {
        match self.drains {
            true if self.all.len() < self.context.callable().len() => {
                Err(Doubt::Undrained("a member that may hold messages stays down".into()))
            }
            true => self.drain(),
            false if self.all.is_empty() => {
                Err(Doubt::Unconverged("all members that serve clients stay down".into()))
            }
            false => self.read_finally(),
        }
    }

    /// Receives until all queues are empty. Missing messages get the time to arrive, or to be delivered again.
    fn drain(&mut self) -> Result<(), Doubt> {
        let redelivery_ns =
            self.context.workload.settings.duration("redelivery").unwrap_or_default();
        let (shared, bound_ns) = (Arc::clone(&self.shared), self.bound_ns().unwrap_or(0));
        let Quiet { stopped_ns, mut since_ns } = shared.quieten();
        let mut until_ns = shared.now_ns() + WHOLE_WITHIN_NS + redelivery_ns.max(bound_ns);
        let (mut empty_since, mut settling) = (None, Settling::default());
        loop {
            let began_ns = shared.now_ns();
            let answers: Vec<_> = self.round(true)?.into_iter().flatten().collect();
            let is_empty = answers.iter().all(|answer| answer == &Ok(Value::Nil));
            let is_owed = shared.tally().owes_messages();
            match is_owed {
                true if is_empty => settling.unfinished_ns = Some(began_ns - stopped_ns),
                true => {}
                false => _ = settling.finished_ns.get_or_insert(shared.now_ns() - stopped_ns),
            }
            empty_since = empty_since.or(Some(began_ns)).filter(|_| is_empty);
            // A client program may hold messages that it has yet to publish, or those that return only when it ends.
            if is_owed && began_ns - since_ns >= bound_ns && shared.close_programs() {
                (empty_since, since_ns) = (None, began_ns);
                until_ns += bound_ns;
            }
            let has_waited = |ns| began_ns - ns >= redelivery_ns && began_ns - since_ns >= bound_ns;
            if empty_since.is_some_and(|ns| !is_owed || has_waited(ns)) {
                self.bound_ns().inspect(|_| settling::record(settling, &shared));
                return Ok(());
            }
            let failure = answers.into_iter().find_map(Result::err);
            if began_ns > until_ns {
                let why = failure.unwrap_or_else(|| "messages still arrive".into());
                return Err(Doubt::Undrained(why.into()));
            }
            if is_empty || failure.is_some() {
                let pause = Duration::from_nanos(settling::pause_ns(began_ns - since_ns));
                thread::sleep(pause.max(BETWEEN_ROUNDS));
            }
        }
    }

    /// The first key on which members disagree, or that a member did not return.
    fn disagreement(&self, round: &Round) -> Option<String> {
        self.parts.iter().enumerate().find_map(|(place, (key, _))| {
            let names = || self.all.iter().map(|reader| &self.context.names[reader.member]);
            let answers = || names().zip(round.iter().map(|answers| &answers[place]));
            if let Some((name, Err(why))) = answers().find(|(_, answer)| answer.is_err()) {
                let of_key = if key.is_empty() { String::new() } else { format!(" of {key}") };
                return Some(format!("{name} does not serve a read{of_key}: {why}"));
            }
            let mut read =
                answers().filter_map(|(name, answer)| Some((name, answer.as_ref().ok()?)));
            let (first, value) = read.next()?;
            let (other, differs) = read.find(|(_, other)| *other != value)?;
            let short = wrack_history::value::short;
            let (value, differs) = (short(value), short(differs));
            Some(format!(
                "members disagree on {key}: {first} has {value}, and {other} has {differs}"
            ))
        })
    }

    fn round(&mut self, is_recorded: bool) -> Result<Round, Doubt> {
        let (net, parts) = (&self.net, &self.parts);
        let read_all = |reader: &mut Reader| {
            net.enter(reader.host).map_err(|error| Doubt::Mishap(error.to_string()))?;
            crate::observe::assertions::start_on(reader.host);
            reader.is_unserved = false;
            reader.swap_line();
            let answers = parts.iter().map(|part| reader.read(part, is_recorded)).collect();
            reader.swap_line();
            Ok(answers)
        };
        let round = thread::scope(|scope| {
            let threads =
                Vec::from_iter(self.all.iter_mut().map(|one| scope.spawn(|| read_all(one))));
            threads
                .into_iter()
                .map(|thread| thread.join().expect("it does not panic"))
                .collect::<Result<Round, Doubt>>()
        })?;
        self.divergence.add(&round, self.shared.now_ns());
        Ok(round)
    }
}

impl Reader {
    /// Borrows the program with its replica, or gives that back.
    fn swap_line(&mut self) {
        let mut programs = self.shared.programs();
        if let Some(line) = self.replica.and_then(|client| programs.get_mut(&(client, 0))) {
            std::mem::swap(line, &mut self.line);
        }
    }

    /// Asks its member, and the others if that is a standby.
    fn attempt(&mut self, question: Question<'_>) -> (Answer, Option<ServerError>) {
        let context = self.line.context.clone();
        let own = self.line.attempt(self.member, question);
        if !context.standbys().may_have_given(question.function, &own.0) {
            return own;
        }
        for member in context.callable().into_iter().filter(|member| *member != self.member) {
            let other = self.line.attempt(member, question);
            // A queue may have handed out its message, so that outcome must be recorded.
            let has_taken = question.function == "receive" && other.0.is_unknown();
            if has_taken || matches!(other.0, Answer::Ok(..)) || other.0.malformed().is_some() {
                return other;
            }
        }
        own
    }

    /// Repeats a read that fails for a moment.
    fn ask(&mut self, question: Question<'_>) -> Answer {
        let began = Instant::now();
        loop {
            let (answer, error) = self.attempt(question);
            if let Some(error) = error.filter(|error| error.status.is_none()) {
                self.shared.errors().count(
                    self.shared.now_ns(),
                    (self.member, question.function),
                    error,
                );
            }
            if matches!(answer, Answer::Ok(..))
                || answer.malformed().is_some()
                || question.function == "receive"
            {
                return answer;
            }
            self.is_unserved |= began.elapsed() > RETRY_FOR;
            if self.is_unserved {
                return answer;
            }
            thread::sleep(RETRY_AFTER);
        }
    }

    fn read(
        &mut self,
        (key, argument): &(SmolStr, Value),
        is_recorded: bool,
    ) -> Result<Value, SmolStr> {
        let operation =
            Operation { key: key.clone(), argument: argument.clone(), ..self.next.clone() };
        if is_recorded {
            self.shared.record(|recorder, now| recorder.invoke(operation.clone(), now));
        }
        let Operation { id: number, session, function, argument, .. } = &operation;
        let context = &self.line.context;
        let (id, within) =
            (&context.id(*session, *number), ANSWER_WITHIN.max(context.workload.timeout()));
        let question = Question { function, key, argument, id, offset: 0, within };
        let answer = match function.as_str() {
            "poll" => self.pages(question),
            _ => self.ask(question),
        };
        if is_recorded {
            self.shared.tally().add((*number, question), self.member, &answer);
            let is_unknown = answer.is_unknown() && function == "receive";
            let (outcome, result, error) = match answer.clone().result() {
                Ok(result) => (Outcome::Ok, result, SmolStr::default()),
                Err(why) => {
                    (if is_unknown { Outcome::Info } else { Outcome::Fail }, Value::Nil, why)
                }
            };
            let completed = Completed { operation: *number, outcome, result, attempts: 1, error };
            self.shared.record(|recorder, now| recorder.complete(completed, now));
            self.next.id += u64::from(self.sessions);
            self.next.process += if is_unknown { self.sessions } else { 0 };
        }
        // The order in which a member lists the elements of a set is no disagreement.
        answer.result().map(|result| match result.as_list() {
            Some(elements) if self.line.context.workload.model == "set" => {
                let mut elements = elements.to_vec();
                elements.sort();
                Value::list(elements)
            }
            _ => result,
        })
    }

    /// Reads a whole log: each poll continues behind the last one, until it brings nothing new.
    fn pages(&mut self, first: Question<'_>) -> Answer {
        let (mut entries, mut offset) = (Vec::new(), 0);
        let until_ns = self.shared.now_ns() + WHOLE_WITHIN_NS;
        while self.shared.now_ns() < until_ns {
            let question = Question { argument: &offset.into(), offset, ..first };
            let (page, by) = match self.ask(question) {
                Answer::Ok(page, by) => (page, by),
                other => return other,
            };
            let Some(next) = next_offset(&page).filter(|next| *next > offset) else {
                return Answer::Ok(Value::list(entries), by);
            };
            entries.extend_from_slice(page.as_list().unwrap_or_default());
            offset = next;
        }
        Answer::Doubt("the pages of the log do not end".into())
    }
}

/// An operation of a session without key and times.
pub(crate) fn operation(
    id: u64,
    session: u32,
    (function, argument): (SmolStr, Value),
) -> Operation {
    Operation {
        id,
        process: session,
        session,
        key: SmolStr::default(),
        function,
        argument,
        result: Value::Nil,
        outcome: Outcome::Info,
        invoke: Moment::NEVER,
        complete: Moment::NEVER,
        details: None,
    }
}
