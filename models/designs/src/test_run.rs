//! Test runs of a whole design on the engine, with a few clients and with crashes at a failpoint.

use std::collections::BTreeMap;

use wrack_history::catalogue::defaults;
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::load::{Environment, Pace, RetryKey, RetryPolicy};
use wrack_history::setting::Delay;
use wrack_history::{Fact, SmolStr, Value};
use wrack_sim::client::{Argument, ClientPlan};
use wrack_sim::network::{LinkAction, LinkRule, Messages, NodeSet, RuleId};
use wrack_sim::world::{FailpointAction, Trap};
use wrack_sim::{
    Client, Cluster, Controller, Design, Engine, EngineConfig, Member, NodeId, PlannedOperation,
    Recording, TraceLevel, World,
};

const CLIENTS: u32 = 4;
/// The operations of each client, one every 50 ms.
const OPERATIONS: u32 = 100;
/// Links lose messages until this time.
const HEAL_NS: u64 = 6 * SECOND;
const END_NS: u64 = 12 * SECOND;

pub const SEEDS: std::ops::Range<u64> = 0..5;

/// Checks that each operation of the reference takes effect once with crashes at any failpoint, and that at
/// least `ok` of 400 succeed. `check` gets each run and its name.
pub(crate) fn check_failpoints<D: Design>(
    function: &'static str,
    ok: usize,
    check: fn(&Outcome, &str),
) {
    for failpoint in D::INFO.failpoints.iter().map(|point| point.name) {
        for seed in SEEDS {
            let outcome = TestRun { function, variant: "reference", failpoint, seed }.run::<D>();
            let run = format!("{failpoint}, seed {seed}");
            let effects = (outcome.crashes(), outcome.doubled(), outcome.missing());
            assert_eq!(effects, (3, 0, 0), "{run}");
            assert!(outcome.ok() >= ok, "{run}");
            check(&outcome, &run);
        }
    }
}

/// A run in which three hits of a failpoint crash the node for 300 ms, and links lose 1 % of the
/// messages. Hits in the first two seconds do not count.
#[derive(Clone, Copy)]
pub struct TestRun {
    pub function: &'static str,
    pub variant: &'static str,
    pub failpoint: &'static str,
    pub seed: u64,
}

impl TestRun {
    pub fn run<D: Design>(self) -> Outcome {
        let settings = defaults(D::INFO.parameters);
        let names = (D::INFO.nodes)(&settings);
        let cluster = Cluster {
            names,
            settings,
            variant: self.variant.into(),
            conditions: Default::default(),
        };
        let servers = cluster.names.len();
        let entries = D::entries(&cluster);
        let clients = (0..CLIENTS).map(|client| format!("client-{client}").into());
        let config = EngineConfig {
            seed: self.seed,
            names: cluster.names.iter().cloned().chain(clients).collect(),
            servers,
            environment: Environment {
                peer_latency: Delay::uniform(MILLISECOND, 3 * MILLISECOND),
                client_latency: Delay::uniform(MILLISECOND, 5 * MILLISECOND),
                sync_latency: Delay::uniform(MILLISECOND, 3 * MILLISECOND),
            },
            trace: TraceLevel::Hash,
            keep_all_facts: false,
        };
        let boot = move |id: NodeId, _| match id.index().checked_sub(servers) {
            Some(client) => Member::<D>::Client(Client::new(self.plan(client as u32, &entries))),
            None => Member::Server(D::boot(&cluster, id)),
        };
        let mut engine = Engine::new(config, Box::new(boot), &mut ());
        let mut script = Script { failpoint: self.failpoint, step: 0, rule: None };
        engine.run(END_NS, &mut script, &mut ()).unwrap();
        Outcome(engine.finish())
    }

    /// The argument of the operation with this number.
    fn argument(self, number: i64) -> Value {
        match self.function {
            "transfer" => Value::list([number % 31, (number + 1) % 31, 1].map(Value::from)),
            _ => number.into(),
        }
    }

    fn plan(self, client: u32, entries: &[NodeId]) -> ClientPlan {
        let operations = (0..OPERATIONS).map(|number| PlannedOperation {
            number,
            due_ns: u64::from(number) * 50 * MILLISECOND,
            key: format!("k{}", number % 3).into(),
            function: SmolStr::new_static(self.function),
            argument: Argument::Value(self.argument(i64::from(number * CLIENTS + client + 1))),
            to: None,
        });
        ClientPlan {
            client,
            clients: CLIENTS,
            operations: operations.collect(),
            pace: Pace::Open,
            policy: RetryPolicy {
                timeout_ns: 500 * MILLISECOND,
                attempts_max: 8,
                backoff_ns: 20 * MILLISECOND,
                backoff_max_ns: 200 * MILLISECOND,
                jitter_per_million: 200_000,
                budget_per_million: None,
                key: RetryKey::Unique,
                late_duplicate_per_million: 0,
                late_duplicate_after_ns: 0,
            },
            stops_ns: u64::MAX,
            surge: None,
            entries: entries.to_vec(),
        }
    }
}

/// Starts the message loss at 0 s and the crashes at 2 s, and ends the loss at [`HEAL_NS`].
struct Script {
    failpoint: &'static str,
    step: usize,
    rule: Option<RuleId>,
}

impl Controller for Script {
    fn next_ns(&self) -> Option<u64> {
        [0, 2 * SECOND, HEAL_NS].get(self.step).copied()
    }

    fn act(&mut self, world: &mut dyn World) {
        let all: NodeSet = (0..100).map(NodeId).collect();
        match self.step {
            0 => {
                let fault = world.open_fault();
                let rule = LinkRule {
                    id: 0,
                    from: all.clone(),
                    to: all,
                    messages: Messages::All,
                    action: LinkAction::Lose { per_million: 10_000 },
                };
                self.rule = Some(world.add_rule(fault, rule));
            }
            1 => {
                let fault = world.open_fault();
                let trap = Trap {
                    id: 1,
                    failpoint: self.failpoint.into(),
                    node: None,
                    nth: 1,
                    per_million: 1_000_000,
                    times: 3,
                    action: FailpointAction::Crash { down_ns: 300 * MILLISECOND },
                };
                world.set_trap(fault, trap);
            }
            _ => world.remove_rule(self.rule.take().expect("step 0 added the rule")),
        }
        self.step += 1;
    }
}

/// The result of a run.
pub struct Outcome(Recording);

impl Outcome {
    /// The distinct positions at which each operation took effect.
    fn effects(&self) -> BTreeMap<u64, Vec<u64>> {
        let mut effects = BTreeMap::<u64, Vec<u64>>::new();
        for record in &self.0.facts {
            if let Fact::Effect { operation, position, .. } = &record.fact {
                let places = effects.entry(*operation).or_default();
                if !places.contains(position) {
                    places.push(*position);
                }
            }
        }
        effects
    }

    /// How many operations completed with `ok`.
    pub fn ok(&self) -> usize {
        self.0.history.operations.iter().filter(|operation| operation.is_ok()).count()
    }

    /// How many crashes there were.
    pub fn crashes(&self) -> usize {
        self.0.facts.iter().filter(|record| record.fact == Fact::Crashed).count()
    }

    /// How many operations took effect more than once.
    pub fn doubled(&self) -> usize {
        self.effects().values().filter(|places| places.len() > 1).count()
    }

    /// How many operations completed with `ok` and never took effect.
    pub fn missing(&self) -> usize {
        let effects = self.effects();
        let ok = self.0.history.operations.iter().filter(|operation| operation.is_ok());
        ok.filter(|operation| !effects.contains_key(&operation.id)).count()
    }

    /// The balance of an account: the sum of its amounts over all entries of a book.
    pub fn balance(&self, book: &str, account: &str) -> i64 {
        let mut entries = BTreeMap::new();
        for record in &self.0.facts {
            if let Fact::Posted { book: kept, entry, amounts, .. } = &record.fact
                && kept == book
            {
                let of_account = amounts.iter().filter(|(name, _)| name == account);
                entries.insert(*entry, of_account.map(|(_, amount)| amount).sum::<i64>());
            }
        }
        entries.values().sum()
    }

    /// Whether the run reached this situation.
    pub fn reached(&self, name: &str) -> bool {
        self.0.sometimes.contains_key(name)
    }
}
