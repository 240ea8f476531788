//! Ctrl-C and SIGTERM. A command that may have faults to heal also handles SIGHUP and SIGQUIT.
//!
//! A second signal changes nothing, so an impatient Ctrl-C cannot cut the healing short.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock, Once};
use std::thread;
use std::time::Duration;

use signal_hook::consts::{SIGINT, SIGTERM};

use crate::exit::{Exit, Failure, exit_now};

/// The time within which a thread that waits notices a signal.
pub const NOTICED_WITHIN: Duration = Duration::from_millis(50);
/// The time that a command has after a signal to write what it has. Then the process ends, whatever it waits for.
const GRACE: Duration = Duration::from_secs(10);

static HAS_ARRIVED: LazyLock<Arc<AtomicBool>> = LazyLock::new(Arc::default);
static LISTENING: Once = Once::new();
static HAS_FAULTS_TO_HEAL: AtomicBool = AtomicBool::new(false);

/// Announces that runs will inject faults which outlive the process.
pub fn protect_live_system() {
    HAS_FAULTS_TO_HEAL.store(true, Ordering::Relaxed);
    if LISTENING.is_completed() {
        listen();
    }
}

/// From now on, a signal does not end the process at once.
#[expect(
    clippy::disallowed_methods,
    reason = "the thread does no work, and people wait in real time"
)]
pub(super) fn listen() {
    #[cfg(unix)]
    if HAS_FAULTS_TO_HEAL.load(Ordering::Relaxed) {
        listen_to_terminal();
    }
    LISTENING.call_once(|| {
        register(SIGINT);
        register(SIGTERM);
        thread::spawn(|| {
            while !has_arrived() {
                thread::sleep(NOTICED_WITHIN);
            }
            if HAS_FAULTS_TO_HEAL.load(Ordering::Relaxed) {
                // A blocked terminal must not delay the healing.
                thread::spawn(|| {
                    thread::sleep(Duration::from_secs(1));
                    errln!("stopping: Wrack heals all active faults before it exits");
                });
            }
            #[cfg(feature = "systems")]
            wrack_cluster::launcher::healing::heal_all();
            thread::sleep(GRACE);
            exit_now(Exit::Interrupted, "interrupted before all results were written");
        });
    });
}

fn register(signal: i32) {
    signal_hook::flag::register(signal, Arc::clone(&HAS_ARRIVED))
        .expect("the signal can be handled");
}

/// Handles Ctrl-\ and, except under `nohup`, a hangup.
#[cfg(unix)]
fn listen_to_terminal() {
    static REGISTERED: Once = Once::new();
    REGISTERED.call_once(|| {
        register(signal_hook::consts::SIGQUIT);
        // Safe Rust cannot ask whether a signal is ignored, but a child inherits that setting.
        let probe = std::process::Command::new("/bin/sh").args(["-c", "kill -s HUP $$"]).output();
        if !probe.is_ok_and(|probe| probe.status.success()) {
            register(signal_hook::consts::SIGHUP);
        }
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
