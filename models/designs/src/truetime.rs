//! Commit wait: timestamps from uncertain clocks agree with the order in which clients saw transactions end.
//!
//! ```text
//!   client ──▶ gateway: now is in [earliest, latest] ── Execute at latest ──▶ tablet { versions by timestamp }
//!          ◀── answer, once earliest is after the timestamp ──
//! ```
//! | rule | without it |
//! |---|---|
//! | nothing is shown before its timestamp has certainly passed | `no_commit_wait` |
//! | the interval grows while the clock has no contact with its time servers | `understated_epsilon` |
//!
//! # Limits
//! There is one tablet, so there are no locks and no two-phase commit. It serves reads by their timestamp alone, as the
//! replicas of many tablets must.

use std::collections::BTreeMap;
use std::sync::Arc;

use wrack_design_kit::{Durable, MILLISECOND, Node, Recall, Sessions, State, calls, design};
use wrack_history::Value;
use wrack_history::catalogue::{Extent, NamedDoc, Tolerance};
use wrack_sim::{Reply, Request};

use crate::micros::{Micro, micros};

const UNCERTAINTY: &str = "clock-uncertainty";

const TOLERATES: &[Tolerance] = &{
    let mut tolerances = Tolerance::any([
        UNCERTAINTY,
        "crash",
        "disk-error",
        "duplicate",
        "failpoint",
        "latency",
        "loss",
        "partition",
        "reorder",
        "slow-disk",
        "not clock-uncertainty.breach=true",
        "not failpoint.action=pause",
        "not client.key=colliding",
        "not client.key=none and client.attempts>1",
        "not client.key=none and duplicate.messages=all",
        "not client.key=none and duplicate.messages=requests",
    ]);
    // The errors of two faults on one clock would add up to more than either states.
    tolerances[0].nodes = Extent::AtMost(2);
    tolerances
};

design! {
    /// Commit wait as a design.
    pub struct TrueTime = DesignInfo {
        name: "truetime",
        codes: &["P29"],
        title: "TrueTime: external consistency from clocks that state their uncertainty",
        doc: "The clock of a gateway gives an interval that contains the true time. A transaction gets \
              the end of that interval as its timestamp. One that only reads sees the versions up to \
              its timestamp. The gateway answers only when the timestamp of what it wrote or saw has \
              certainly passed, so a later transaction has a later one, at any gateway.\n\n\
              The guarantee: transactions are externally consistent (strictly serializable). It holds \
              through crashes, any network fault and uncertain clocks, which make writes slower. A \
              clock outside its stated uncertainty breaks it.",
        failpoints: &NamedDoc::all([("tablet.committed", "a transaction is durable; its gateway does not know it")]),
        controls: &NamedDoc::all([(UNCERTAINTY, "the time service states a larger uncertainty")]),
        functions: &["txn"],
        guarantees: &["ASSERT", "LIVE", "SER", "SSER"],
        tolerates: TOLERATES,
        sources: &["Corbett et al.: Spanner: Google's Globally-Distributed Database, OSDI 2012, sections 3 and 4.1"],
        ..DesignInfo::BLANK
    };
    variants {
        /// A gateway answers without waiting out its clock uncertainty. A later read at a gateway
        /// whose clock is behind misses the write.
        NoCommitWait = "no_commit_wait",
        /// A gateway waits out a fixed, configured clock uncertainty, even when its time service
        /// reports a larger one.
        UnderstatedEpsilon = "understated_epsilon",
    }
    parameters {
        /// number of gateways, named gateway-1, gateway-2 …
        gateways: usize = integer((1, 100), 2).drawn_from(2, 3),
        /// uncertainty of a clock that has contact with its time servers
        epsilon: u64 = duration(4 * MILLISECOND).drawn_from(1_000_000, 7_000_000),
    }
    nodes { TABLET = "tablet" => tablet, GATEWAYS = "gateway" * gateways => gateway }
    clients = GATEWAYS;
}

calls! {
    /// The answer comes with the latest timestamp that it depends on.
    Execute { request: Arc<Request>, timestamp: u64 } -> (Reply, u64);
}

async fn gateway(node: &Node, Rules { variant, epsilon, .. }: Rules) {
    let interval = || {
        let stated = node.control(UNCERTAINTY).filter(|_| variant != Variant::UnderstatedEpsilon);
        let epsilon = stated.and_then(|stated| stated.duration("error")).unwrap_or(0).max(epsilon);
        (node.wall().saturating_sub(epsilon), node.wall() + epsilon)
    };
    node.serve(async |request| {
        let (reply, timestamp) =
            node.call(TABLET, Execute { request, timestamp: interval().1 }).await?;
        while let Some(left_ns) =
            timestamp.checked_sub(interval().0).filter(|_| variant != Variant::NoCommitWait)
        {
            node.sleep(left_ns + 1).await;
        }
        Some(reply)
    })
    .await;
}

#[derive(Default)]
struct Tablet {
    /// The versions of each object, by rising timestamps.
    objects: BTreeMap<Value, Vec<(u64, Value)>>,
    last: u64,
    sessions: Sessions,
}

impl Tablet {
    fn version(&self, object: &Value, at: u64) -> (u64, Value) {
        let versions = self.objects.get(object).map_or(&[][..], Vec::as_slice);
        versions.iter().rev().find(|(timestamp, _)| *timestamp <= at).cloned().unwrap_or_default()
    }
}

fn step(name: &str, object: &Value, value: Value) -> Value {
    Value::list([name.into(), object.clone(), value])
}

impl State for Tablet {
    type Record = Execute;
    type Outcome = (Reply, u64);

    fn apply(&mut self, Execute { request, timestamp }: Execute, _: &Node) -> Self::Outcome {
        self.last = timestamp.max(self.last + 1);
        let steps =
            micros(&request.argument).unwrap_or_default().into_iter().map(|(object, micro)| {
                let (_, now) = self.version(object, self.last);
                let (name, given, written) = match micro {
                    Micro::Read => return step("r", object, now),
                    Micro::Write(value) => ("w", value, value.clone()),
                    Micro::Append(value) => (
                        "append",
                        value,
                        Value::list(
                            now.as_list().unwrap_or_default().iter().chain([value]).cloned(),
                        ),
                    ),
                };
                self.objects.entry(object.clone()).or_default().push((self.last, written));
                step(name, object, given.clone())
            });
        let reply = Reply::Ok(Value::list(steps));
        self.sessions.remember(request.idempotency, &reply);
        (reply, self.last)
    }
}

async fn tablet(node: &Node, _: Rules) {
    let tablet = Durable::recover(node, Tablet::default());
    node.on(async |call: Execute, _| {
        let steps = micros(&call.request.argument)?;
        if steps.iter().all(|(_, micro)| *micro == Micro::Read) {
            let (tablet, at) = (tablet.get(), call.timestamp);
            let values =
                steps.iter().map(|(object, _)| step("r", object, tablet.version(object, at).1));
            return Some((Reply::Ok(Value::list(values)), at.min(tablet.last)));
        }
        let turn = tablet.turn().await;
        match tablet.get().sessions.recall(call.request.idempotency) {
            Recall::New => {}
            Recall::Answered(reply) => return Some((reply.clone(), tablet.get().last)),
            Recall::Superseded => return None,
        }
        turn.write(call).await.inspect(|_| node.failpoint("tablet.committed"))
    })
    .await;
}
