//! Determines which members consider themselves leader. Each member is queried on its own host, so network faults do
//! not disturb the answer.

use std::sync::mpsc::Sender;
use std::thread;
use std::time::Duration;

use serde_json::Value as Json;
use wrack_history::Value;
use wrack_scenario::system::{LEADER, Leader};
use wrack_sim::NodeId;

use crate::answer::at;
use crate::ask::{Answer, Ask, Question, carrier};
use crate::members::Places;
use crate::net::Net;
use crate::requests::Connections;
use crate::shared::Shared;

const EVERY: Duration = Duration::from_millis(50);
const ANSWER_WITHIN: Duration = Duration::from_millis(500);

/// What a member reports about itself: whether it is the leader, and its epoch. `None` if it does not answer.
pub(crate) type Claim = Option<(bool, u64)>;

/// Queries a member until the run ends, and sends each change of its answer to `changes`.
pub(crate) fn watch(
    net: &Net,
    member: usize,
    (places, shared): (&Places, &Shared),
    changes: &Sender<(usize, Claim)>,
) {
    if !places.system.tells_leader() {
        return;
    }
    if net.enter(NodeId(member as u16)).is_err() {
        return;
    }
    let mut ask: Box<dyn FnMut() -> Claim> = match &places.system.leader {
        Some(leader) => {
            let mut connections = Connections::new();
            Box::new(move || claim(&mut connections, leader, places, member))
        }
        None => {
            let mut carrier = carrier(places);
            Box::new(move || told(carrier.as_mut(), member))
        }
    };
    let mut last = None;
    while !shared.is_over() {
        let claim = ask();
        if claim != last {
            last = claim;
            if changes.send((member, claim)).is_err() {
                return;
            }
        }
        thread::sleep(EVERY);
    }
}

/// Queries a member through a client program, which returns the member's epoch if it is the leader, and `null`
/// otherwise.
fn told(carrier: &mut dyn Ask, member: usize) -> Claim {
    let question = Question { function: LEADER, key: "", argument: &Value::Nil };
    match carrier.ask(member, question, ANSWER_WITHIN) {
        Answer::Ok(Value::Integer(epoch)) => Some((true, epoch.unsigned_abs())),
        Answer::Ok(_) => Some((false, 0)),
        _ => None,
    }
}

fn claim(connections: &mut Connections, leader: &Leader, places: &Places, member: usize) -> Claim {
    let fill = |text: &str| places.fill(member, text, &|_| None);
    let json = connections.send(&leader.call, &fill, ANSWER_WITHIN).ok()?;
    Some(read(leader, &fill(leader.is.as_deref().unwrap_or("true")), &json))
}

/// `wanted` is the value that a leader returns, with its placeholders filled in.
fn read(leader: &Leader, wanted: &str, json: &Json) -> (bool, u64) {
    let text = |json: &Json| json.as_str().map_or_else(|| json.to_string(), str::to_owned);
    let said = text(at(json, leader.call.value.as_deref().unwrap_or_default()));
    let wanted = match wanted.strip_prefix('{').and_then(|path| path.strip_suffix('}')) {
        Some(path) => text(at(json, path)),
        None => wanted.to_owned(),
    };
    let epoch = leader.epoch.as_ref().and_then(|path| text(at(json, path)).parse().ok());
    (said == wanted, epoch.unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wrack_scenario::system::{Call, Leader};

    use super::read;

    #[test]
    fn a_leader_is_known_by_a_value_or_by_two_that_are_equal() {
        let leader = |value: &str| Leader {
            call: Call { value: Some(value.into()), ..Call::default() },
            is: None,
            epoch: Some("term".into()),
        };
        let etcd = json!({ "header": { "member_id": "12" }, "leader": "12", "term": "4" });
        assert_eq!(read(&leader("header.member_id"), "{leader}", &etcd), (true, 4));
        let shop = json!({ "role": "follower", "leads": true, "term": 2 });
        assert_eq!(read(&leader("role"), "leader", &shop), (false, 2));
        assert_eq!(read(&leader("leads"), "true", &shop), (true, 2));
    }
}
