//! Findings about nodes that store orders and pass them on.

mod ring;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use wrack::kit::{
    DONE, GroupCommit, MILLISECOND, Node, State, calls, crash_recovery, design, join,
};
use wrack::{NodeId, Reply, Request, SmolStr, Tag, Value};
use wrack_explain::picture;
use wrack_history::diagram::Tone;
use wrack_history::picture::Cause;
use wrack_history::slice::{Act, Event, Finding};
use wrack_plain_text::cause;
use wrack_runner::{Case, Catalogue};
use wrack_scenario::Expectation;

use super::findings::{Failure, check, finds, mistake, read};

design! {
    /// Orders go from a source through a relay to a sink, where each takes effect once.
    pub struct Pipeline = DesignInfo {
        name: "pipeline",
        functions: &["add", "read"],
        guarantees: &["no-missing-effects", "no-duplicate-effects"],
        tolerates: crash_recovery!(),
        ..DesignInfo::BLANK
    };
    variants {
        /// The relay confirms an order although its sync failed.
        IgnoresDiskError = "ignores_disk_error",
        /// The relay confirms an order without a sync.
        NoSync = "no_sync",
        /// The relay drops an order when its call times out.
        GivesUp = "gives_up",
        /// After a restart, the relay does not send the orders that it has on its disk.
        NoResume = "no_resume",
        /// The relay picks a new idempotency key for each attempt.
        NewKey = "new_key",
        /// The sink ignores idempotency keys.
        NoDedupe = "no_dedupe",
        /// The relay stores each late order, and sends none on.
        StopsSending = "stops_sending",
        /// The relay confirms each late order, and only appends it to a log that it never syncs or reads.
        Discards = "discards",
        /// The sink confirms each late order, and applies none.
        StopsApplying = "stops_applying",
        /// The source reports a failure if its disk is slow, although it keeps the order.
        FailsIfSlow = "fails_if_slow",
    }
    nodes { SOURCE = "source" => source, RELAY = "relay" => relay, SINK = "sink" => sink }
    clients = SOURCE;
}

calls! {
    /// Returns the order's tag once the order is durable.
    Pass { order: Arc<Request> } -> Tag;
    /// Executes an order, at a price and a fee that the sender computes for each attempt.
    Execute { order: Arc<Request>, key: SmolStr, price: u64, fee: u64 } -> ();
}

/// The orders of a node, by the ids of their operations.
#[derive(Default)]
struct Orders {
    all: BTreeMap<u64, Arc<Request>>,
}

impl State for Orders {
    type Record = Arc<Request>;
    type Outcome = ();

    fn apply(&mut self, order: Arc<Request>, node: &Node) {
        node.queued("orders", order.tag);
        self.all.insert(order.tag.operation(), order);
    }
}

/// Whether an order is not one of the first two. Without any effect, a run would have no verdict.
fn is_late(order: &Request) -> bool {
    order.tag.operation() > 1
}

type Queue<'a> = GroupCommit<'a, Orders>;

/// Stores the orders of clients, and answers their reads.
async fn serve(node: &Node, queue: &Queue<'_>) {
    node.serve(async |request| {
        if request.function != "read" {
            return queue.write(request).await.map(|()| DONE);
        }
        let orders = queue.get();
        let on_key = orders.all.values().filter(|order| order.key == request.key);
        Some(Reply::Ok(Value::list(on_key.map(|order| order.argument.clone()))))
    })
    .await;
}

/// Offers each order that is not `done` to `send`, in rounds, until `send` returns true.
async fn forward(
    node: &Node,
    queue: &Queue<'_>,
    done: BTreeSet<u64>,
    send: impl AsyncFn(Arc<Request>) -> bool,
) {
    let done = RefCell::new(done);
    node.every(300 * MILLISECOND, async || {
        let orders = queue.get().all.clone();
        for (operation, order) in orders {
            if !done.borrow().contains(&operation) && send(order).await {
                done.borrow_mut().insert(operation);
            }
        }
    })
    .await;
}

async fn pass(node: &Node, to: NodeId, order: Arc<Request>) -> bool {
    node.call(to, Pass { order }).await.is_some()
}

async fn source(node: &Node, Rules { variant, .. }: Rules) {
    let queue = Queue::recover(node, Orders::default());
    let send = async |order| pass(node, node.all(RELAY)[0], order).await;
    if variant == Variant::FailsIfSlow {
        let serve = node.serve(async |request| {
            let due = node.now() + 20 * MILLISECOND;
            queue.write(request).await?;
            Some(if node.now() <= due { DONE } else { Reply::Fail("too slow".into()) })
        });
        join!(serve, forward(node, &queue, BTreeSet::new(), send));
        return;
    }
    join!(serve(node, &queue), forward(node, &queue, BTreeSet::new(), send));
}

async fn relay(node: &Node, Rules { variant, .. }: Rules) {
    let queue = Queue::recover(node, Orders::default());
    let recovered = queue.get().all.keys().copied().collect();
    let done = if variant == Variant::NoResume { recovered } else { BTreeSet::new() };
    let accept = async |Pass { order }, _| {
        let tag = order.tag;
        match variant {
            Variant::IgnoresDiskError => queue.write(order).await.unwrap_or_default(),
            Variant::NoSync => queue.write_unsynced(order),
            Variant::Discards if is_late(&order) => node.append(&order),
            _ => queue.write(order).await?,
        }
        Some(tag)
    };
    let send = async |order: Arc<Request>| {
        if variant == Variant::StopsSending && is_late(&order) {
            return true;
        }
        let now = node.now();
        let key = if variant == Variant::NewKey { now } else { order.tag.operation() };
        let call = Execute { order, key: format!("order-{key}").into(), price: now, fee: now / 9 };
        node.call(SINK, call).await.is_some() || variant == Variant::GivesUp
    };
    join!(node.on(accept), forward(node, &queue, done, send));
}

struct Effects {
    variant: Variant,
    keys: Vec<SmolStr>,
}

impl State for Effects {
    type Record = Execute;
    type Outcome = ();

    fn apply(&mut self, Execute { order, key, .. }: Execute, node: &Node) {
        if self.variant == Variant::StopsApplying && is_late(&order) {
            return;
        }
        if !self.keys.contains(&key) || self.variant == Variant::NoDedupe {
            self.keys.push(key);
            node.effect(order.tag, &order.key, &order.argument, self.keys.len() as u64);
            node.dequeued("orders", order.tag);
        }
    }
}

async fn sink(node: &Node, Rules { variant, .. }: Rules) {
    let effects = GroupCommit::recover(node, Effects { variant, keys: Vec::new() });
    node.on(async |call: Execute, _| effects.write(call).await).await;
}

/// How long `Node::call` waits for an answer.
const CALL_TIMEOUT_MS: u64 = 300;
const CRASH: &str = "kind = 'crash', target = 'relay'";
const LOSS: &str = "kind = 'loss', share = '30%'";

fn scenario(fault: &str) -> String {
    format!(
        "design.name = 'pipeline'
        workload = {{ name = 'append-set', rate = '10/s', clients = 2, mix = {{ add = 1 }} }}
        phases = {{ faults = '3s', quiet = '4s' }}
        fault = [{{ {fault}, at = '1500ms', for = '1s' }}]"
    )
}

#[test]
#[ignore = "slow"]
fn a_relay_that_confirms_a_failed_sync_ignored_a_disk_error() {
    let scenario = scenario("kind = 'disk-error', target = 'relay', share = '50%'");
    let expected = finds!(Finding::IgnoredDiskError { has_confirmed: true, .. });
    check::<Pipeline>(&scenario, "ignores_disk_error", "relay", expected);
}

#[test]
#[ignore = "slow"]
fn an_order_that_a_relay_confirms_without_a_sync_is_not_durable() {
    let expected = finds!(Finding::NotDurable { was_written: true, .. });
    check::<Pipeline>(&scenario(CRASH), "no_sync", "relay", expected);
}

#[test]
#[ignore = "slow"]
fn a_relay_that_gives_up_is_blamed_at_its_timeout() {
    let expected = finds!(Finding::NotRetried { .. });
    let failures = check::<Pipeline>(&scenario(LOSS), "gives_up", "relay", expected);
    for failure in failures.iter().filter(|failure| expected(failure)) {
        let call = failure.slice.events.iter().find(|event| matches!(event.act, Act::Sent(_)));
        let wait_ns = mistake(&failure.slice).unwrap().ns - call.unwrap().ns;
        assert_eq!(wait_ns / MILLISECOND, CALL_TIMEOUT_MS, "{}", failure.description);
    }
}

#[test]
#[ignore = "slow"]
fn a_relay_that_ignores_its_queue_after_a_restart_has_not_resumed() {
    check::<Pipeline>(&scenario(CRASH), "no_resume", "relay", finds!(Finding::NotResumed { .. }));
}

#[test]
#[ignore = "slow"]
fn a_source_that_reports_a_failure_and_keeps_the_order_has_failed_too_soon() {
    let scenario = scenario("kind = 'slow-disk', target = 'source'");
    check::<Pipeline>(&scenario, "fails_if_slow", "source", finds!(Finding::FailedTooSoon { .. }));
}

#[test]
#[ignore = "slow"]
fn a_request_with_a_new_idempotency_key_has_a_new_token() {
    check::<Pipeline>(&scenario(LOSS), "new_key", "relay", finds!(Finding::NewToken { .. }));
}

#[test]
#[ignore = "slow"]
fn a_request_whose_numbers_are_computed_again_has_no_new_token() {
    let expected = finds!(Finding::Duplicated { .. });
    for failure in check::<Pipeline>(&scenario(LOSS), "no_dedupe", "sink", expected) {
        assert!(expected(&failure), "{}", failure.description);
    }
}

/// The law: if hardly any order takes effect, there is no usual way to compare with. The steps still lead to the faulty node.
#[test]
#[ignore = "slow"]
fn an_order_that_matches_no_pattern_is_followed_hop_by_hop_to_its_last_node() {
    let stopped: fn(&Failure) -> bool = finds!(Finding::Stopped { node: 1, next: 2, .. });
    let reached = |failure: &Failure| matches!(&failure.slice.finding, Some(Finding::Reached { nodes, .. }) if *nodes == [0, 1, 2]);
    for (variant, faulty, expected) in
        [("stops_sending", "relay", stopped), ("stops_applying", "sink", reached)]
    {
        for failure in check::<Pipeline>(&scenario(LOSS), variant, faulty, expected) {
            assert!(expected(&failure) && !failure.own.is_cause, "{}", failure.description);
            let is_arrival = |event: &&Event| matches!(event.act, Act::Received { .. });
            let arrivals = failure.own.events.iter().filter(is_arrival);
            let receivers = BTreeSet::from_iter(arrivals.map(|event| event.node));
            assert_eq!(Vec::from_iter(receivers), [0, 1, 2], "{}", failure.description);
        }
    }
}

/// The cause of the first failure of a variant, as its author gets it.
fn cause_of(variant: &str, fault: &str) -> Cause {
    let catalogue = Catalogue::builtin().design::<Pipeline>();
    let scenario = read(&catalogue, &scenario(fault));
    let variant = Expectation { variant: variant.into(), ..scenario.variants[0].clone() };
    let case = Case { scenario: &scenario, design: catalogue.of(&scenario), variant: &variant };
    let run = (0..20)
        .map(|seed| case.run(seed))
        .find(|run| run.anomalies().next().is_some())
        .expect("a seed shows it");
    picture::draw(case, &run).why.remove(0)
}

#[test]
#[ignore = "slow"]
fn the_cause_in_a_design_of_a_user_names_a_node_and_highlights_no_step() {
    let found = cause_of("no_sync", CRASH);
    assert!(found.diagram.rows.iter().all(|row| row.tone != Tone::Mistake), "{:?}", found.diagram);
    let account = cause::in_lines(&found.account);
    assert!(!found.account.is_unexplained, "{account}");
    assert!(account.contains("Look for the bug in relay:"), "{account}");
}

#[test]
#[ignore = "slow"]
fn a_crash_is_not_the_cause_of_a_loss_that_also_happens_without_it() {
    // The trace alone shows an order that was confirmed before its sync, and then a crash.
    check::<Pipeline>(&scenario(CRASH), "discards", "relay", finds!(Finding::NotDurable { .. }));
    let account = cause_of("discards", CRASH).account;
    assert!(account.is_unexplained, "{}", cause::in_lines(&account));
}

#[test]
#[ignore = "slow"]
fn a_step_shows_the_numbers_in_its_message_if_no_step_is_blamed() {
    let account = cause::in_lines(&cause_of("stops_applying", LOSS).account);
    let step = account.lines().find(|line| line.contains("sink received Execute for add("));
    let has_details = |step: &str| step.contains("(price ") && step.contains("a disk write");
    assert!(step.is_some_and(has_details), "{account}");
}
