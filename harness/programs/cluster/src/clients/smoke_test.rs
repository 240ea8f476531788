//! The smoke test: one client sends each function before the run, without faults.
//!
//! If answers do not have the shape that the model needs, or never show what was written, the description is wrong and
//! not the system. The smoke test uses a key of its own if the requests have keys. Otherwise its changes enter the history.

mod delete;
mod largest;
mod members;
mod own;
mod pages;
mod results;
mod test_suite;
mod watch;

use std::fmt::Write;
use std::thread;
use std::time::{Duration, Instant};

use wrack_history::event::Note;
use wrack_history::{Outcome, SmolStr, Value};
use wrack_scenario::System;
use wrack_scenario::system::watch::STORING;
use wrack_scenario::system::{PREPARE, Shape};
use wrack_sim::NodeId;
use wrack_sim::driver::Refusal;

pub(crate) use self::results::is_empty;
use self::results::{as_changed, as_initial, as_wanted};
use crate::Workload;
use crate::clients::ask::{Answer, Gap, Line, Question, Transcript};
use crate::cluster::members::Members;
use crate::cluster::ready::PAUSE;
use crate::context::SystemContext;
use crate::observe::invariants::{Sample, Sampler};
use crate::observe::test_suite::Baseline;

/// The keys of the smoke test, which no workload uses. If one shows no change, the system may have lost it, so the next
/// one is tried before the description is blamed.
pub(crate) const KEYS: [&str; 3] = ["wrack-ready", "wrack-ready-2", "wrack-ready-3"];
const UNWRITTEN_KEY: &str = "wrack-ready-none";
/// The values of changes that are sent again begin here.
const RETRIED: i64 = 120_000_000;
const ANSWER_WITHIN: Duration = Duration::from_secs(5);
/// How long a system that has just started may give an error that the description does not explain, or lack a change.
const PATIENCE: Duration = Duration::from_secs(10);
/// The patience for an answer with a wrong shape, and for a key that is not the last one.
const SHORT_PATIENCE: Duration = Duration::from_secs(1);
/// The distance between the values that are written through different members.
const SPREAD: i64 = 1_000;
/// The number of attempts with an unknown outcome at a change that enters the history.
const RECORDED_MAX: usize = 3;
/// The number of characters of a request or a response that the transcript shows.
const LINE_CHARS_MAX: usize = 400;

/// An operation of the smoke test that belongs into the history.
#[derive(Clone, Debug)]
pub(crate) struct SmokeOperation {
    pub key: SmolStr,
    pub function: SmolStr,
    pub argument: Value,
    pub outcome: Outcome,
    pub result: Value,
}

pub(crate) struct SmokeTest<'a> {
    host: NodeId,
    context: &'a SystemContext,
    members: &'a mut Members,
    /// The end of `starts_within`.
    until: Instant,
    line: Line,
    key: SmolStr,
    /// Whether no workload uses the key.
    is_own: bool,
    /// Whether another key follows if this one fails.
    is_hasty: bool,
    /// Whether it is sending a client program a cas that cannot match.
    provokes_mismatch: bool,
    progress: Progress,
}

/// What a smoke test has done so far.
#[derive(Default)]
pub(crate) struct Progress {
    is_complete: bool,
    /// When it sent its first request.
    began: Option<Instant>,
    /// The member that has executed an operation which another one had turned down.
    server: Option<usize>,
    /// The number of operations.
    count: u64,
    /// The exchanges that succeeded, for people.
    pub told: String,
    pub recorded: Vec<SmokeOperation>,
    /// What the result of a run must say about it.
    pub notes: Vec<Note>,
    /// The functions and results of all operations that succeeded.
    pub results: Vec<(SmolStr, Value)>,
    pub tests: Baseline,
}

/// Judges a result. The error is why it is wrong, and what to change.
type Accept<'a> = &'a dyn Fn(&Value) -> Result<(), Gap>;

impl<'a> SmokeTest<'a> {
    /// It sends from the host of the first client.
    pub fn new(
        context: &'a SystemContext,
        members: &'a mut Members,
        until: Instant,
        progress: Progress,
    ) -> Self {
        let (host, line) = (NodeId(context.names.len() as u16), Line::new(context.clone()));
        let is_own = has_own_key(&context.workload, &context.system);
        Self {
            host,
            context,
            members,
            until,
            line,
            key: KEYS[0].into(),
            is_own,
            is_hasty: false,
            provokes_mismatch: false,
            progress,
        }
    }

    /// Does all that does not depend on the keys of the workload. It must [have its own](has_own_key).
    ///
    /// Errors: the description does not fit, a member exited, or the system was not ready in time.
    pub fn begin(mut self) -> Result<Progress, Refusal> {
        self.on_own_keys()?;
        if self.context.system.has(PREPARE) { Ok(self.progress) } else { self.conclude() }
    }

    /// Does the rest, with the same errors.
    pub fn finish(mut self) -> Result<Progress, Refusal> {
        if self.progress.is_complete {
            return Ok(self.progress);
        }
        let told = std::mem::take(&mut self.progress.told);
        self.context.workload.keys.iter().rev().try_for_each(|key| self.prepare(key))?;
        if self.is_own {
            self.progress.told = told;
        } else {
            self.operations()?;
        }
        self.conclude()
    }

    fn conclude(mut self) -> Result<Progress, Refusal> {
        self.learn_absence();
        self.delete().and_then(|()| self.watch()).and_then(|()| self.largest_value())?;
        self.own_operations()?;
        self.test_suite()?;
        self.invariants()?;
        Ok(Progress { is_complete: true, ..self.progress })
    }

    /// Begins anew with this key.
    fn prepare(&mut self, key: &str) -> Result<(), Refusal> {
        (self.key, self.progress.told) = (key.into(), String::new());
        if self.context.system.has(PREPARE) {
            self.succeed((PREPARE, &Value::Nil), &|_| Ok(()))?;
        }
        Ok(())
    }

    /// Runs a part on a fresh key, if requests have keys.
    fn on_key(
        &mut self,
        key: &str,
        part: impl FnOnce(&mut Self) -> Result<(), Refusal>,
    ) -> Result<(), Refusal> {
        let before = (self.key.clone(), std::mem::take(&mut self.is_hasty));
        if self.is_own {
            let told = std::mem::take(&mut self.progress.told);
            self.prepare(key)?;
            self.progress.told = told;
        }
        let done = part(self);
        (self.key, self.is_hasty) = before;
        done
    }

    /// The function of the run that stores a unique value.
    fn storing(&self) -> Option<&'static str> {
        let is_called =
            |name: &&str| self.context.workload.changes.iter().any(|(one, _)| one == name);
        STORING.into_iter().map(|(function, _)| function).find(is_called)
    }

    /// Sends an operation to the system, which is known to serve.
    ///
    /// Errors: it does not succeed.
    fn demand(&mut self, function: &str, argument: &Value) -> Result<Value, Refusal> {
        let told = self.progress.told.len();
        let result = self.attempt(None, (function, argument), &|_| Ok(()))?;
        result.map_err(|answer| {
            never_succeeds(&self.progress.told[told..], function, &answer.reason())
        })
    }

    fn on_own_keys(&mut self) -> Result<(), Refusal> {
        let [others @ .., last] = KEYS;
        self.is_hasty = true;
        for key in others {
            match self.prepare(key).and_then(|()| self.operations()) {
                Err(Refusal::Unfit(_)) => {}
                done => return done,
            }
        }
        self.is_hasty = false;
        self.prepare(last).and_then(|()| self.operations())
    }

    fn operations(&mut self) -> Result<(), Refusal> {
        let (workload, to) = (&self.context.workload, &self.context.callable());
        let is_own = self.is_own;
        let read = workload.read.as_ref().map(|(function, argument)| (function.as_str(), argument));
        // A new key needs no look, and a look at a queue would take from it.
        let has_data = !is_own || !workload.initial.is_nil();
        if let Some(read) = read.filter(|(function, _)| has_data && *function != "receive") {
            let is_initial = |result: &Value| as_initial(result, &workload.initial);
            self.through_each(read.0, with_argument(to, read.1), &is_initial)?;
        }
        let mut done = Vec::new();
        for (nth, (function, argument)) in workload.changes.iter().enumerate() {
            if nth == 0 && is_own {
                let argument_at = |place: usize| match argument {
                    Value::Integer(unique) if !is_repeatable(function) => {
                        (unique + SPREAD * place as i64).into()
                    }
                    same => same.clone(),
                };
                let each = to
                    .iter()
                    .enumerate()
                    .rev()
                    .map(|(place, member)| (*member, argument_at(place)));
                done = self.through_each(function, each.collect(), &|_| Ok(()))?;
                // A cas expects the planned value, which a standby may have turned down.
                if function == "write" && done.last().is_some_and(|(last, _)| last != argument) {
                    self.succeed((function, argument), &|_| Ok(()))?;
                    done.push((argument.clone(), Value::Nil));
                }
                continue;
            }
            // A cas expects the value of the write before it, or one that nobody writes.
            let change = (function.as_str(), argument);
            let is_written = |(written, _): &(Value, _)| {
                argument.as_pair().is_some_and(|pair| pair.0 == written)
            };
            let wanted = (function == "cas").then(|| done.iter().any(is_written));
            let is_program = self.context.system.client.is_program();
            self.provokes_mismatch = is_program && wanted == Some(false);
            let result =
                self.attempt(None, change, &|result| as_wanted(result, wanted, is_program));
            self.provokes_mismatch = false;
            match result? {
                Ok(result) => done.push((argument.clone(), result)),
                Err(_) if self.progress.results.iter().any(|(served, _)| served == function) => {}
                // Until its first change, a system may still be starting.
                Err(_) => done.push(self.insist(
                    change,
                    if nth == 0 { self.until } else { Instant::now() + SHORT_PATIENCE },
                )?),
            }
        }
        done.retain(|(_, result)| *result != false.into());
        let Some(read) = read.filter(|_| !done.is_empty()) else { return Ok(()) };
        let written: Vec<&Value> = done.iter().map(|(argument, _)| argument).collect();
        let shape = Shape::of(read.0, &workload.model);
        let shows = |result: &Value| match workload.judges_values {
            true => as_changed(result, shape, &written, &workload.initial),
            false => Ok(()),
        };
        if read.0 == "receive" && !is_own {
            return self.succeed(read, &shows);
        }
        self.through_each(read.0, with_argument(to, read.1), &shows).map(drop)
    }

    fn invariants(&mut self) -> Result<(), Refusal> {
        for invariant in &self.context.system.invariants {
            let (mut sampler, began) = (Sampler::new(self.context, invariant), Instant::now());
            loop {
                sampler.transcript = Transcript(Some(Vec::new()));
                let sample = self.members.net.on(self.host, || sampler.sample())?;
                let what = format!("the invariant \"{}\"", invariant.name);
                let exchanges = exchanges(self.context, &what, &mut sampler.transcript);
                let said = match sample {
                    Sample::Holds => "it holds".to_owned(),
                    Sample::Broken(found, _) => format!("it does not hold: {found}"),
                    Sample::Failed(why) if began.elapsed() > PATIENCE => {
                        let gap = Gap::passing(why, "correct its query");
                        return Err(unfit(&exchanges, &what, &gap));
                    }
                    Sample::Failed(_) => {
                        self.pause()?;
                        continue;
                    }
                };
                let _ = writeln!(self.progress.told, "{exchanges}  {:<10}{said}", "means");
                break;
            }
        }
        Ok(())
    }

    /// A client program may report a mismatch as `fail`. Its answer to a cas that cannot match shows how it does that.
    fn learn_mismatch(&self, member: usize, answer: Answer) -> Answer {
        let has_executed_cas = || self.progress.results.iter().any(|(served, _)| served == "cas");
        match answer {
            Answer::Refused(text) if self.provokes_mismatch && has_executed_cas() => {
                self.context.mismatches().learn(&text, &self.context.key(&self.key));
                Answer::Ok(false.into(), member)
            }
            answer => answer,
        }
    }

    fn pause(&mut self) -> Result<(), Refusal> {
        thread::sleep(PAUSE);
        Ok(self.members.are_running()?)
    }

    /// Sends an operation once. Also returns its exchanges, for people.
    fn send(&mut self, member: usize, (function, argument): (&str, &Value)) -> (Answer, String) {
        let context = self.context;
        self.members.suspect(member);
        self.progress.began.get_or_insert_with(Instant::now);
        self.progress.count += 1;
        let (id, within) = (
            &context.id(u32::MAX, self.progress.count),
            ANSWER_WITHIN.max(context.workload.timeout()),
        );
        let question = Question { function, key: &self.key, argument, id, offset: 0, within };
        self.line.transcript = Transcript(Some(Vec::new()));
        let answer = self.members.net.on(self.host, || self.line.ask(member, question));
        let what = format!("{function}{} at {}", spaced(argument), context.names[member]);
        let answer = answer.unwrap_or_else(|why| Answer::NotSent(why.into()));
        (self.learn_mismatch(member, answer), exchanges(context, &what, &mut self.line.transcript))
    }

    /// Sends a change that has failed with other values, until it succeeds. Returns its argument and its result.
    fn insist(
        &mut self,
        (function, argument): (&str, &Value),
        until: Instant,
    ) -> Result<(Value, Value), Refusal> {
        let began = Instant::now();
        loop {
            let (argument, told) = (
                renewed(function, argument, RETRIED + 100 * self.progress.count as i64),
                self.progress.told.len(),
            );
            match self.attempt(None, (function, &argument), &|_| Ok(()))? {
                Ok(result) => return Ok((argument, result)),
                Err(answer) if Instant::now() > until => {
                    return Err(never_succeeds(
                        &self.progress.told[told..],
                        function,
                        &answer.reason(),
                    ));
                }
                // Each failure can enter the history.
                Err(_) => thread::sleep(PAUSE.max(began.elapsed()).min(PATIENCE)),
            }
        }
    }

    /// Reads a key that nobody has written, if only that shows [how the system says so](crate::clients::read_fields).
    fn learn_absence(&mut self) {
        let client = &self.context.system.client;
        let mut steps = client.procedures_of("read").flat_map(|procedure| &procedure.steps);
        let has_path = steps.any(|call| !call.value.is_empty());
        if !has_path || self.context.workload.read.as_ref().is_none_or(|(read, _)| read != "read") {
            return;
        }
        let key = std::mem::replace(&mut self.key, UNWRITTEN_KEY.into());
        if !self.is_own
            || matches!(self.send_to_server(("read", &Value::Nil)).0, Answer::Ok(..))
                && !self.context.system.has(PREPARE)
        {
            self.context.read_fields().close();
        }
        self.key = key;
    }

    /// Like [`attempt`](Self::attempt), but the system is not ready before the operation succeeds.
    fn succeed(&mut self, operation: (&str, &Value), accept: Accept<'_>) -> Result<(), Refusal> {
        while let Err(answer) = self.attempt(None, operation, accept)? {
            self.fail_if_late(None, operation.0, answer)?;
        }
        Ok(())
    }

    /// Repeats an operation until its result is accepted. It goes to this member, or else to one that serves. After some
    /// time, returns the last answer.
    ///
    /// Errors: for some time, the description has explained no answer; a member exited.
    fn attempt(
        &mut self,
        member: Option<usize>,
        (function, argument): (&str, &Value),
        accept: Accept<'_>,
    ) -> Result<Result<Value, Answer>, Refusal> {
        let context = self.context;
        let patience = PATIENCE + Duration::from_nanos(context.workload.staleness_ns);
        let is_read = context
            .workload
            .read
            .as_ref()
            .is_some_and(|read| (&*read.0, &read.1) == (function, argument));
        let is_recorded =
            !self.is_own && function != PREPARE && (!is_read || function == "receive");
        let (began, mut gaps_since, mut unknown) = (Instant::now(), None, 0);
        loop {
            let (answer, exchanges) = self.send_through(member, (function, argument));
            let had_effect = answer.is_unknown() || matches!(answer, Answer::Ok(..));
            if is_recorded && had_effect {
                let outcome = if answer.is_unknown() { Outcome::Info } else { Outcome::Ok };
                let (function, argument, result) = (
                    function.into(),
                    argument.clone(),
                    answer.clone().result().unwrap_or_default(),
                );
                self.progress.recorded.push(SmokeOperation {
                    key: self.key.clone(),
                    function,
                    argument,
                    outcome,
                    result,
                });
            }
            // After an attempt with an unknown outcome, a change can rightly be declined.
            let judge =
                |result: &Value| if unknown > 0 && !is_read { Ok(()) } else { accept(result) };
            let failure = match &answer {
                Answer::Ok(result, _) => match judge(result) {
                    Ok(()) => {
                        let _ = writeln!(
                            self.progress.told,
                            "{exchanges}  {:<10}ok{}",
                            "means",
                            spaced(result)
                        );
                        self.progress.results.push((function.into(), result.clone()));
                        return Ok(Ok(result.clone()));
                    }
                    Err(gap) => Ok(gap),
                },
                Answer::Unexplained(gap) => Ok(gap.clone()),
                Answer::Refused(why) | Answer::NotSent(why) | Answer::Doubt(why) => {
                    Err(why.clone())
                }
            };
            unknown += usize::from(answer.is_unknown());
            // A change that enters the history must not take effect twice, because its value is unique.
            let is_last = is_recorded
                && !is_read
                && had_effect
                && (unknown == RECORDED_MAX || !is_repeatable(function));
            match failure {
                Ok(gap) => {
                    let since = *gaps_since.get_or_insert_with(Instant::now);
                    let is_late = is_read && matches!(answer, Answer::Ok(..));
                    let bound_ns = context.workload.settles_within_ns.filter(|_| is_late);
                    let patience = match gap.may_pass && !self.is_hasty {
                        true => patience.max(Duration::from_nanos(bound_ns.unwrap_or(0))),
                        false => SHORT_PATIENCE,
                    };
                    if is_last || since.elapsed() > patience {
                        return Err(unfit(&exchanges, &format!("`{function}`"), &gap));
                    }
                    // A long wait needs few looks.
                    thread::sleep(since.elapsed() / 20);
                }
                Err(why)
                    if is_last
                        || (member.is_some() && self.may_be_standby(&answer))
                        || began.elapsed() > patience
                        || Instant::now() > self.until =>
                {
                    let _ = writeln!(
                        self.progress.told,
                        "{exchanges}  {:<10}no result: {why}",
                        "means"
                    );
                    return Ok(Err(answer));
                }
                Err(_) => gaps_since = None,
            }
            self.pause()?;
        }
    }
}

fn with_argument(members: &[usize], argument: &Value) -> Vec<(usize, Value)> {
    members.iter().map(|member| (*member, argument.clone())).collect()
}

/// Whether a function has no unique value, so that a history can contain the same operation twice.
fn is_repeatable(function: &str) -> bool {
    matches!(function, "buy" | "charge" | "generate" | "increment" | "transfer")
}

/// The argument of a change with other unique values, from this one on.
pub(crate) fn renewed(function: &str, argument: &Value, unique: i64) -> Value {
    let micro = |(unique, micro): (i64, &Value)| match micro.as_list() {
        Some([kind, object, Value::Integer(_)]) => {
            Value::list([kind.clone(), object.clone(), unique.into()])
        }
        _ => micro.clone(),
    };
    match (function, argument.as_list()) {
        ("add" | "append" | "publish" | "write", _) => unique.into(),
        ("cas", Some([expected, _])) => Value::pair(expected.clone(), unique.into()),
        ("txn", Some(micros)) => Value::list((unique..).zip(micros).map(micro)),
        _ => argument.clone(),
    }
}

/// Whether operations on a key that the workload does not use have objects of their own.
pub(crate) fn has_own_key(workload: &Workload, system: &System) -> bool {
    let client = &system.client;
    let mut all = workload.changes.iter().chain(&workload.read);
    let is_program = client.is_program();
    // A program finds the objects of a transaction in its argument.
    all.all(|(function, _)| client.has_keys(function) && !(is_program && function == "txn"))
        && (workload.initial.is_nil() || system.has(PREPARE))
}

fn spaced(value: &Value) -> String {
    if value.is_nil() { String::new() } else { format!(" {}", wrack_history::value::short(value)) }
}

/// A heading, and a line for each request and response.
fn exchanges(context: &SystemContext, heading: &str, transcript: &mut Transcript) -> String {
    let line = |(what, text): (&str, String)| {
        let words: Vec<String> =
            context.mask(&text).split_whitespace().map(str::to_owned).collect();
        let text: String =
            words.join(" ").chars().filter(|c| !c.is_control()).take(LINE_CHARS_MAX).collect();
        format!("  {what:<10}{text}\n")
    };
    format!("{heading}\n")
        + &transcript.0.take().into_iter().flatten().map(line).collect::<String>()
}

fn unfit(exchanges: &str, what: &str, gap: &Gap) -> Refusal {
    let what = gap.function.map_or(what.into(), |function| format!("`{function}`"));
    Refusal::Unfit(format!(
        "{exchanges}  {:<10}{}\n  {:<10}in {what}, {}",
        "but", gap.why, "to do", gap.advice
    ))
}

fn never_succeeds(exchanges: &str, function: &str, why: &str) -> Refusal {
    let gap = Gap::lasting(
        format!("it never succeeds, although nothing fails: {why}"),
        "correct the request, or look for the error in the log of the member",
    );
    unfit(exchanges, &format!("`{function}`"), &gap)
}
