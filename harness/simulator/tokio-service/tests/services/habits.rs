//! What ordinary Rust programs do: it repeats, or it is reported.

use std::cell::RefCell;
use std::collections::HashSet;
use std::io;
use std::rc::Rc;
use std::time::{Duration, Instant};

use tokio::sync::{mpsc, oneshot};
use tokio::task::{spawn_blocking, yield_now};
use tokio::time::sleep;
use wrack::{Host, Verdict};

use crate::store::{self, Scenario, Sets, assert_valid, service, violates};

service!(hosts: ["store"], variants: [
    "exit", "hash_set", "select", "old_getrandom", "new_getrandom", "seed", "blocking", "worker", "spin", "logs",
    "joined_panic", "caught_panic", "detached_panic", "resumed_panic", "writes_hang", "writes_fail",
    "real_file", "missed_import", "real_socket", "thread", "busy", "deadlock"
]);

async fn start(host: Host) -> io::Result<()> {
    let (jobs, mut queue) = mpsc::unbounded_channel::<oneshot::Sender<()>>();
    let work = move || {
        while let Some(job) = queue.blocking_recv() {
            let _ = job.send(());
        }
    };
    match host.cluster.variant.as_str() {
        "worker" => drop(spawn_blocking(work)),
        "thread" => drop(std::thread::Builder::new().name("worker".into()).spawn(work)),
        "exit" => std::process::exit(0),
        "real_file" => tokio::fs::write("escaped", "").await?,
        "missed_import" => {
            wrack_io::fs::write("/journal", "").await?;
            drop(tokio::fs::read("/journal").await);
        }
        "real_socket" => drop(tokio::net::TcpListener::bind("127.0.0.1:0").await?),
        "spin" => {
            let end = Instant::now() + Duration::from_millis(3);
            while Instant::now() < end {
                yield_now().await;
            }
        }
        "busy" => loop {
            (0..500).for_each(|_| _ = Instant::now());
            yield_now().await;
        },
        "deadlock" => {
            let (_sender, receiver) = std::sync::mpsc::channel::<()>();
            receiver.recv().unwrap();
        }
        _ => {}
    }
    let sets = Rc::new(RefCell::new(Sets::default()));
    store::serve(async move |line| {
        if host.cluster.variant == "writes_fail" && line.starts_with("add") {
            return "read-only".into();
        }
        let delay_ms = before_answer(&host, &line, &jobs).await;
        sleep(Duration::from_millis(delay_ms % 5)).await;
        sets.borrow_mut().execute(&line)
    })
    .await
}

/// Returns a number that delays the answer, so that the history shows it.
async fn before_answer(
    host: &Host,
    line: &str,
    jobs: &mpsc::UnboundedSender<oneshot::Sender<()>>,
) -> u64 {
    let fail = || panic!("a plug-in failed");
    match host.cluster.variant.as_str() {
        "hash_set" => return HashSet::<u64>::from_iter(0..5).into_iter().next().unwrap(),
        "select" => return tokio::select! { () = async {} => 1, () = async {} => 3 },
        "old_getrandom" => {
            let mut byte = [0];
            getrandom_2::getrandom(&mut byte).unwrap();
            return byte[0].into();
        }
        "new_getrandom" => return getrandom::u64().unwrap(),
        "seed" => return 1 + host.seed() % 4,
        "blocking" => {
            let tasks = [1, 2].map(|ms| {
                spawn_blocking(move || {
                    HashSet::<u64>::from_iter([ms, 4]).into_iter().next().unwrap()
                })
            });
            let [first, second] = tasks;
            return tokio::select! { biased; ms = second => ms.unwrap(), ms = first => ms.unwrap() };
        }
        "worker" => {
            let (job, done) = oneshot::channel();
            jobs.send(job).unwrap();
            done.await.unwrap();
        }
        "logs" => tracing::warn!(line, "a request"),
        "joined_panic" => drop(tokio::spawn(async move { fail() }).await),
        "caught_panic" => drop(std::panic::catch_unwind(fail)),
        "detached_panic" => drop(tokio::spawn(async move { fail() })),
        "resumed_panic" => drop(tokio::spawn(async move {
            std::panic::resume_unwind(spawn_blocking(fail).await.unwrap_err().into_panic())
        })),
        "writes_hang" if line.starts_with("add") => std::future::pending().await,
        _ => {}
    }
    0
}

const CRASH: &str =
    "fault = [{ kind = 'crash', target = 'store', at = '0s', for = '20ms', min_effect = 0 }]";

#[test]
#[cfg(all(target_os = "linux", target_env = "gnu"))]
fn ordinary_rust_repeats_whatever_ran_before_or_runs_beside_it() {
    let unaffected = Scenario::new("reference", CRASH).run::<Tested>();
    for variant in ["hash_set", "select", "old_getrandom", "new_getrandom", "seed", "blocking"] {
        let scenario = Scenario::new(variant, CRASH);
        let beside_another = scenario.trial::<Tested>().seeds(0..2).runs().remove(0);
        let alone = scenario.run::<Tested>();
        assert_valid(&alone);
        assert_eq!(alone.history, beside_another.history, "{variant}");
        assert_eq!(alone.trace_hash, beside_another.trace_hash, "{variant}");
        assert_ne!(alone.history, unaffected.history, "{variant}");
    }
}

#[test]
#[cfg(all(target_os = "linux", target_env = "gnu"))]
fn a_lasting_blocking_task_and_a_short_busy_loop_get_a_verdict() {
    let later_crash = "fault = [{ kind = 'pause', target = 'store', at = '100ms', for = '20ms', min_effect = 0 }]";
    assert_valid(&Scenario::new("worker", later_crash).run::<Tested>());
    assert_valid(&Scenario::new("spin", "").run::<Tested>());
}

#[test]
#[cfg(all(target_os = "linux", target_env = "gnu"))]
fn an_escape_or_a_stall_gives_no_verdict_and_names_the_host_and_the_call() {
    for (variant, words) in [
        ("real_file", "store used the real file escaped by calling `open`"),
        ("missed_import", "store used the real file /journal"),
        ("real_socket", "store used the real network by calling `socket`"),
        ("thread", "store started a real thread by calling `pthread_create`"),
        ("busy", "store has not waited once"),
        ("deadlock", "store stopped simulated time by blocking its thread"),
    ] {
        let run = Scenario::new(variant, "").run::<Tested>();
        assert_eq!(run.verdict, Verdict::Unknown, "{variant}");
        assert!(run.doubts[0].contains(words), "{variant}: {:?}", run.doubts);
    }
    assert!(!std::path::Path::new("escaped").exists());
}

#[test]
#[cfg(all(target_os = "linux", target_env = "gnu"))]
fn only_a_panic_that_nobody_handles_is_an_anomaly() {
    let short = "phases = { faults = '100ms', quiet = '200ms' }";
    for variant in ["joined_panic", "caught_panic"] {
        assert_valid(&Scenario::new(variant, short).run::<Tested>());
    }
    for variant in ["detached_panic", "resumed_panic"] {
        let run = Scenario::new(variant, short).run::<Tested>();
        let explanation = run.anomalies().next().expect(variant).to_string();
        assert!(
            explanation.contains("store panicked") && explanation.contains("a plug-in failed"),
            "{explanation}"
        );
    }
}

#[test]
fn writes_that_hang_violate_liveness_although_reads_work() {
    let run = Scenario::new("writes_hang", "guarantee = [{ code = 'LIVE', within = '400ms' }]")
        .run::<Tested>();
    assert!(violates(&run, "LIVE"), "{:?}", run.judgements);
}

#[test]
fn a_service_that_refuses_every_write_is_not_valid_whatever_the_minimums_are() {
    let run = Scenario::new("writes_fail", "").run::<Tested>();
    assert_eq!(run.verdict, Verdict::Unknown);
    let [doubt] = &run.doubts[..] else { panic!("{:?}", run.doubts) };
    assert!(doubt.contains("writes succeeded") && doubt.ends_with("\"read-only\""), "{doubt}");
}

#[test]
fn the_result_has_the_events_of_tracing_with_host_and_time() {
    let run = Scenario::new("logs", "").run::<Tested>();
    let first = &run.history.operations[0];
    let line = &run.picture.logs[0];
    let text = line.output().unwrap();
    assert!(text.starts_with("WARN services::habits: a request line=\""), "{text}");
    assert_eq!(line.node, 0);
    assert!((first.invoke.ns..first.complete.ns).contains(&line.ns));
}

#[test]
#[cfg(all(target_os = "linux", target_env = "gnu"))]
fn a_host_that_exits_does_not_look_like_a_passed_test() {
    const INNER: &str = "WRACK_TEST_EXITS";
    if std::env::var_os(INNER).is_some() {
        Scenario::new("exit", "").run::<Tested>();
        return;
    }
    let mut command = std::process::Command::new(std::env::current_exe().unwrap());
    let folder = tempfile::tempdir().unwrap();
    command.arg("a_host_that_exits").env(INNER, "").env("TMPDIR", folder.path());
    let output = command.output().unwrap();
    assert_eq!(output.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&output.stderr).contains("store called `exit(0)` at 0.000 s"));
}
