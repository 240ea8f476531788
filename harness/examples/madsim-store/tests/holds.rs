//! Connects the store to Wrack, and tests it with and without its bugs.
#![cfg(madsim)]

use std::error::Error;
use std::io;
use std::sync::Arc;

use madsim_store::Config;
use wrack::{
    DesignInfo, Host, Reply, Request, Service, SmolStr, Tolerance, Trial, Value, VariantInfo,
};

struct Store;

impl Service for Store {
    const INFO: &'static DesignInfo = &DesignInfo {
        name: "madsim-store",
        title: "A register store with a primary and a backup",
        variants: &[
            VariantInfo { name: "reference", doc: "As described.", broken: false },
            VariantInfo::broken("skips_sync", "The store answers without syncing its journal."),
            VariantInfo::broken(
                "backup_serves_reads",
                "The backup serves reads, although it can miss writes.",
            ),
        ],
        functions: &["read", "write"],
        guarantees: &["assertions", "linearizable", "liveness"],
        tolerates: &Tolerance::any(["crash", "partition", "pause"]),
        nodes: |_| vec!["primary".into(), "backup".into()],
        ..DesignInfo::BLANK
    };

    async fn start(host: Host) -> Result<(), Box<dyn Error>> {
        let config = Config {
            is_backup: host.name == "backup",
            skips_sync: host.cluster.variant == "skips_sync",
            backup_serves_reads: host.cluster.variant == "backup_serves_reads",
        };
        Ok(madsim_store::serve(config).await?)
    }

    async fn call(host: SmolStr, request: Arc<Request>) -> io::Result<Reply> {
        let line = match request.function.as_str() {
            "write" => format!("write {} {}", request.key, request.argument),
            _ => format!("read {}", request.key),
        };
        let answer = madsim_store::ask(&host, &line).await?;
        Ok(Reply::Ok(answer.parse().map_or(Value::Nil, Value::Integer)))
    }
}

fn outages() -> Trial {
    wrack::scenario("scenarios/outages.toml").madsim_service::<Store>().seeds(0..3)
}

#[test]
fn the_store_survives_a_crash_a_partition_and_a_pause() {
    outages().assert_ok();
}

#[test]
fn each_bug_is_found() {
    outages().variant("skips_sync").assert_ok();
    outages().variant("backup_serves_reads").assert_ok();
}

#[test]
fn a_cause_claims_nothing_about_messages_which_madsim_hides() {
    let path = format!("{}/expects-valid.toml", env!("CARGO_TARGET_TMPDIR"));
    let scenario = include_str!("../scenarios/outages.toml");
    std::fs::write(&path, scenario.replace("\"linearizable\"", "\"valid\"")).unwrap();
    let trial = wrack::scenario(path).madsim_service::<Store>().variant("backup_serves_reads");
    let message = trial.seed(0).outcome().unwrap_err();
    assert!(message.contains("cause: backup"), "{message}");
    assert!(!message.contains("without hearing"), "{message}");
}

#[test]
fn a_seed_repeats_and_its_result_has_the_logs() {
    let [one, other] = [outages(), outages().seed(0)].map(|trial| trial.runs().remove(0));
    assert_eq!(one.engine, "madsim");
    assert_eq!(one.history, other.history);
    let mut logs = one.picture.logs.iter().filter_map(|line| line.output());
    assert!(logs.any(|line| line.contains("the backup has missed a write")));
}
