//! A front end with one lasting connection to its store, under faults of the network.

use std::cell::RefCell;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::{Instant, interval};
use wrack::Host;
use wrack_io::net::UdpSocket;

use crate::store::{self, Scenario, Sets, assert_valid, service};

const MS: u64 = 1_000_000;

service!(hosts: ["store", "front"], variants: []);

async fn start(host: Host) -> io::Result<()> {
    let socket = UdpSocket::bind("0.0.0.0:7001").await?;
    if host.name == "store" {
        tokio::spawn(async move {
            let mut sent_ms = [0; 8];
            while socket.recv_from(&mut sent_ms).await.is_ok() {
                tracing::info!("{}", u64::from_le_bytes(sent_ms));
            }
        });
        let sets = Rc::new(RefCell::new(Sets::default()));
        return store::serve(async move |line| sets.borrow_mut().execute(&line)).await;
    }
    tokio::spawn(async move {
        let booted = Instant::now();
        let mut heartbeats = interval(Duration::from_millis(10));
        loop {
            let now_ms = (heartbeats.tick().await - booted).as_millis() as u64;
            socket.send_to(&now_ms.to_le_bytes(), "store:7001").await.unwrap();
        }
    });
    // It never connects again, so any segment that is lost for good makes it hang.
    let connection = Rc::new(Mutex::new(store::connect("store").await?));
    store::serve(async move |line| store::ask(&mut *connection.lock().await, &line).await.unwrap())
        .await
}

fn with_fault(settings: &str) -> wrack::Run {
    let sections = format!(
        "network.peer_latency = '1ms'\nphases = {{ faults = '600ms', quiet = '1500ms', beyond_model = true }}\n[[fault]]\nat = '200ms'\nfor = '300ms'\n{settings}"
    );
    Scenario::new("reference", &sections).run::<Tested>()
}

/// When each heartbeat was sent, and when it arrived.
fn heartbeats_ms(run: &wrack::Run) -> Vec<(u64, u64)> {
    let sent_ms = |text: &str| text.rsplit(' ').next().unwrap().parse().unwrap();
    run.picture.logs.iter().map(|line| (sent_ms(line.output().unwrap()), line.ns / MS)).collect()
}

#[test]
fn tcp_survives_a_partition_and_datagrams_do_not() {
    let run = with_fault("kind = 'partition'\ntarget = 'store'");
    assert_valid(&run);
    assert!(run.faults[0].effect > 30, "{:?}", run.faults);
    // The first lost segment is sent again after 200 ms and after 400 ms more.
    let served = run
        .history
        .operations
        .iter()
        .filter(|operation| operation.is_ok())
        .map(|operation| operation.complete.ns / MS);
    let first_ms = served.filter(|ms| *ms > 220).min().unwrap();
    assert!(first_ms >= 800, "{first_ms}");
    let heartbeats = heartbeats_ms(&run);
    assert!(heartbeats.iter().all(|(sent_ms, _)| !(200..500).contains(sent_ms)), "{heartbeats:?}");
    assert!(heartbeats.iter().any(|(sent_ms, _)| *sent_ms == 500), "{heartbeats:?}");
}

#[test]
fn tcp_survives_loss_reordering_and_a_cut_in_one_direction() {
    for fault in [
        "kind = 'loss'\nshare = '20%'",
        "kind = 'reorder'",
        "kind = 'partition'\ntarget = 'store'\ndirection = 'out'",
    ] {
        assert_valid(&with_fault(fault));
    }
}

#[test]
fn messages_take_the_latency_of_the_scenario() {
    let run =
        Scenario::new("reference", "network = { peer_latency = '3ms', client_latency = '20ms' }")
            .run::<Tested>();
    assert!(heartbeats_ms(&run).iter().all(|(sent_ms, arrived_ms)| arrived_ms - sent_ms == 3));
    // A connection request, the request and the response, with a round trip to the store.
    let served = run.history.operations.iter().filter(|operation| operation.is_ok());
    let fastest_ms =
        served.map(|operation| (operation.complete.ns - operation.invoke.ns) / MS).min().unwrap();
    assert!((66..=68).contains(&fastest_ms), "{fastest_ms}");
}
