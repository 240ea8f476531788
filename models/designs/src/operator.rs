//! An operator: it makes machines in a cloud match the objects that users declare.
//!
//! ```text
//!   client ── add 7 ──▶ api { object } ── watch ──▶ operator (holds the lease)
//!                        ▲ finalizer, status          │ 1. finalizer   2. Create(token)   3. Label   4. status
//!                        └────────────────────────────┤ deleted: Create(token), Destroy, no finalizer
//!                                                     ▼
//!                                                   cloud { machines }
//! ```
//! No transaction spans the API and the cloud, so an operator can stop between any two steps.
//!
//! | rule | without it |
//! |---|---|
//! | the finalizer is stored before anything is created | `late_finalizer` |
//! | the token of a creation is the identity of the object | `id_in_memory`, `stale_cache`, `two_operators` |
//! | labelled machines without an object are collected | `no_gc` |
//!
//! # Limits
//! An object has one machine, and its specification never changes. The cloud remembers tokens for ever.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::database::{self, Batch, Commit, Commits, Database, Read, Row, Transaction};
use wrack_design_kit::external::{self, Front};
use wrack_design_kit::lease::{self, Lease};
use wrack_design_kit::{
    DONE, Durable, MILLISECOND, Mirror, Node, SECOND, State, calls, crash_recovery, design, join,
};
use wrack_history::catalogue::NamedDoc;
use wrack_history::fact::Reported;
use wrack_history::{Fact, SmolStr, Value};
use wrack_sim::{NodeId, Reply, Request};

design! {
    pub struct Operator = DesignInfo {
        name: "operator",
        codes: &["P25"],
        title: "Operator: one machine for each declared object, and none without one",
        doc: "Users add and remove objects at an API. The operator that holds a lease watches them. \
              For a new object it stores a finalizer, creates a machine in a cloud, labels it, and \
              writes the status. The token of the creation is the identity of the object, so a \
              repeated call returns the same machine. For a removed object it repeats the creation to \
              learn the machine, destroys it, and removes the finalizer. If that takes longer than \
              `patience`, an administrator removes the finalizer of a running object by force, and \
              the operator later finds the machine by its label. `increment` and `read` are an \
              annotation that the operator ignores.\n\n\
              The guarantee: no machine outlives its object, and no object has two. It holds through \
              crashes, pauses, any network fault, gaps in the watch, and a cloud that withholds answers.",
        roles: &["operator", "standby"],
        failpoints: &[
            NamedDoc::new("operator.created", "the machine exists; it has no label and no status"),
            NamedDoc::new("operator.destroyed", "the machine is gone; the finalizer is still there"),
            database::COMMITTED,
            external::PERFORMED,
            lease::GRANTED,
        ],
        messages: &NamedDoc::all([("create", "creations of machines"), ("feed", "the watch of an operator")]),
        controls: &[database::WATCH_GAP, external::UNRELIABLE],
        functions: &["add", "remove", "increment", "read"],
        guarantees: &["ASSERT", "LIVE", "ORPH"],
        tolerates: crash_recovery!("external-api", "watch-gap", "not workload.name=append-set", "not workload.name=counter"),
        sources: &["Kubernetes: Finalizers", "Amazon EC2: Ensuring idempotency in API requests"],
        ..DesignInfo::BLANK
    };
    variants {
        /// The token of a creation is known only to the running process. After a restart between the creation and the
        /// status, the operator creates a second machine.
        IdInMemory = "id_in_memory",
        /// The finalizer is stored after the creation. An object that is removed in between disappears at once, and nothing
        /// remembers its machine.
        LateFinalizer = "late_finalizer",
        /// There is no garbage collector for machines, so a machine leaks if the finalizer of its
        /// object is removed by force.
        NoGc = "no_gc",
        /// Each creation has a new token, and only the status prevents a second one. The operator's cache does not show the
        /// status that it has just written.
        StaleCache = "stale_cache",
        /// There is no election, and each operator has tokens of its own. Both create a machine for the same object.
        TwoOperators = "two_operators",
    }
    parameters {
        /// number of operators, named operator-1, operator-2 …
        operators: usize = integer((1, 10), 2).drawn_from(1, 3),
        /// how long the removal of a running object may wait for its finalizer
        patience: u64 = duration(SECOND).drawn_from(200_000_000, 1_000_000_000),
    }
    nodes {
        API = "api" => api,
        OPERATORS = "operator" * operators => operator,
        LEASE = "lease" => lease::run,
        CLOUD = "cloud" => cloud,
    }
    clients = API;
}

/// The number of objects that an operator reconciles at a time.
const WORKERS: usize = 8;

calls! {
    /// Returns the number of the machine, which may have been destroyed if the token is known.
    Create { token: SmolStr, owner: SmolStr } -> u64;
    Label { machine: u64, owner: SmolStr } -> ();
    Destroy { machine: u64 } -> ();
    /// The machines that have a label, with it.
    List {} -> Vec<(u64, SmolStr)>;
}

/// The rows of an object. Its identity is its name and a number: a name that is used again is another object.
fn row(part: &str, identity: &str) -> SmolStr {
    format!("{part}/{identity}").into()
}

async fn api(node: &Node, rules: Rules) {
    let database = Database::recover(node, Commits::AreEffects);
    let serve = async |request: Arc<Request>| {
        let name = row("name", &format!("{}-{}", request.key, request.argument));
        let Row { value, version } = database.row(&name);
        let unchanged =
            Transaction::answering(Arc::clone(&request), DONE).when(name.clone(), version);
        let (transaction, removed) = match (request.function.as_str(), value) {
            ("add", Value::Nil) => {
                let identity = format!("{}-{}.{version}", request.key, request.argument);
                (
                    unchanged.write(row("object", &identity), true).write(name, identity.as_str()),
                    None,
                )
            }
            ("remove", Value::Text(identity)) => (
                unchanged.write(row("object", &identity), Value::Nil).write(name, Value::Nil),
                Some(identity),
            ),
            ("add" | "remove", _) => (unchanged, None),
            _ => return database.execute(request).await,
        };
        let reply = database.commit(transaction).await?;
        if let Some(identity) =
            removed.filter(|one| database.row(&row("object", one)).value.is_nil())
        {
            node.note(Reported::Released(identity).into());
        }
        Some(reply.unwrap_or(Reply::Unknown("the object has changed".into())))
    };
    join!(
        database.answer_calls(),
        node.serve(serve),
        administrator(node, &database, rules.patience)
    );
}

/// Removes the finalizers of running objects whose removal takes too long.
async fn administrator(node: &Node, database: &Database<'_>, patience_ns: u64) {
    let (mut after, mut removed) = (0, BTreeMap::new());
    node.every(100 * MILLISECOND, async || {
        let batch = database.feed(after).await;
        let deleted = batch.changes.iter().filter(|change| change.row.value.is_nil());
        removed.extend(
            deleted.filter_map(|one| {
                Some((SmolStr::new(one.key.strip_prefix("object/")?), node.now()))
            }),
        );
        after = batch.version;
        let due: Vec<_> =
            removed.extract_if(.., |_, since_ns| node.now() >= *since_ns + patience_ns).collect();
        for (identity, _) in due {
            if !database.row(&row("status", &identity)).value.is_nil() {
                database.commit(forget(&identity)).await;
            }
        }
    })
    .await;
}

fn forget(identity: &str) -> Transaction {
    Transaction::default()
        .write(row("finalizer", identity), Value::Nil)
        .write(row("status", identity), Value::Nil)
}

async fn operator(node: &Node, rules: Rules) {
    let (lease, cache) = (Lease::default(), Mirror::default());
    let this = Controller {
        node,
        variant: rules.variant,
        cache: &cache,
        queue: RefCell::default(),
        boot: node.random(|stream| stream.word()),
    };
    let is_active = || lease.is_held(node) || rules.variant == Variant::TwoOperators;
    join!(
        lease.keep(node, LEASE, "operator", SECOND),
        cache.follow(node, API, |batch| this.watch(batch)),
        node.every(50 * MILLISECOND, async || {
            let identities = if is_active() { this.unreconciled() } else { BTreeSet::new() };
            node.share(identities, WORKERS, async |identity| this.reconcile(identity).await).await;
        }),
        node.every(300 * MILLISECOND, async || {
            if is_active() && rules.variant != Variant::NoGc {
                this.collect().await;
            }
        }),
    );
}

struct Controller<'a> {
    node: &'a Node,
    variant: Variant,
    cache: &'a Mirror,
    /// The objects that have changed, and were not found reconciled since.
    queue: RefCell<BTreeSet<SmolStr>>,
    /// Identifies the running process.
    boot: u64,
}

impl Controller<'_> {
    fn has(&self, part: &str, identity: &str) -> bool {
        !self.cache.row(&row(part, identity)).value.is_nil()
    }

    /// Queues the objects of a step of the watch. A step without changes has read all rows.
    fn watch(&self, batch: &Batch) {
        self.node.note(Fact::Replicated { position: batch.version });
        let identity = |key: &SmolStr| Some(SmolStr::new(key.split_once('/')?.1));
        let queue = &mut *self.queue.borrow_mut();
        match &batch.changes[..] {
            [] => queue.extend(self.cache.rows().keys().filter_map(identity)),
            changes => queue.extend(changes.iter().filter_map(|change| identity(&change.key))),
        }
    }

    /// Objects without a status, and finalizers without an object.
    fn unreconciled(&self) -> BTreeSet<SmolStr> {
        let queue = &mut *self.queue.borrow_mut();
        queue.retain(|identity| match self.has("object", identity) {
            true => !self.has("status", identity),
            false => self.has("finalizer", identity),
        });
        queue.clone()
    }

    async fn reconcile(&self, identity: SmolStr) -> Option<()> {
        let [object, finalizer, status] =
            ["object", "finalizer", "status"].map(|part| row(part, &identity));
        let Row { value, version } = self.cache.row(&object);
        if value.is_nil() {
            // It may have been removed while it waited for a worker, before it had a finalizer.
            self.has("finalizer", &identity).then_some(())?;
            return self.finalize(&identity).await;
        }
        let while_it_exists = Transaction::default().when(object, version);
        let add_finalizer = async || match self.has("finalizer", &identity) {
            true => Some(()),
            false => self.commit(while_it_exists.clone().write(finalizer.clone(), true)).await,
        };
        let is_late = self.variant == Variant::LateFinalizer;
        if !is_late {
            add_finalizer().await?;
        }
        let machine = self.create(&identity).await?;
        self.node
            .log(|| format!("the cloud returned machine {machine} for {identity}; labelling it"));
        self.node.failpoint("operator.created");
        if is_late {
            add_finalizer().await?;
        }
        self.node.call(CLOUD, Label { machine, owner: identity.clone() }).await?;
        self.commit(while_it_exists.write(status, machine.cast_signed())).await
    }

    /// Without a status, a creation may still be on its way. Repeating it is the only way to learn its machine.
    async fn finalize(&self, identity: &SmolStr) -> Option<()> {
        let machine = match self.cache.row(&row("status", identity)).value {
            Value::Integer(machine) => machine.cast_unsigned(),
            _ => self.create(identity).await?,
        };
        self.node.call(CLOUD, Destroy { machine }).await?;
        self.node.failpoint("operator.destroyed");
        self.commit(forget(identity)).await
    }

    async fn create(&self, identity: &SmolStr) -> Option<u64> {
        let salt = match self.variant {
            Variant::IdInMemory => self.boot,
            Variant::StaleCache => self.node.random(|stream| stream.word()),
            Variant::TwoOperators => self.node.id().0.into(),
            _ => 0,
        };
        let token = SmolStr::from(format!("{identity} {salt}"));
        self.node.log(|| {
            format!("creating a machine for {identity} with the idempotency token \"{token}\"")
        });
        self.node.call(CLOUD, Create { token, owner: identity.clone() }).await
    }

    async fn commit(&self, transaction: Transaction) -> Option<()> {
        self.node.call(API, Commit { transaction }).await?.map(drop)
    }

    /// Destroys labelled machines whose object is gone. It asks the API, because the cache may lack a new object.
    async fn collect(&self) -> Option<()> {
        let mut machines = self.node.call(CLOUD, List {}).await?;
        machines.retain(|(_, owner)| !self.has("object", owner) && !self.has("finalizer", owner));
        let keys = machines.iter().map(|(_, owner)| row("object", owner)).collect();
        let objects = self.node.call(API, Read { keys }).await?;
        let orphans = machines.into_iter().zip(objects).filter(|(_, object)| object.value.is_nil());
        orphans.for_each(|((machine, _), _)| self.node.tell(CLOUD, &Destroy { machine }));
        Some(())
    }
}

#[derive(Serialize, Deserialize)]
enum Order {
    Create(Create, NodeId),
    Label(Label),
    Destroy(Destroy),
}

#[derive(Default)]
struct Machines {
    tokens: BTreeMap<SmolStr, u64>,
    /// The machines that run, each with its label.
    running: BTreeMap<u64, Option<SmolStr>>,
    /// The objects for which they were created. Only the facts use them.
    owners: BTreeMap<u64, SmolStr>,
}

impl State for Machines {
    type Record = Order;
    type Outcome = u64;

    fn apply(&mut self, order: Order, node: &Node) -> u64 {
        let name = |machine| SmolStr::from(format!("machine {machine}"));
        match order {
            Order::Create(Create { token, owner }, by) => {
                let machine = self.tokens.len() as u64 + 1;
                *self.tokens.entry(token).or_insert_with(|| {
                    self.running.insert(machine, None);
                    let unlabelled =
                        || self.running.values().filter(|label| label.is_none()).count();
                    node.log(|| {
                        format!(
                            "started machine {machine} for {owner}; {} machines have no label",
                            unlabelled()
                        )
                    });
                    self.owners.insert(machine, owner.clone());
                    node.note(
                        Reported::Created { resource: name(machine), owner, by: by.0 }.into(),
                    );
                    machine
                })
            }
            Order::Label(Label { machine, owner }) => {
                self.running.entry(machine).and_modify(|label| *label = Some(owner));
                machine
            }
            Order::Destroy(Destroy { machine }) => {
                self.running.remove(&machine);
                self.owners.remove(&machine);
                node.note(Reported::Destroyed(name(machine)).into());
                machine
            }
        }
    }
}

async fn cloud(node: &Node, _: Rules) {
    let (machines, front) = (Durable::recover(node, Machines::default()), Front::default());
    let execute = async |order| front.admit(node, machines.write(order)).await;
    join!(
        node.every(500 * MILLISECOND, async || {
            let owners = machines.get().owners.values().cloned().collect();
            report_gone(node, owners).await
        }),
        node.on(async |create, by| execute(Order::Create(create, by)).await),
        node.on(async |label, _| execute(Order::Label(label)).await.map(drop)),
        node.on(async |destroy, _| execute(Order::Destroy(destroy)).await.map(drop)),
        node.on(async |List {}, _| {
            Some(
                machines
                    .get()
                    .running
                    .iter()
                    .filter_map(|(machine, label)| Some((*machine, label.clone()?)))
                    .collect(),
            )
        }),
    );
}

/// Reports the owners of machines that the API does not have. The API reports removals itself, but it can crash before it does,
/// and it does not know of objects that it has lost.
async fn report_gone(node: &Node, owners: Vec<SmolStr>) -> Option<()> {
    let keys = owners.iter().map(|owner| row("object", owner)).collect();
    let objects = node.call(API, Read { keys }).await?;
    let gone = owners.into_iter().zip(objects).filter(|(_, object)| object.value.is_nil());
    gone.for_each(|(owner, _)| node.note(Reported::Released(owner).into()));
    Some(())
}
