#![expect(clippy::disallowed_methods, clippy::disallowed_types, reason = "they are what is tested")]

use std::any::Any;
use std::collections::HashSet;
use std::path::Path;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::mpsc;
use std::time::{Duration, Instant};

use crate::{Machine, Owner, Target};

struct HasJournal;

impl Owner for HasJournal {
    fn thread_started(&self, _: usize) {}

    fn has_file(&self, _: usize, path: &Path) -> bool {
        path.ends_with("journal")
    }

    fn panic_raised(&self, _: Box<dyn Any + Send>) -> Box<dyn Any + Send> {
        Box::new(7_u8)
    }

    fn exit_called(&self, _: usize, status: i32) -> i32 {
        status
    }
}

/// Runs `work` as the only host of a machine, on a new thread.
fn on_host<R: Send + 'static>(seed: u64, work: impl FnOnce(&Machine) -> R + Send + 'static) -> R {
    crate::link();
    let run = move || {
        let machine = Machine::new(1, seed, Box::new(HasJournal));
        let _attached = machine.attach();
        assert!(machine.take_control_of_time() && machine.has_wall_clock());
        crate::set_current_host(Some(0));
        work(&machine)
    };
    std::thread::spawn(run).join().unwrap()
}

#[test]
fn the_order_of_a_hash_set_follows_the_seed() {
    let order = |seed| on_host(seed, |_| Vec::from_iter(HashSet::<u32>::from_iter(0..50)));
    assert_eq!(order(1), order(1));
    assert_ne!(order(1), order(2));
}

#[test]
fn sleeps_timeouts_and_busy_loops_take_simulated_time() {
    let hour = Duration::from_secs(3_600);
    let elapsed = on_host(0, move |_| {
        let began = Instant::now();
        std::thread::sleep(hour);
        let (_sender, receiver) = mpsc::channel::<()>();
        receiver.recv_timeout(hour).unwrap_err();
        while began.elapsed() < 2 * hour + Duration::from_millis(3) {}
        began.elapsed()
    });
    assert_eq!(elapsed, 2 * hour + Duration::from_millis(3));
}

#[test]
fn the_threads_of_tokio_take_turns_in_the_order_of_their_sleeps() {
    let order = on_host(0, |machine| {
        let (sender, receiver) = mpsc::channel();
        for seconds in [30, 10, 20] {
            let sender = sender.clone();
            let work = move || {
                std::thread::sleep(Duration::from_secs(seconds));
                sender.send(seconds).unwrap();
            };
            std::thread::Builder::new().name("tokio-rt-worker".into()).spawn(work).unwrap();
        }
        let order = Vec::from_iter(receiver.iter().take(3));
        assert!(machine.escape().is_none());
        order
    });
    assert_eq!(order, [10, 20, 30]);
}

#[test]
fn real_files_sockets_threads_and_processes_are_escapes_and_reading_a_real_file_is_none() {
    let escape_of = |work: fn() -> bool| {
        on_host(0, move |machine| (work(), machine.escape().map(|escape| escape.call)))
    };
    assert_eq!(escape_of(|| std::fs::read("/proc/self/status").is_ok()), (true, None));
    assert_eq!(escape_of(|| std::fs::write("/dev/null", "x").is_ok()), (true, None));
    assert_eq!(escape_of(|| std::fs::write("escaped", "x").is_ok()), (false, Some("open")));
    assert_eq!(escape_of(|| std::fs::create_dir("escaped").is_ok()), (false, Some("mkdir")));
    assert_eq!(escape_of(|| Path::new("/journal").exists()), (false, Some("statx")));
    assert_eq!(
        escape_of(|| std::net::TcpListener::bind("127.0.0.1:0").is_ok()),
        (false, Some("socket"))
    );
    assert_eq!(
        escape_of(|| std::process::Command::new("true").status().is_ok()),
        (false, Some("posix_spawnp"))
    );
    assert!(on_host(0, |machine| {
        std::thread::spawn(|| ()).join().unwrap();
        machine.escape().is_some_and(|escape| escape.target == Target::Thread)
    }));
}

#[test]
fn the_owner_sees_the_payload_of_a_panic() {
    let payload = on_host(0, |_| {
        std::panic::catch_unwind(|| std::panic::resume_unwind(Box::new("text"))).unwrap_err()
    });
    assert_eq!(payload.downcast_ref::<u8>(), Some(&7));
}

#[test]
fn a_counter_is_found_by_its_increments() {
    static COUNTER: AtomicU32 = AtomicU32::new(1);
    let found = crate::find_counter(|| _ = COUNTER.fetch_add(1, Ordering::Relaxed));
    assert!(std::ptr::eq(found.unwrap(), &COUNTER));
}
