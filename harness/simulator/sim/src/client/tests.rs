//! How an operation ends, by what its attempts were answered.

use wrack_history::Outcome::{Fail, Info, Ok};
use wrack_history::load::{Pace, RetryKey, RetryPolicy};
use wrack_history::{Outcome, Value};

use super::{Argument, Client, ClientPlan, ClientTimer, PlannedOperation};
use crate::chance::Purpose;
use crate::node::{Context, Effects, LazyStream, Node, NodeId};
use crate::{Disk, Reply, Response, Wire};

const SERVER: NodeId = NodeId(0);
const CLIENT: NodeId = NodeId(1);

/// How a cas ends whose two attempts get these answers.
fn ends(first: Reply, second: Reply) -> Outcome {
    let cas = PlannedOperation {
        number: 0,
        due_ns: 0,
        key: "k".into(),
        function: "cas".into(),
        argument: Argument::Value(Value::pair(1.into(), 2.into())),
        to: None,
    };
    let mut client = Client::<()>::new(ClientPlan {
        client: 0,
        clients: 1,
        operations: [cas].into_iter().collect(),
        pace: Pace::Open,
        policy: RetryPolicy {
            timeout_ns: 1_000,
            attempts_max: 2,
            backoff_ns: 1,
            backoff_max_ns: 1,
            jitter_per_million: 0,
            budget_per_million: None,
            key: RetryKey::Unique,
            late_duplicate_per_million: 0,
            late_duplicate_after_ns: 0,
        },
        stops_ns: u64::MAX,
        entries: vec![SERVER],
        surge: None,
    });
    let mut effects = Effects::default();
    let (mut stream, disk) = (LazyStream::new(1, Purpose::Node, 1, 0), Disk::default());
    for (timer, reply) in [(ClientTimer::Next, first), (ClientTimer::Retry, second)] {
        let mut cx = Context::new(CLIENT, (0, 0), &mut stream, &disk, &mut effects);
        client.on_timer(timer, &mut cx);
        client.on_message(SERVER, Wire::Response(Response { number: 0, reply }), &mut cx);
    }
    effects.completions.take(0).outcome
}

#[test]
fn an_answer_after_a_redirect_is_definite() {
    let elsewhere = || Reply::Redirect(None);
    assert_eq!(ends(elsewhere(), Reply::Ok(true.into())), Ok);
    assert_eq!(ends(elsewhere(), Reply::Ok(false.into())), Ok);
    assert_eq!(ends(elsewhere(), Reply::Fail("no".into())), Fail);
    // A duplicate of a request may arrive when its server accepts requests.
    assert_eq!(ends(elsewhere(), elsewhere()), Info);
}

#[test]
fn a_refusal_after_an_attempt_with_an_unknown_outcome_proves_nothing() {
    let unknown = || Reply::Unknown("the leader stepped down".into());
    assert_eq!(ends(unknown(), Reply::Ok(true.into())), Ok);
    assert_eq!(ends(unknown(), Reply::Ok(false.into())), Info);
    assert_eq!(ends(unknown(), Reply::Fail("no".into())), Info);
    assert_eq!(ends(unknown(), Reply::Redirect(None)), Info);
}
