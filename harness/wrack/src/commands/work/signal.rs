//! Ctrl-C and SIGTERM. A hangup keeps its usual effect, so that `nohup` works.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock, Once};
use std::thread;
use std::time::Duration;

use signal_hook::consts::{SIGINT, SIGTERM};

use crate::exit::{Exit, Failure};

/// The time within which a thread that waits notices a signal.
pub const NOTICED_WITHIN: Duration = Duration::from_millis(50);
/// The time that a command has after a signal to write what it has. Then the process ends, whatever it waits for.
const GRACE: Duration = Duration::from_secs(10);

static HAS_ARRIVED: LazyLock<Arc<AtomicBool>> = LazyLock::new(Arc::default);

/// From now on, a signal does not end the process at once.
#[expect(
    clippy::disallowed_methods,
    reason = "the thread does no work, and people wait in real time"
)]
pub(super) fn listen() {
    static LISTENING: Once = Once::new();
    LISTENING.call_once(|| {
        for signal in [SIGINT, SIGTERM] {
            signal_hook::flag::register(signal, Arc::clone(&HAS_ARRIVED))
                .expect("these signals can be handled");
        }
        thread::spawn(|| {
            while !has_arrived() {
                thread::sleep(Duration::from_secs(1));
            }
            thread::sleep(GRACE);
            anstream::eprintln!("interrupted before all results were written");
            std::process::exit(Exit::Interrupted as i32);
        });
    });
}

pub fn has_arrived() -> bool {
    HAS_ARRIVED.load(Ordering::Relaxed)
}

/// Errors: a signal has arrived.
pub fn verify_none() -> Result<(), Failure> {
    match has_arrived() {
        true => Err(Failure::new(Exit::Interrupted, "interrupted")),
        false => Ok(()),
    }
}
