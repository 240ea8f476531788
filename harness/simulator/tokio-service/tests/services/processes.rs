//! A store that exits, waits for signals, or keeps its data where no crash reaches it.

use std::cell::RefCell;
use std::io;
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{LazyLock, Mutex};
use std::time::Duration;

use tokio::io::AsyncWriteExt;
use wrack::{Fact, Host, Verdict};
use wrack_io::fs;
use wrack_io::signal::{self, unix};

use crate::store::{self, Scenario, Sets, assert_valid, service, violates};

service!(hosts: ["store"], variants: ["cannot_recover", "tokio_signal", "blocks_in_place", "in_a_static", "in_a_thread_local", "starts_only_once", "starts_slowly"]);

static SETS: LazyLock<Mutex<Sets>> = LazyLock::new(Mutex::default);
static HAS_STARTED: AtomicBool = AtomicBool::new(false);

thread_local! {
    static LOCAL_SETS: RefCell<Sets> = RefCell::default();
}

async fn start(host: Host) -> io::Result<()> {
    match host.cluster.variant.as_str() {
        "in_a_static" => {
            return store::serve(async |line| SETS.lock().unwrap().execute(&line)).await;
        }
        "in_a_thread_local" => {
            return store::serve(async |line| {
                LOCAL_SETS.with_borrow_mut(|sets| sets.execute(&line))
            })
            .await;
        }
        "starts_only_once" if HAS_STARTED.swap(true, Ordering::Relaxed) => {
            std::future::pending().await
        }
        "starts_slowly" => tokio::time::sleep(Duration::from_secs(3)).await,
        "tokio_signal" => tokio::signal::ctrl_c().await?,
        "blocks_in_place" => tokio::task::block_in_place(|| ()),
        "cannot_recover" if fs::try_exists("/journal").await? => {
            return Err(io::Error::other("the journal is locked"));
        }
        _ => {}
    }
    let mut terminate = unix::signal(unix::SignalKind::terminate())?;
    tokio::select! {
        result = serve_until_a_sync_fails() => result,
        result = signal::ctrl_c() => result,
        _ = terminate.recv() => Ok(()),
    }
}

async fn serve_until_a_sync_fails() -> io::Result<()> {
    let file = fs::OpenOptions::new().create(true).append(true).open("/journal").await?;
    let mut sets = Sets::default();
    fs::read_to_string("/journal").await?.lines().for_each(|line| _ = sets.execute(line));
    file.sync_all().await?;
    fs::sync_dir("/").await?;
    let (errors, mut first_error) = tokio::sync::mpsc::unbounded_channel();
    let state = Rc::new(tokio::sync::Mutex::new((file, sets)));
    let serving = store::serve(async move |line| {
        let (file, sets) = &mut *state.lock().await;
        if line.starts_with("add") {
            file.write_all(format!("{line}\n").as_bytes()).await.unwrap();
            if let Err(error) = file.sync_data().await {
                errors.send(error).unwrap();
                tokio::time::sleep(Duration::from_secs(60)).await;
            }
        }
        sets.execute(&line)
    });
    tokio::select! {
        result = serving => result,
        Some(error) = first_error.recv() => Err(error),
    }
}

const FAILING_SYNCS: &str = "phases = { faults = '600ms', quiet = '4s', beyond_model = true }\n\
    fault = [{ kind = 'disk-error', target = 'store', at = '200ms', for = '200ms' }]";

#[test]
fn a_host_that_exits_after_a_fault_is_started_again_and_a_signal_never_arrives() {
    let run = Scenario::new("reference", FAILING_SYNCS).run::<Tested>();
    assert_valid(&run);
    assert!(run.facts.iter().any(|record| record.fact == Fact::Booted { boot: 1 }));
}

#[test]
fn a_host_that_keeps_exiting_after_the_faults_is_an_anomaly() {
    let run = Scenario::new("cannot_recover", FAILING_SYNCS).run::<Tested>();
    assert!(violates(&run, "ASSERT"));
    let words = "kept exiting after the faults had ended: the journal is locked";
    assert!(run.anomalies().any(|anomaly| anomaly.to_string().contains(words)));
}

#[test]
fn what_the_simulation_cannot_test_gives_no_verdict_and_is_named() {
    for (variant, words) in [
        ("tokio_signal", "store used `tokio::signal`, which the simulation does not have"),
        ("blocks_in_place", "store used `block_in_place`"),
        ("in_a_static", "keeps data outside of its hosts"),
        // The second run inherits the data of the first.
        ("in_a_static", "keeps data outside of its hosts"),
        ("in_a_thread_local", "keeps data outside of its hosts"),
        ("starts_only_once", "may keep state in a `static`"),
    ] {
        let run = Scenario::new(variant, "").run::<Tested>();
        assert_eq!(run.verdict, Verdict::Unknown, "{variant}");
        assert!(run.doubts[0].contains(words), "{variant}: {:?}", run.doubts);
    }
}

#[test]
fn a_service_that_starts_slowly_is_not_suspected_of_state_in_a_static() {
    let phases = "phases = { faults = '4s', quiet = '1s', beyond_model = true }";
    assert_valid(&Scenario::new("starts_slowly", phases).run::<Tested>());
}
