//! Determines which members consider themselves leader. Each member is queried on its own host, so network faults do
//! not disturb the answer.

use std::sync::mpsc::Sender;
use std::time::{Duration, Instant};

use serde_json::Value as Json;
use wrack_history::Value;
use wrack_scenario::system::{Condition, LEADER, Leader};
use wrack_sim::NodeId;

use crate::clients::ask::{Line, Question};
use crate::clients::protocol::{Connections, Sending};
use crate::clients::requests::holds;
use crate::clients::response::Response;
use crate::clients::values::{Values, text};
use crate::cluster::net::Net;
use crate::context::SystemContext;
use crate::driver::Change;
use crate::shared::Shared;

const ANSWER_WITHIN: Duration = Duration::from_millis(500);
/// The time between two questions while nothing suggests a change of the leader.
const CALM_INTERVAL: Duration = Duration::from_secs(1);

/// What a member reports about itself: whether it is the leader, and its epoch. `None` if it does not answer.
pub(crate) type Claim = Option<(bool, u64)>;

/// Queries a member until the run ends, and sends each change of its answer to `changes`.
pub(crate) fn watch(
    net: &Net,
    member: usize,
    (context, shared): (&SystemContext, &Shared),
    changes: &Sender<Change>,
) {
    if !context.system.tells_leader() {
        return;
    }
    if net.enter(NodeId(member as u16)).is_err() {
        return;
    }
    let mut ask: Box<dyn FnMut() -> Claim> = match &context.system.leader {
        Some(leader) => {
            let mut connections = Connections::default();
            Box::new(move || claim(&mut connections, leader, context, member))
        }
        None => {
            let mut line = Line::new(context.clone());
            Box::new(move || told(&mut line, member))
        }
    };
    let mut last = None;
    while !shared.is_over() {
        // A member that has not joined may lead a cluster of its own.
        let claim = if context.is_listed(member) { ask() } else { None };
        if matches!(claim, Some((true, _))) {
            shared.activity.note_leader();
        }
        let before = last.replace(claim);
        if before.is_some_and(|before| before != claim) {
            shared.activity.note_disturbance();
        }
        if before.flatten() != claim && changes.send(Change::Claim(member, claim)).is_err() {
            return;
        }
        pause(net.intervals().leaders, shared);
    }
}

/// A question can cost a process, so there are few in a calm or idle run, and in a long wait at its end.
fn pause(interval: Duration, shared: &Shared) {
    let waited = shared.waits_since.get().map_or(Duration::ZERO, Instant::elapsed);
    let asked_ns = shared.now_ns();
    shared.activity.sleep_until(|activity| {
        let usual = if activity.is_calm(asked_ns) { CALM_INTERVAL } else { interval };
        let pause_ns =
            activity.idle_pause_ns(asked_ns).max(usual.max(waited / 10).as_nanos() as u64);
        if shared.is_over() { 0 } else { asked_ns + pause_ns }
    });
}

/// Queries a member through a client program, which returns the member's epoch if it is the leader, and `null`
/// otherwise.
fn told(line: &mut Line, member: usize) -> Claim {
    let (argument, within) = (&Value::Nil, ANSWER_WITHIN);
    let question = Question { function: LEADER, key: "", argument, id: "", offset: 0, within };
    let epoch = line.ask(member, question).result().ok()?.as_integer();
    Some((epoch.is_some(), epoch.unwrap_or(0).unsigned_abs()))
}

fn claim(
    connections: &mut Connections,
    leader: &Leader,
    context: &SystemContext,
    member: usize,
) -> Claim {
    let values = Values { context, member, data: &Default::default() };
    let (call, until) = (&leader.call, Instant::now() + ANSWER_WITHIN);
    let response = connections.send(Sending {
        call,
        values,
        until,
        transcript: &mut Default::default(),
        cookies: None,
    });
    Some(read(leader, values, &response.ok()?))
}

fn read(leader: &Leader, values: Values<'_>, response: &Response) -> (bool, u64) {
    let at = |path: &str| response.at(path).unwrap_or_default();
    // A command can answer by its success alone.
    let said = match response.body {
        None if leader.call.is_program => Json::Bool(true),
        _ => at(leader.call.value.first().map_or("", String::as_str)),
    };
    let wanted = values.plain(leader.is.as_deref().unwrap_or("true"));
    let leads = match wanted.strip_prefix('{').and_then(|path| path.strip_suffix('}')) {
        Some(path) => text(&said) == text(&at(path)),
        None => holds(&Condition::Is(wanted), &said, values) == Some(true),
    };
    let epoch = leader.epoch.as_ref().and_then(|path| text(&at(path)).parse().ok());
    (leads, epoch.unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value as Json, json};
    use wrack_scenario::system::{Call, Leader};

    use super::{Response, Values, read};
    use crate::tests::context;

    #[test]
    fn a_leader_is_known_by_a_value_or_by_two_that_are_equal() {
        let check = |path: &str, is: &str, body: &Json, expected| {
            let call = Call { value: vec![path.into()], ..Call::default() };
            let leader = Leader { call, is: Some(is.into()), epoch: Some("term".into()) };
            let values = Values { context: &context(""), member: 0, data: &Default::default() };
            let response = Response { body: Some(body.clone()), ..Response::default() };
            assert_eq!(read(&leader, values, &response), expected);
        };
        let etcd = json!({ "header": { "member_id": "12" }, "leader": "12", "term": "4" });
        check("header.member_id", "{leader}", &etcd, (true, 4));
        let shop = json!({ "role": "follower", "leads": true, "term": 2 });
        check("role", "leader", &shop, (false, 2));
        check("leads", "true", &shop, (true, 2));
    }
}
