//! A schema migration in a rolling deploy: prices move from a column of euros to one of cents.
//!
//! ```text
//!   stage       version 1        version 2                     migrator
//!   Expanded    uses euros       writes both, reads euros      waits until the router finds version 2 healthy
//!   Backfill    cannot start     writes both, reads euros      copies rows whose cents are older than their euros
//!   Contracted  cannot start     uses cents                    has dropped the euros
//! ```
//! | rule | without it |
//! |---|---|
//! | the new format has a column of its own | `in_place` |
//! | one transaction writes both columns | `dual_write_unordered` |
//! | the old version is shut out before its column goes | `early_contract` |
//! | the backfill goes on only after a batch has succeeded | `no_checkpoint` |
//! | a release is healthy only if its metrics say so | `no_data_is_good` |
//!
//! # Limits
//! There is one migration. The error rate of a release is judged in one short window, not in a pair of them.

use std::cell::Cell;
use std::sync::Arc;

use wrack_design_kit::database::{self, Commit, Read, Row, Scan, Transaction};
use wrack_design_kit::{DONE, MILLISECOND, Node, calls, crash_recovery, design, is_read, join};
use wrack_history::action::NEW_VERSION_ROLE;
use wrack_history::catalogue::{NamedDoc, ParameterKind};
use wrack_history::fact::Incident;
use wrack_history::{SmolStr, Value};
use wrack_sim::{Reply, Request};

design! {
    pub struct SchemaMigration = DesignInfo {
        name: "schema-migration",
        codes: &["P33", "P42"],
        title: "Schema migration: expand, backfill and contract, while old and new versions run",
        doc: "The fault `deploy` brings version 2 of an application, which stores prices in cents \
              instead of euros. It writes both columns in one transaction. A router watches its errors: \
              if they burn the budget of `objective` more than 14.4 times too fast, or its metrics are \
              missing, the router rolls the release back. When all instances have been healthy for \
              `bake`, a migrator shuts version 1 out, so that a rollback is refused from then on. It \
              copies the old rows in batches, and drops the old column. Each transaction has the stage \
              of the schema as a condition.\n\n\
              The guarantees: clients see a single register for each key, and no write is lost. They \
              hold through deploys and rollbacks at any time, failed steps, crashes, pauses and any \
              network fault.",
        roles: &["version-1", NEW_VERSION_ROLE],
        failpoints: &[database::COMMITTED, NamedDoc::new("migrator.copied", "a batch is copied; others are not")],
        controls: &NamedDoc::all([
            ("deploy", "an instance runs version 2"),
            ("metric-dropout", "the metrics of an instance are missing"),
            ("migration-failure", "batches of the backfill fail"),
        ]),
        situations: &NamedDoc::all([
            ("a release is rolled back", "The router finds too many errors, or no metrics."),
            ("the old column is dropped", "The migration is complete."),
        ]),
        facts: &[Incident::FailedMigration.declared()],
        functions: &["read", "write"],
        guarantees: &["ASSERT", "LIN", "LIVE", "LOST", "PHANTOM"],
        tolerates: crash_recovery!("deploy", "metric-dropout", "migration-failure"),
        sources: &[
            "Rae et al.: Online, Asynchronous Schema Change in F1, VLDB 2013",
            "Beyer et al.: The Site Reliability Workbook, 2018, chapters 5 and 16",
        ],
        ..DesignInfo::BLANK
    };
    variants {
        /// Version 2 writes the new column in a separate statement. The statements of two writers
        /// can overtake each other, so the columns disagree when the old one is dropped.
        DualWriteUnordered = "dual_write_unordered",
        /// The old column is dropped while version 1 can still return. After a rollback it finds no data.
        EarlyContract = "early_contract",
        /// Version 2 stores cents in the old column. Version 1, which still runs beside it, reads them as euros.
        InPlace = "in_place",
        /// The backfill does not track which batches have succeeded. The rows of a failed one are dropped with the old column.
        NoCheckpoint = "no_checkpoint",
        /// The router treats missing metrics as zero errors, so it lets a broken release pass the
        /// point of no return.
        NoDataIsGood = "no_data_is_good",
    }
    parameters {
        /// number of instances, named app-1, app-2 …
        apps: usize = integer((1, 100), 3).drawn_from(1, 3),
        /// how long version 2 must be healthy on all instances before the migration begins
        bake: u64 = duration(500 * MILLISECOND).drawn_from(100_000_000, 1_000_000_000),
        /// share of requests that version 2 fails, if it is a broken release
        errors: u32 = share(0),
        /// share of requests that must succeed
        objective: u32 = share(990_000),
        /// how often the migrator looks for rows in the old column after it has dropped it, and copies them; by default, never
        recheck: Option<u64> = optional(ParameterKind::Duration),
    }
    nodes {
        ROUTER = "router" => router,
        APPS = "app" * apps => app,
        DATABASE = "database" => database::run,
        MIGRATOR = "migrator" => migrator,
    }
    clients = ROUTER;
}

calls! {
    Handle { request: Arc<Request>, is_rolled_back: bool } -> Reply;
    /// Whether the instance runs version 2, and its requests and errors since the last call, if it has metrics.
    Scrape {} -> (bool, Option<(u64, u64)>);
    IsHealthy {} -> bool;
}

/// The row with the stage of the schema, which is nil while it is only expanded.
const STAGE: &str = "stage";
const BACKFILL: Value = Value::Integer(1);
const CONTRACTED: Value = Value::Integer(2);
/// The number of requests from which their errors mean something.
const SAMPLE: u64 = 10;
/// The burn rate that stops a release, in tenths.
const BURN_MAX: u64 = 144;
const BATCH: usize = 5;
/// The router logs one of this many checks.
const CHECKS_PER_LINE: u64 = 10;

fn columns(key: &str) -> [SmolStr; 2] {
    ["euros", "cents"].map(|column| format!("{column}/{key}").into())
}

fn scaled(value: &Value, (times, by): (i64, i64)) -> Value {
    value.as_integer().map_or(Value::Nil, |amount| (amount * times / by).into())
}

async fn router(node: &Node, rules: Rules) {
    let (apps, is_rolled_back, is_healthy) = (node.all(APPS), Cell::new(false), Cell::new(false));
    let (mut requests, mut errors, mut since_ns) = (0, 0, node.now());
    let mut checks = 0_u64;
    let watch = async || {
        let (mut is_everywhere, mut has_data) = (true, true);
        let mut is_anywhere = false;
        for app in &apps {
            let (is_new, counts) = node.call(*app, Scrape {}).await.unwrap_or((false, None));
            is_everywhere &= is_new;
            is_anywhere |= is_new;
            has_data &= counts.is_some() || !is_new;
            let counts = counts.filter(|_| is_new).unwrap_or_default();
            (requests, errors) = (requests + counts.0, errors + counts.1);
        }
        let budget = u64::from(1_000_000 - rules.objective) * requests;
        let burns = requests >= SAMPLE && errors * 10_000_000 > BURN_MAX * budget;
        let is_trusted = !has_data && rules.variant == Variant::NoDataIsGood;
        if (burns || !has_data && !is_trusted) && !is_rolled_back.replace(true) {
            node.sometimes("a release is rolled back");
            node.log(|| "WARN canary analysis failed: rolling the release back".into());
        }
        checks += 1;
        if checks.is_multiple_of(CHECKS_PER_LINE) && is_anywhere {
            let decision = if is_rolled_back.get() { "rolled back" } else { "passed" };
            node.log(|| format!("canary analysis of version 2: {errors} errors in {requests} samples: {decision}"));
        }
        if !is_everywhere {
            since_ns = node.now();
        }
        let has_baked = is_everywhere
            && node.now() >= since_ns + rules.bake
            && (requests >= SAMPLE || is_trusted);
        is_healthy.set(has_baked && !is_rolled_back.get());
    };
    join!(
        node.every(100 * MILLISECOND, watch),
        node.on(async |IsHealthy {}, _| Some(is_healthy.get())),
        node.serve(async |request| {
            let app = node.random(|stream| stream.pick(&apps).copied())?;
            node.call(app, Handle { request, is_rolled_back: is_rolled_back.get() }).await
        }),
    );
}

async fn app(node: &Node, rules: Rules) {
    let (counts, was_new) = (Cell::new((0, 0)), Cell::new(None));
    let handle = async |Handle { request, is_rolled_back }, _| {
        let [stage] =
            node.call(DATABASE, Read { keys: vec![STAGE.into()] }).await?.try_into().ok()?;
        let stage: Row = stage;
        let refuses_rollback = !stage.value.is_nil() && rules.variant != Variant::EarlyContract;
        let is_new = !is_rolled_back && node.fault("deploy").is_some() || refuses_rollback;
        if was_new.replace(Some(is_new)) != Some(is_new) {
            node.role(if is_new { NEW_VERSION_ROLE } else { "version-1" }, 0);
            if refuses_rollback && node.control("deploy").is_none() {
                node.log(|| "WARN refusing to start version 1, because the migration has begun; running version 2".into());
            }
        }
        let fails = is_new && rules.errors > 0 && node.random(|stream| stream.chance(rules.errors));
        counts.update(|(requests, errors)| (requests + 1, errors + u64::from(fails)));
        if fails {
            node.log(|| {
                format!(
                    "ERROR version 2: internal error in a {} of {}",
                    request.function, request.key
                )
            });
            return Some(Reply::Unknown("internal error".into()));
        }
        let reply = execute(node, request, (is_new, &stage), rules.variant).await?;
        Some(reply.unwrap_or(Reply::Unknown("the schema has changed".into())))
    };
    join!(
        node.on(handle),
        node.on(async |Scrape {}, _| {
            let has_metrics = node.fault("metric-dropout").is_none();
            if !has_metrics && was_new.get() == Some(true) && counts.get().0 > 1 {
                node.log(|| "WARN the metrics exporter dropped its samples: unknown label".into());
            }
            Some((node.control("deploy").is_some(), has_metrics.then_some(counts.take())))
        }),
    );
}

/// Executes a command as the old or the new version does, if the schema is still at this stage.
async fn execute(
    node: &Node,
    request: Arc<Request>,
    (is_new, stage): (bool, &Row),
    variant: Variant,
) -> Option<Option<Reply>> {
    let [euros, cents] = columns(&request.key);
    // The column that is read, the factor of its values, and the one that is written besides.
    let (column, factor, other) = match (is_new, variant) {
        (false, _) => (euros, 1, None),
        (true, Variant::InPlace) => (euros, 100, None),
        (true, _) if stage.value == CONTRACTED => (cents, 100, None),
        (true, _) => (euros, 1, Some(cents)),
    };
    let version = if is_new { 2 } else { 1 };
    if is_read(&request.function) {
        let rows = node.call(DATABASE, Read { keys: vec![STAGE.into(), column.clone()] }).await?;
        let price = scaled(&rows[1].value, (1, factor));
        node.log(|| {
            format!(
                "version {version} read {column} = {} and showed the price {price}",
                rows[1].value
            )
        });
        return Some((rows[0] == *stage).then_some(Reply::Ok(price)));
    }
    let [value, in_cents] = [factor, 100].map(|factor| scaled(&request.argument, (factor, 1)));
    node.log(|| {
        format!("version {version} stored the price {} as {column} = {value}", request.argument)
    });
    let mut transaction =
        Transaction::answering(request, DONE).when(STAGE, stage.version).write(column, value);
    match other {
        Some(cents) if variant == Variant::DualWriteUnordered => {
            let reply = node.call(DATABASE, Commit { transaction }).await?;
            node.tell(
                DATABASE,
                &Commit { transaction: Transaction::default().write(cents, in_cents) },
            );
            return Some(reply);
        }
        Some(cents) => transaction = transaction.write(cents, in_cents),
        None => {}
    }
    node.call(DATABASE, Commit { transaction }).await
}

async fn migrator(node: &Node, rules: Rules) {
    match rules.recheck {
        None => migrate(node, rules).await,
        Some(period_ns) => {
            join!(
                migrate(node, rules),
                node.every(period_ns.max(MILLISECOND), async || copy_strays(node).await)
            );
        }
    }
}

/// Copies what version 1 has written after its column was dropped.
async fn copy_strays(node: &Node) -> Option<()> {
    let (_, rows) = node.call(DATABASE, Scan {}).await?;
    rows.get(STAGE).filter(|stage| stage.value == CONTRACTED)?;
    for (column, row) in rows.iter().filter(|(_, row)| !row.value.is_nil()) {
        let Some([_, cents]) = column.strip_prefix("euros/").map(columns) else { continue };
        let version = rows.get(&cents).map_or(0, |new| new.version);
        if version < row.version {
            node.log(|| format!("copying {column} = {} to {cents}", row.value));
            let transaction = Transaction::default()
                .when(cents.clone(), version)
                .write(cents, scaled(&row.value, (100, 1)));
            node.call(DATABASE, Commit { transaction }).await?;
        }
    }
    Some(())
}

/// The rows themselves are the checkpoint: each round copies what is still missing.
async fn migrate(node: &Node, rules: Rules) {
    let commit = async |transaction| node.call(DATABASE, Commit { transaction }).await?;
    node.every(100 * MILLISECOND, async || {
        let stage = node.call(DATABASE, Read { keys: vec![STAGE.into()] }).await?.pop()?;
        let next = Transaction::default().when(STAGE, stage.version);
        if stage.value == CONTRACTED || rules.variant == Variant::InPlace {
            return None;
        }
        if stage.value.is_nil() {
            node.call(ROUTER, IsHealthy {}).await?.then_some(())?;
            node.log(|| {
                "WARN the canary analysis has passed: starting the backfill from euros to cents"
                    .into()
            });
            return commit(next.write(STAGE, BACKFILL)).await;
        }
        let (_, rows) = node.call(DATABASE, Scan {}).await?;
        let old: Vec<_> = rows
            .iter()
            .filter_map(|(key, row)| Some((columns(key.strip_prefix("euros/")?), row)))
            .collect();
        let missing = old.iter().filter(|([_, cents], row)| {
            rows.get(cents).is_none_or(|new| new.version < row.version)
        });
        for batch in missing.collect::<Vec<_>>().chunks(BATCH) {
            let copy = batch.iter().fold(next.clone(), |copy, ([euros, cents], row)| {
                copy.when(euros.clone(), row.version)
                    .write(cents.clone(), scaled(&row.value, (100, 1)))
            });
            let is_copied = !fails(node) && commit(copy).await.is_some();
            node.failpoint("migrator.copied");
            (is_copied || rules.variant == Variant::NoCheckpoint).then_some(())?;
        }
        let contract =
            old.iter().fold(next, |all, ([euros, _], _)| all.write(euros.clone(), Value::Nil));
        commit(contract.write(STAGE, CONTRACTED)).await.inspect(|_| {
            node.sometimes("the old column is dropped");
            node.log(|| "WARN the backfill is complete: dropped the column euros".into());
        })
    })
    .await;
}

/// Whether the fault `migration-failure` hits this step.
fn fails(node: &Node) -> bool {
    let share = node.control("migration-failure").and_then(|failure| failure.per_million("share"));
    let fails = share.is_some_and(|share| node.random(|stream| stream.chance(share)));
    if fails {
        node.touched("migration-failure", 1);
        node.count(Incident::FailedMigration);
    }
    fails
}
