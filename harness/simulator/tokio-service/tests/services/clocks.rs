//! A host that logs its clocks every 10 ms, under faults of time.
#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::cell::RefCell;
use std::io;
use std::rc::Rc;
use std::time::{Duration, Instant, SystemTime};

use wrack::Host;

use crate::store::{self, Scenario, Sets, assert_valid, service};

service!(hosts: ["store"], variants: []);

async fn start(_: Host) -> io::Result<()> {
    let began = Instant::now();
    let wall_began = SystemTime::now();
    tokio::spawn(async move {
        loop {
            tokio::time::sleep(Duration::from_millis(10)).await;
            assert_eq!(tokio::time::Instant::now().into_std(), Instant::now());
            tracing::info!(
                "{} {}",
                began.elapsed().as_millis(),
                wall_began.elapsed().unwrap().as_millis()
            );
        }
    });
    let sets = Rc::new(RefCell::new(Sets::default()));
    store::serve(async move |line| sets.borrow_mut().execute(&line)).await
}

/// The true time of each log line with the two clocks of its host, under a fault from 205 to 505 ms.
fn readings_ms(fault: &str) -> Vec<[u64; 3]> {
    let run = Scenario::new(
        "reference",
        &format!("[[fault]]\ntarget = 'store'\nat = '205ms'\nfor = '300ms'\n{fault}"),
    )
    .run::<Tested>();
    assert_valid(&run);
    let reading = |line: &wrack_history::event::LogLine| {
        let mut numbers = line.output().unwrap().rsplit(' ').map(|word| word.parse().unwrap());
        let wall_ms = numbers.next().unwrap();
        [line.ns / 1_000_000, numbers.next().unwrap(), wall_ms]
    };
    run.picture.logs.iter().map(reading).collect()
}

fn first_after(readings: &[[u64; 3]], ms: u64) -> [u64; 3] {
    *readings.iter().find(|[true_ms, ..]| *true_ms > ms).unwrap()
}

#[test]
fn a_paused_host_runs_nothing_and_its_timers_fire_when_it_resumes() {
    let readings = readings_ms("kind = 'pause'");
    assert_eq!(first_after(&readings, 195), [200, 200, 200]);
    assert_eq!(first_after(&readings, 200), [505, 505, 505]);
    assert_eq!(first_after(&readings_ms("kind = 'pause'\nclock = 'stops'"), 200), [510, 210, 210]);
}

#[test]
fn a_drifting_clock_gains_or_loses_its_share_of_the_time() {
    for (rate, expected_ms) in [(200_000, 60), (-200_000, -60)] {
        let [true_ms, monotonic_ms, _] =
            first_after(&readings_ms(&format!("kind = 'drift'\nppm = {rate}")), 520);
        assert!(
            (monotonic_ms as i64 - true_ms as i64 - expected_ms).abs() <= 1,
            "{rate}: {monotonic_ms} at {true_ms}"
        );
    }
}

#[test]
fn a_clock_step_moves_only_the_wall_clock() {
    let readings = readings_ms("kind = 'clock-step'\noffset = '30s'");
    assert_eq!(first_after(&readings, 205), [210, 210, 30_210]);
}
