//! Designs whose messages have only keys and values, and no request that would say which operation they are for.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;

use wrack::kit::{
    DONE, GroupCommit, MILLISECOND, Node, State, calls, crash_recovery, design, join,
};
use wrack::{Reply, SmolStr, Value};
use wrack_history::NodeIndex;
use wrack_history::slice::{Act, Event, Finding};
use wrack_history::term::Term;

use super::findings::{Failure, check, finds};

design! {
    /// A gateway changes a store, and then tells a bystander. The store pushes new elements to a view, which serves sets.
    pub struct Untagged = DesignInfo {
        name: "untagged",
        functions: &["add", "increment", "read"],
        guarantees: &["linearizable"],
        tolerates: crash_recovery!(),
        ..DesignInfo::BLANK
    };
    variants {
        /// The gateway retries an increment under a new id.
        NewId = "new_id",
        /// The gateway reads a sum and writes the new one, without a lock.
        ReadsAndWrites = "reads_and_writes",
        /// The store pushes each element only once.
        PushesOnce = "pushes_once",
    }
    nodes {
        GATEWAY = "gateway" => gateway,
        STORE = "store" => store,
        VIEW = "view" => view,
        BYSTANDER = "bystander" => bystander,
    }
    clients = GATEWAY;
}

const BYSTANDER_INDEX: NodeIndex = 3;

calls! {
    /// Returns the new sum.
    Credit { id: SmolStr, key: SmolStr, amount: i64 } -> i64;
    Save { key: SmolStr, total: i64 } -> ();
    Sum { key: SmolStr } -> Option<i64>;
    Insert { key: SmolStr, item: i64 } -> ();
    Push { key: SmolStr, item: i64 } -> ();
    Items { key: SmolStr } -> Vec<i64>;
    Touch { key: SmolStr } -> ();
}

async fn gateway(node: &Node, Rules { variant, .. }: Rules) {
    let attempts = Cell::new(0);
    node.serve(async |request| {
        let key = || request.key.clone();
        let Some(number) = request.argument.as_integer() else {
            if let Some(sum) = node.insist(STORE, Sum { key: key() }).await {
                return Some(Reply::Ok(sum.into()));
            }
            let items = node.insist(VIEW, Items { key: key() }).await;
            return Some(Reply::Ok(Value::list(items.into_iter().map(Value::from))));
        };
        let reply = if request.function == "add" {
            node.insist(STORE, Insert { key: key(), item: number }).await;
            DONE
        } else if variant == Variant::ReadsAndWrites {
            let total = node.insist(STORE, Sum { key: key() }).await.unwrap_or(0) + number;
            node.insist(STORE, Save { key: key(), total }).await;
            DONE
        } else {
            loop {
                attempts.update(|count| count + u64::from(variant == Variant::NewId));
                let id = format!("{:?} {}", request.idempotency, attempts.get()).into();
                let credit = Credit { id, key: key(), amount: number };
                if let Some(sum) = node.call_within(50 * MILLISECOND, STORE, credit).await {
                    break Reply::Ok(sum.into());
                }
            }
        };
        node.insist(BYSTANDER, Touch { key: key() }).await;
        Some(reply)
    })
    .await;
}

#[derive(Default)]
struct Sums {
    by_key: BTreeMap<SmolStr, i64>,
    results: BTreeMap<SmolStr, i64>,
}

impl State for Sums {
    /// An insert has no record of its own, but waits for a sync as well.
    type Record = Option<Credit>;
    type Outcome = i64;

    fn apply(&mut self, record: Option<Credit>, _: &Node) -> i64 {
        let Some(Credit { id, key, amount }) = record else { return 0 };
        *self.results.entry(id).or_insert_with(|| {
            let sum = self.by_key.entry(key).or_default();
            *sum += amount;
            *sum
        })
    }
}

async fn store(node: &Node, Rules { variant, .. }: Rules) {
    let sums = GroupCommit::recover(node, Sums::default());
    let insert = async |Insert { key, item }, _| {
        sums.write(None).await?;
        if variant == Variant::PushesOnce {
            node.tell(VIEW, &Push { key, item });
        } else {
            node.insist(VIEW, Push { key, item }).await;
        }
        Some(())
    };
    let save = async |Save { key, total }, _| {
        let amount = total - sums.get().by_key.get(&key).copied().unwrap_or(0);
        let id = format!("{key} {total} {}", node.now()).into();
        sums.write(Some(Credit { id, key, amount })).await.map(drop)
    };
    join!(
        node.on(save),
        node.on(async |credit: Credit, _| sums.write(Some(credit)).await),
        node.on(async |Sum { key }, _| Some(sums.get().by_key.get(&key).copied())),
        node.on(insert),
    );
}

async fn view(node: &Node, _: Rules) {
    let sets = RefCell::new(BTreeMap::<SmolStr, Vec<i64>>::new());
    let push = async |Push { key, item }, _| {
        let mut sets = sets.borrow_mut();
        let items = sets.entry(key).or_default();
        if !items.contains(&item) {
            items.push(item);
        }
        Some(())
    };
    let items = async |Items { key }, _| Some(sets.borrow().get(&key).cloned().unwrap_or_default());
    join!(node.on(push), node.on(items));
}

async fn bystander(node: &Node, _: Rules) {
    node.on(async |_: Touch, _| Some(())).await;
}

fn scenario(workload: &str, mix: &str, rate: u32) -> String {
    format!(
        "design = {{ name = 'untagged' }}
        workload = {{ name = '{workload}', rate = '{rate}/s', keys = 3, mix = {{ {mix} = 1 }} }}
        phases = {{ faults = '1s', quiet = '1s' }}
        fault = [{{ kind = 'loss', messages = 'peers', share = '10%', at = '100ms', for = '700ms' }}]"
    )
}

/// The law: a node is said to have answered an operation only if it produced the result.
fn check_answers(failure: &Failure) {
    let is_answer = |event: &&Event| matches!(event.act, Act::Answered { .. });
    let mut answers = failure.own.events.iter().filter(is_answer);
    assert!(answers.all(|event| event.node != BYSTANDER_INDEX), "{}", failure.description);
}

#[test]
#[ignore = "slow"]
fn a_sum_that_is_too_high_leads_to_the_retry_and_not_to_the_last_node_that_was_called() {
    let scenario = scenario("counter", "increment", 20);
    let expected =
        finds!(Finding::CalledTwice { node: 1, has_replied: false, changed: Some(_), .. });
    check::<Untagged>(&scenario, "new_id", "gateway", expected).iter().for_each(check_answers);
}

/// The law: an increment is not called missing at a store that it wrote to, although no call has its amount.
#[test]
#[ignore = "slow"]
fn a_lost_update_leads_to_two_writes_of_the_same_total() {
    let expected = finds!(Finding::CalledTwice { node: 1, has_replied: true, .. });
    let is_called_missing = finds!(Finding::AcknowledgedEarly { .. } | Finding::Behind { .. });
    let scenario = scenario("counter", "increment", 60);
    for failure in check::<Untagged>(&scenario, "reads_and_writes", "gateway", expected) {
        assert!(!is_called_missing(&failure), "{}", failure.description);
    }
}

/// The law: a message is said to carry a change only if it does not have the value of another change instead.
#[test]
#[ignore = "slow"]
fn adds_that_share_a_sync_keep_their_own_messages() {
    let scenario = scenario("append-set", "add", 150);
    let shows_loss = |failure: &Failure| {
        let is_lost =
            |event: &Event| matches!(&event.act, Act::Sent(it) if it.arrived_ns.is_none());
        failure.own.events.iter().any(is_lost)
    };
    for failure in check::<Untagged>(&scenario, "pushes_once", "store", shows_loss) {
        check_answers(&failure);
        let transfers = failure.own.events.iter().filter_map(|event| match &event.act {
            Act::Sent(transfer) | Act::Received { transfer, .. } => Some(transfer),
            _ => None,
        });
        for transfer in transfers.filter(|transfer| transfer.kind == "Push") {
            let Some(add) = transfer.operation else { continue };
            let item = failure.history.operation(add).unwrap().argument.as_integer().unwrap();
            assert_eq!(
                transfer.fields[0].value,
                Term::Integer(item.into()),
                "{}",
                failure.description
            );
        }
    }
}
