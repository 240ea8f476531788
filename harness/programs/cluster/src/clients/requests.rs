//! Sends an operation as the requests that the file describes, and derives its outcome from the responses.
//!
//! An outcome is definite only if the description or a specification says so. An operation that ends after one of its
//! steps may have changed data has an unknown outcome, unless the protocol knows that the change is undone.

mod ended;
mod login;
mod pages;
mod result;
mod subscribe;

use std::collections::BTreeMap;
use std::sync::LazyLock;
use std::time::Instant;

use serde_json::{Value as Json, json};
use wrack_history::Value;
use wrack_scenario::system::{
    ACKNOWLEDGE, Call, Condition, LOGIN, NO_TRANSACTION, PREPARE, Procedure, SETTINGS, Shape,
    TRANSACTION, own, parts,
};

use self::login::{CookieNames, Login};
use crate::clients::ask::{Answer, Ask, Gap, Question, Transcript};
use crate::clients::cookies::CookieJar;
use crate::clients::protocol::command::Output;
use crate::clients::protocol::{Connections, Remains, RequestError, Sending};
use crate::clients::response::{COOKIE, Response};
use crate::clients::shapes::{json, value, whole};
use crate::clients::values::{Data, Values, parsed, text};
use crate::clients::watch::stream::Stream;
use crate::context::SystemContext;
use crate::observe::server_errors::ServerError;

/// The status of a request without valid credentials. It was not applied (RFC 9110, 15.5.2).
const UNAUTHORIZED: &str = "401";

/// Stands for a request whose errors the description gives no meaning.
static UNDESCRIBED: LazyLock<Call> = LazyLock::new(Call::default);

/// Sends the operations of a client.
pub(crate) struct Requests {
    context: SystemContext,
    connections: Connections,
    /// What `login` has kept, for each member.
    logins: BTreeMap<usize, Login>,
    /// For each member, because cookies belong to a login.
    cookies: BTreeMap<usize, CookieJar>,
    /// The values of the last operation, which `acknowledge` knows.
    last: Data,
    /// What the commands among the steps of the last operation have printed.
    outputs: Vec<Output>,
    server_error: Option<ServerError>,
}

impl Requests {
    pub fn new(context: SystemContext) -> Self {
        let (connections, logins, cookies, last, outputs, server_error) = Default::default();
        Self { context, connections, logins, cookies, last, outputs, server_error }
    }
}

impl Ask for Requests {
    fn ask(
        &mut self,
        member: usize,
        question: Question<'_>,
        transcript: &mut Transcript,
    ) -> Answer {
        let Self { context, connections, logins, cookies, last, outputs, server_error } = self;
        outputs.clear();
        let until = Instant::now() + question.within;
        let (data, cookie_names, has_effect, commit) = Default::default();
        let mut attempt = Attempt {
            context,
            connections,
            transcript,
            outputs,
            member,
            until,
            data,
            cookies: cookies.entry(member).or_default(),
            cookie_names,
            has_effect,
            commit,
            by: member,
        };
        if let Some(login) =
            context.system.client.procedure(LOGIN).filter(|_| !logins.contains_key(&member))
        {
            match attempt.log_in(login, question) {
                Ok(kept) => _ = logins.insert(member, kept),
                Err(answer) => return answer,
            }
        }
        attempt.data =
            if question.function == ACKNOWLEDGE { std::mem::take(last) } else { Data::new() };
        let login = logins.get(&member).cloned().unwrap_or_default();
        attempt.data.extend(login.data);
        attempt.cookie_names = login.cookie_names;
        let mut done = attempt.operation(question);
        if done.as_ref().is_err_and(|end| attempt.may_be_logged_out(end)) {
            logins.remove(&member);
        }
        if let Err(End::Error(_, error)) = &mut done {
            *server_error = ServerError::take_from(error);
        }
        let answer = match attempt.finish(done) {
            Ok(result) => Answer::Ok(result, attempt.by),
            Err(End::Error(_, RequestError::Code(code, why, _)))
                if code == UNAUTHORIZED
                    && !attempt.has_effect
                    && logins.remove(&member).is_some() =>
            {
                Answer::Refused(why.into())
            }
            Err(end) => attempt.ended(end, question),
        };
        *last = attempt.data;
        match answer {
            Answer::Ok(Value::Nil, by) if context.system.client.is_own(question.function) => {
                Answer::Ok(self.kept(question.function), by)
            }
            answer => answer,
        }
    }

    fn subscribe(
        &mut self,
        member: usize,
        question: Question<'_>,
        position: Option<&Json>,
        transcript: &mut Transcript,
    ) -> Result<Stream, String> {
        let (data, cookie_names, has_effect, commit) = Default::default();
        let attempt = Attempt {
            context: &self.context,
            connections: &mut self.connections,
            transcript,
            outputs: &mut Vec::new(),
            member,
            until: Instant::now() + question.within,
            data,
            cookies: self.cookies.entry(member).or_default(),
            cookie_names,
            has_effect,
            commit,
            by: member,
        };
        attempt.subscribe(question, position)
    }

    fn kept(&self, function: &str) -> Value {
        let names = self.context.system.client.procedures_of(function).flat_map(Procedure::kept);
        let found = names.filter_map(|name| Some((name, value(self.last.get(name)?))));
        own::named(found.filter(|(_, value)| !value.is_nil()))
    }

    fn take_outputs(&mut self) -> Vec<Output> {
        std::mem::take(&mut self.outputs)
    }

    fn take_server_error(&mut self) -> Option<ServerError> {
        self.server_error.take()
    }
}

/// Why an operation ends before its last step has succeeded.
enum End<'a> {
    Error(&'a Call, RequestError),
    /// The response has this value, which is not what the step demands.
    Condition(Json),
    Gap(Gap),
}

/// One attempt at an operation.
struct Attempt<'a> {
    context: &'a SystemContext,
    connections: &'a mut Connections,
    transcript: &'a mut Transcript,
    outputs: &'a mut Vec<Output>,
    member: usize,
    until: Instant,
    data: Data,
    cookies: &'a mut CookieJar,
    cookie_names: CookieNames,
    /// Whether a step may have changed data for good.
    has_effect: bool,
    /// The request that commits the open transaction.
    commit: Option<Call>,
    /// The member that answered last.
    by: usize,
}

impl<'a> Attempt<'a> {
    fn operation(&mut self, question: Question<'_>) -> Result<Value, End<'a>> {
        let client = &self.context.system.client;
        self.know(question);
        let result = match client.procedure(question.function) {
            Some(procedure) => {
                let is_needed = procedure.steps.len() > 1 || procedure.isolation.is_some();
                self.begin(procedure, is_needed)?;
                self.steps(procedure, question)?
            }
            None => self.micro_operations(question)?,
        };
        if let Some(commit) = self.commit.take() {
            self.control(&commit)?;
        }
        Ok(result)
    }

    /// Discards what the requests have left unfinished. Changes that no request has committed are no success.
    fn finish(&mut self, done: Result<Value, End<'a>>) -> Result<Value, End<'a>> {
        let Remains { was_open, has_effect } = self.connections.finish();
        self.has_effect |= has_effect;
        match done {
            Ok(_) if was_open => Err(gap(
                "the last request leaves a transaction open",
                "end it with `commit` or `EXEC`",
            )),
            done => done,
        }
    }

    /// Sets the placeholders of an operation.
    fn know(&mut self, question: Question<'_>) {
        let Question { function, key, argument, id, offset, .. } = question;
        let mut set = |name: &str, json: Json| self.data.insert(name.to_owned(), json);
        set("key", self.context.key(key).into());
        set("id", id.into());
        if self.context.system.client.is_own(function) {
            return own::names(argument).for_each(|(name, value)| _ = set(name, json(&value)));
        }
        set("value", json(argument));
        match (parts(function), argument.as_list()) {
            (["offset"], _) => _ = set("offset", offset.into()),
            ([only], _) => _ = set(only, json(argument)),
            (names, parts) => {
                names
                    .iter()
                    .zip(parts.unwrap_or_default())
                    .for_each(|(name, part)| _ = set(name, json(part)));
            }
        }
        for name in SETTINGS.into_iter().filter(|_| function == PREPARE) {
            set(name, self.context.workload.settings.integer(name).into());
        }
    }

    /// Sends the requests of each micro-operation of a transaction.
    fn micro_operations(&mut self, question: Question<'_>) -> Result<Value, End<'a>> {
        let mut done = Vec::new();
        for micro in question.argument.as_list().unwrap_or_default() {
            let [kind, object, value] = micro.as_list().unwrap_or_default() else { continue };
            let part = match text(&json(kind)).as_str() {
                "r" => "read",
                "w" => "write",
                _ => "append",
            };
            let function = &format!("{TRANSACTION}.{part}");
            let procedure = self.context.system.client.procedure(function);
            let procedure = procedure
                .ok_or_else(|| gap("the workload needs it", format!("describe `{function}`")))?;
            self.begin(procedure, done.is_empty())?;
            let argument = &Value::pair(object.clone(), value.clone());
            let question = Question { function, argument, ..question };
            self.know(question);
            let found = self.steps(procedure, question)?;
            let value = if part == "read" { found } else { value.clone() };
            done.push(Value::list([kind.clone(), object.clone(), value]));
        }
        Ok(Value::list(done))
    }

    /// Begins a transaction if all steps go to one database that has them.
    fn begin(&mut self, procedure: &'a Procedure, is_needed: bool) -> Result<(), End<'a>> {
        let (first, isolation) = (&procedure.steps[0], procedure.isolation.as_deref());
        let is_same = |call: &Call| call.url == first.url && !call.is_program;
        if !is_needed || isolation == Some(NO_TRANSACTION) || !procedure.steps.iter().all(is_same) {
            return Ok(());
        }
        let values = Values { context: self.context, member: self.member, data: &self.data };
        let to = self.connections.to(first, values).map_err(|error| End::Error(first, error))?;
        let Some(requests) = to.transaction(isolation) else { return Ok(()) };
        let [begin, commit] =
            requests.map(|request| Call { url: first.url.clone(), request, ..Call::default() });
        self.commit = Some(commit);
        self.control(&begin)
    }

    /// Sends a request that the description does not contain.
    fn control(&mut self, call: &Call) -> Result<(), End<'a>> {
        self.send(call).map(drop).map_err(|error| End::Error(&UNDESCRIBED, error))
    }

    fn send(&mut self, call: &Call) -> Result<Response, RequestError> {
        self.refresh_placeholders(call);
        let values = Values { context: self.context, member: self.member, data: &self.data };
        let response = self.connections.send(Sending {
            call,
            values,
            until: self.until,
            transcript: self.transcript,
            cookies: Some(self.cookies),
        });
        self.outputs.extend(self.connections.take_output());
        Ok(Response { cookies: self.cookies.values(), ..response? })
    }

    /// Sends the steps in their order. The result is that of the last step with `value`, or else of the last step.
    fn steps(
        &mut self,
        procedure: &'a Procedure,
        question: Question<'_>,
    ) -> Result<Value, End<'a>> {
        let steps = &procedure.steps;
        let gives = |call: &Call| !call.value.is_empty() && call.condition.is_none();
        let giving = steps.iter().rposition(gives).unwrap_or(steps.len() - 1);
        let mut result = Value::Nil;
        for (at, call) in steps.iter().enumerate() {
            let response = self.send(call).map_err(|error| End::Error(call, error))?;
            self.by = response
                .host
                .as_ref()
                .and_then(|host| self.context.member_at(host))
                .unwrap_or(self.member);
            let judged = self.judge(call, &response).and_then(|()| match at == giving {
                true => self.result(call, &response, question),
                false => Ok(result),
            });
            // A step that declines the operation has changed nothing.
            let declines = matches!(judged, Err(End::Condition(_)))
                && question.reading(self.context).0 == Shape::Success;
            self.has_effect |= response.has_effect && !declines;
            result = judged?;
            if !result.is_nil() || question.function != "receive" || at < giving {
                self.keep(call, &response, question.function)?;
            } else {
                break;
            }
        }
        Ok(result)
    }

    fn values(&self) -> Values<'_> {
        Values { context: self.context, member: self.member, data: &self.data }
    }

    /// Checks the condition of a step.
    fn judge(&self, call: &Call, response: &Response) -> Result<(), End<'a>> {
        let Some(condition) = &call.condition else { return Ok(()) };
        let found =
            found(call, response, self.values(), false).ok_or_else(|| End::Gap(missing(call)))?;
        match holds(condition, &found, self.values()) {
            Some(true) => Ok(()),
            Some(false) => Err(End::Condition(found)),
            None => {
                Err(gap(format!("{found} is no number"), "set `value` to the path of the number"))
            }
        }
    }

    /// What a login keeps is secret.
    fn keep(&mut self, call: &Call, response: &Response, function: &str) -> Result<(), End<'a>> {
        for (name, path) in &call.keep {
            let filled = self.values().plain(path);
            let found = response.at(&filled);
            let found = found
                .ok_or_else(|| gap(format!("the response has no `{path}`"), "correct `keep`"))?;
            if function == LOGIN {
                self.context.hide(&text(&found), name);
            }
            match filled.strip_prefix(COOKIE) {
                Some(cookie) => self.cookie_names.insert(name.clone(), cookie.into()),
                None => self.cookie_names.remove(name),
            };
            self.data.insert(name.clone(), found);
        }
        Ok(())
    }
}

/// The value that the paths of a request lead to. Two paths lead to the halves of pairs.
pub(crate) fn found(
    call: &Call,
    response: &Response,
    values: Values<'_>,
    is_list: bool,
) -> Option<Json> {
    let at = |path: &String| response.at(&values.plain(path));
    match &call.value[..] {
        [first, second] => match (at(first)?, at(second)?) {
            (Json::Array(firsts), Json::Array(seconds)) if firsts.len() == seconds.len() => {
                Some(firsts.into_iter().zip(seconds).map(|pair| json!(pair)).collect())
            }
            (Json::Null, Json::Null) => Some(Json::Null),
            _ => None,
        },
        [path] if !path.is_empty() => at(path),
        _ if is_list => response.list(),
        _ => response.body.clone(),
    }
}

/// Whether a value meets a condition; `None` if it cannot be compared.
pub(crate) fn holds(condition: &Condition, found: &Json, values: Values<'_>) -> Option<bool> {
    let number = |json: &Json| json.as_f64().or_else(|| json.as_str()?.parse().ok());
    match condition {
        Condition::AtLeast(least) => Some(number(found)? >= values.plain(least).parse().ok()?),
        Condition::Is(wanted) => {
            let wanted = values.plain(wanted);
            let is_same = match (parsed(&wanted), found.as_str()) {
                // PostgreSQL's text for truth.
                (Json::Bool(truth), Some(letter @ ("t" | "f"))) => truth == (letter == "t"),
                (json, _) => {
                    json == *found || whole(&json).is_some_and(|one| Some(one) == whole(found))
                }
            };
            Some(is_same || wanted == text(found))
        }
    }
}

fn gap<'a>(why: impl Into<String>, advice: impl Into<String>) -> End<'a> {
    End::Gap(Gap::lasting(why.into(), advice))
}

fn missing(call: &Call) -> Gap {
    match call.value.join("` and `").as_str() {
        "" => Gap::lasting(
            "the response is empty",
            "name its status in `absent` if it means that there is no value",
        ),
        paths => Gap::lasting(format!("the response has no `{paths}`"), "correct `value`"),
    }
}

#[cfg(all(
    test,
    target_os = "linux",
    feature = "mysql",
    feature = "postgresql",
    feature = "redis"
))]
mod servers;
#[cfg(test)]
mod tests;
