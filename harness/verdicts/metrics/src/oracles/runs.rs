//! The runs on which metrics and oracles are compared.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::catalogue::ParameterKind;
use wrack_history::{FactRecord, MetricId, Run};
use wrack_runner::clients::client_plans;
use wrack_runner::judge::{judge, promises};
use wrack_runner::result::describe;
use wrack_runner::{Catalogue, RunRequest};
use wrack_scenario::{Bound, Objective};
use wrack_sim::NodeId;
use wrack_sim::client::ClientPlan;

use super::{DEADLINE_NS, Oracle};
use crate::{ALL, MetricSources, observe};

const CUT: &str = "kind = 'partition'\ntarget = { count = 1 }\nat = '700ms'\nfor = '1s'";
const REGISTER: &str = "name = 'register'\nmix = { read = 1, write = 1 }";

/// Design, variant, workload and fault of the runs.
const RUNS: &[[&str; 4]] = &[
    [
        "name = 'raft'\nnodes = 3",
        "reference",
        "name = 'register'",
        "kind = 'partition'\ntarget = { role = 'leader' }\nat = '700ms'\nfor = '1s'",
    ],
    [
        "name = 'raft'\nnodes = 3",
        "reference",
        REGISTER,
        "kind = 'crash'\ntarget = { role = 'leader' }\nat = '700ms'\nfor = '100ms'\nevery = '600ms'\ntimes = 2",
    ],
    ["name = 'cache'", "no_invalidation", REGISTER, CUT],
    [
        "name = 'projection'",
        "reference",
        REGISTER,
        "kind = 'partition'\ntarget = 'projection-1'\nat = '700ms'\nfor = '1500ms'",
    ],
    // Changes are still on their way when the load ends.
    [
        "name = 'projection'",
        "reference",
        REGISTER,
        "kind = 'partition'\ntarget = 'projection-1'\nat = '700ms'\nfor = '1s'\n[network]\npeer_latency = '300ms'",
    ],
    [
        "name = 'projection'",
        "no_resync",
        REGISTER,
        "kind = 'partition'\ntarget = 'projection-1'\nat = '700ms'\nfor = '1s'",
    ],
    [
        "name = 'replicas'",
        "reference",
        REGISTER,
        "kind = 'replica-lag'\ntarget = { some = 'all' }\nat = '700ms'\nfor = '1s'",
    ],
    [
        "name = 'outbox'",
        "dead_relay",
        "name = 'append-set'",
        "kind = 'failpoint'\npoint = 'outbox.claimed'\nat = '700ms'\nfor = '1s'",
    ],
    [
        "name = 'outbox'\nattempts = 1",
        "reference",
        "name = 'append-set'",
        "kind = 'bus-outage'\nat = '700ms'\nfor = '1s'",
    ],
    ["name = 'outbox'\nactive = 3", "unclaimed_relays", "name = 'append-set'", CUT],
    ["name = 'optimistic-lock'", "reference", "name = 'counter'\nkeys = 1", CUT],
    ["name = 'optimistic-lock'", "blind_rmw", "name = 'counter'\nkeys = 1", CUT],
    [
        "name = 'write-through'",
        "cache_only_write",
        "name = 'append-set'\nkeys = 2",
        "kind = 'eviction'\nat = '1800ms'",
    ],
    ["name = 'crdt'\nobjects = 'register'", "reference", REGISTER, CUT],
    [
        "name = 'last-writer-wins'\n[[guarantee]]\ncode = 'LOST'\norder = 'causal'",
        "wall_clock_lww",
        REGISTER,
        "kind = 'clock-step'\ntarget = { count = 1 }\noffset = '20s'\nat = '700ms'\nfor = '1s'",
    ],
    [
        "name = 'last-writer-wins'\n[[guarantee]]\ncode = 'LOST'\norder = 'causal'",
        "reference",
        "name = 'register'\nmix = { write = 1 }\nkeys = 20\noperations = 100",
        "kind = 'clock-step'\ntarget = { count = 1 }\noffset = '20s'\nat = '100ms'\nfor = '2s'\n[network]\npeer_latency = '600ms'",
    ],
    ["name = 'snapshot-store'", "reference", "name = 'transactions-lists'", CUT],
    [
        "name = 'operator'\n[[guarantee]]\ncode = 'ORPH'\nwithin = '100ms'",
        "two_operators",
        "name = 'cart'",
        CUT,
    ],
    [
        "name = 'audit'",
        "early_rotation",
        REGISTER,
        "kind = 'retention-cut'\nat = '700ms'\nfor = '1s'",
    ],
    [
        "name = 'access'\n[[guarantee]]\ncode = 'AUTHZ'\nbound = '100ms'",
        "no_revocation",
        "name = 'access'\nkeys = 1",
        CUT,
    ],
    ["name = 'serverless'", "reference", "name = 'counter'", CUT],
    ["name = 'regions'", "two_homes", "name = 'counter'", CUT],
    [
        "name = 'schema-migration'\napps = 1\nbake = '100ms'",
        "reference",
        "name = 'register'\nkeys = 50",
        "kind = 'deploy'\ntarget = 'app-1'\nat = '500ms'\n[[fault]]\nkind = 'migration-failure'\nshare = '100%'\nat = '500ms'",
    ],
];

/// A run of two and a half seconds, all of its facts, and the plans of its clients.
fn run(
    [design, variant, workload, fault]: &[&str; 4],
    catalogue: &Catalogue,
) -> (Run, Vec<FactRecord>, Vec<ClientPlan>) {
    let text = format!(
        "title = 't'\nstory = 's'\nhypothesis = 'h'\n[design]\n{design}\n[variants.{variant}]\nexpect = 'valid'\n\
         [workload]\n{workload}\nrate = '80/s'\n[[fault]]\n{fault}\n\
         [phases]\nfaults = '2300ms'\nquiet = '200ms'\nbeyond_model = true\n"
    );
    let scenario = wrack_scenario::read("oracle", &text, &catalogue.names());
    let scenario = scenario.unwrap_or_else(|mistakes| panic!("{mistakes}"));
    let entry = catalogue.of(&scenario);
    let promises = promises(&scenario, entry);
    let variant = scenario.variants.last().unwrap();
    let request =
        RunRequest::new(wrack_runner::Case { scenario: &scenario, design: entry, variant }, 1);
    let record = request.execute();
    let facts = record.recording.facts.clone();
    (
        describe(&request, judge(&request, &promises, record)),
        facts,
        client_plans(&request, &[NodeId(0)], &[]),
    )
}

#[test]
fn every_metric_agrees_with_its_oracle() {
    let catalogue = Catalogue::builtin();
    let (mut differences, mut numbers) = (Vec::new(), BTreeMap::<&str, BTreeSet<u64>>::new());
    for (run, facts, plans) in RUNS.iter().map(|parts| run(parts, &catalogue)) {
        let sources = MetricSources::new(&run, &facts);
        // Failovers and recoveries are tested with synthetic services, and only running systems settle.
        let all = ALL.iter().filter(|info| {
            ![MetricId::FailoverTime, MetricId::Recovery, MetricId::SettlingTime]
                .contains(&info.id())
        });
        // These metrics are compared with values that follow from theory, in tests of their own.
        let by_theory = [
            MetricId::BudgetSpent,
            MetricId::DrainTime,
            MetricId::QueueLength,
            MetricId::SlowRequests,
            MetricId::Throughput,
            MetricId::TimeToAlert,
            MetricId::Utilisation,
        ];
        let all = all.filter(|info| !by_theory.contains(&info.id()));
        for (info, quantile) in all.flat_map(|info| [(info, 500_000), (info, 950_000)]) {
            let objective = Objective {
                deadline_ns: Some(DEADLINE_NS),
                quantile_per_million: quantile,
                ..Objective::new(info.id(), Bound::AtMostCount(0))
            };
            let measured = observe(&objective, &run, &sources).measured(false);
            let measured = measured.filter(|one| one.events > 0).map(|one| one.number);
            let oracle =
                Oracle { run: &run, facts: &facts, quantile, plans: &plans }.number(info.id());
            // Histograms round a time up, by at most a hundredth.
            let slack = if matches!(info.kind, ParameterKind::Duration) {
                oracle.unwrap_or(0) / 100 + 1
            } else {
                0
            };
            if measured < oracle || measured > oracle.map(|oracle| oracle + slack) {
                let (design, variant) = (&run.design, &run.variant);
                differences.push(format!(
                    "{} of {design} {variant} at {quantile}: {measured:?}, oracle {oracle:?}",
                    info.name
                ));
            }
            // These figures are not those of all samples: one subtracts lost writes, and two are levels at one time.
            let is_fold = ![MetricId::WriteSuccess, MetricId::Backlog, MetricId::ReconcilerBacklog]
                .contains(&info.id());
            if let Some((samples, figure)) =
                sources.samples(&objective).zip(measured).filter(|_| is_fold)
            {
                let drawn = samples.figure_of(&samples.values).unwrap();
                if drawn.abs_diff(figure) > slack.max(1) {
                    differences
                        .push(format!("{} of {}: {figure}, drawn {drawn}", info.name, run.design));
                }
            }
            numbers.entry(info.name).or_default().extend(oracle);
        }
    }
    let trivial = numbers.iter().filter(|(_, numbers)| numbers.iter().all(|one| *one == 0));
    differences.extend(trivial.map(|(name, _)| format!("no run tests {name}")));
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}
