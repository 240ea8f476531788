//! A ticket office that must not issue the same number twice.
//!
//! None of Wrack's built-in workloads, models and guarantees covers numbered tickets. So this
//! design brings its own, and a role, `office`.

use std::collections::BTreeMap;

use wrack::{
    Anomaly, Argument, Catalogue, Cluster, Design, DesignInfo, Effect, Evidence, Fact, Flow,
    FlowContext, Guarantee, GuaranteeInfo, Judge, Judgement, Model, ModelError, ModelInfo, NodeId,
    Operation, Reply, Settings, Tolerance, Value, VariantInfo, Wire, Workload, WorkloadInfo,
};

/// The catalogue for the scenarios of the office.
pub fn catalogue() -> Catalogue {
    let catalogue = Catalogue::builtin().design::<TicketOffice>().model::<Tickets>();
    catalogue.workload(&TICKETS).guarantee(&ONCE)
}

/// The design under test.
pub struct TicketOffice;

const INFO: DesignInfo = DesignInfo {
    name: "ticket-office",
    title: "An office that numbers its tickets and stores the last number",
    doc: "Every `take` gets the next number. The office writes the number to its disk and waits for \
          the sync before it issues the ticket, so it continues with the right number after a crash.",
    variants: &[
        VariantInfo { name: "reference", doc: "As described.", broken: false },
        VariantInfo::broken(
            "volatile",
            "The last number is kept only in memory. After a crash the office starts from the \
             beginning, like any sequence that is cached before it is stored.",
        ),
    ],
    roles: &["office"],
    functions: &["take"],
    guarantees: &["linearizable", "liveness", "ONCE"],
    tolerates: &Tolerance::any(["crash", "loss", "partition", "pause"]),
    nodes: |_| vec!["counter".into()],
    ..DesignInfo::BLANK
};

impl Design for TicketOffice {
    type Peer = ();
    type Node = Flow<Wire<()>>;
    const INFO: &'static DesignInfo = &INFO;

    fn boot(cluster: &Cluster, _: NodeId) -> Self::Node {
        let remembers = cluster.variant != "volatile";
        Flow::new(move |cx| office(cx, remembers))
    }
}

async fn office(cx: FlowContext<Wire<()>>, remembers: bool) {
    cx.note(Fact::Role { role: "office".into(), epoch: 1 });
    let mut last: i64 = cx.cell("last").ok().flatten().unwrap_or(0);
    loop {
        let (_, message) = cx.recv().await;
        let Wire::Request(request) = message else { continue };
        last += 1;
        if remembers {
            cx.put("last", &last);
            if cx.sync().await.is_err() {
                continue;
            }
        }
        cx.respond(&request, Reply::Ok(last.into()));
    }
}

/// The requests of clients: take a ticket.
pub const TICKETS: Workload = Workload::new(
    &WorkloadInfo {
        name: "tickets",
        doc: "`take` requests a ticket and returns its number.",
        functions: &["take"],
        model: "tickets",
        parameters: &[],
    },
    |_, _| Argument::Value(Value::Nil),
);

/// The sequential specification: numbers increase. Some may be missing, because a client whose
/// response is lost tries again.
#[derive(Default)]
pub struct Tickets;

impl Model for Tickets {
    type State = i64;
    /// The number of the ticket; `None` if the client got no response.
    type Step = Option<i64>;
    const INFO: &'static ModelInfo =
        &ModelInfo { name: "tickets", doc: "Numbers, each higher than the previous one." };

    fn initial(&self) -> i64 {
        0
    }

    fn compile(&mut self, operation: &Operation) -> Result<Option<i64>, ModelError> {
        match operation.function.as_str() {
            "take" => Ok(operation.is_ok().then(|| operation.result.as_integer()).flatten()),
            _ => Err(ModelError::unknown_function::<Self>(operation)),
        }
    }

    fn step(&self, last: &i64, learned: &Option<i64>) -> Option<i64> {
        match learned {
            Some(number) => (number > last).then_some(*number),
            None => Some(*last),
        }
    }

    /// An operation without a number changes nothing, so its position does not matter.
    fn effect(&self, learned: &Option<i64>) -> Effect {
        learned.map_or(Effect::None, |_| Effect::Any)
    }

    /// A number that is not higher than the last one never becomes legal.
    fn out_of_reach(&self, last: &i64, learned: &Option<i64>) -> bool {
        learned.is_some_and(|number| number <= *last)
    }
}

/// The guarantee of the office.
pub const ONCE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "ONCE",
        name: "no ticket twice",
        doc: "No two clients hold tickets of one office with the same number.",
        parameters: &[],
    },
    judge: Judge::Evidence(once),
};

fn once(evidence: &Evidence<'_>, _: &Settings) -> Judgement {
    let mut judgement = Judgement::new(ONCE.info.code);
    let mut holders = BTreeMap::new();
    for ticket in evidence.history.operations.iter().filter(|operation| operation.is_ok()) {
        let place = (&ticket.key, &ticket.result);
        let Some(first) = holders.insert(place, ticket) else { continue };
        judgement.contradict(Anomaly {
            explanation: format!(
                "processes {} and {} both hold ticket {} of {}",
                first.process, ticket.process, ticket.result, ticket.key
            ),
            operations: vec![first.id, ticket.id],
            key: Some(ticket.key.clone()),
            at_ns: Some(ticket.complete.ns),
            ..Anomaly::default()
        });
    }
    judgement.examine("tickets", holders.len() as u64);
    judgement
}
