//! Decides which panics of hosts are anomalies: those that nobody handles.
//!
//! tokio says nothing about the panic of a task that is never joined. So a panic's payload is replaced by a [`Followed`]
//! one, and the place at which that is dropped tells whether any code of the service has received it. Where payloads cannot
//! be replaced, every panic counts.

use std::any::Any;
use std::backtrace::Backtrace;
use std::cell::Cell;
use std::panic::{self, PanicHookInfo};
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Once};

use tokio::task;

use crate::Runtime;
use crate::context::{Context, lock};

/// The functions and types by which tokio drops the result of a task.
const DROPS_OF_RESULTS: [&str; 3] = ["task::core::Stage", "set_stage", "drop_future_or_output"];

thread_local! {
    /// The flag of the panic that the hook has just seen.
    static LATEST: Cell<Option<Arc<AtomicBool>>> = const { Cell::new(None) };
}

pub(crate) struct Panic {
    pub ns: u64,
    pub host: Option<usize>,
    /// Its text, followed by its place in the source.
    pub message: String,
    /// Whether the engine's own code has panicked, because the service has reached one of its limits.
    pub is_of_engine: bool,
    pub is_handled: Arc<AtomicBool>,
}

/// The payload of a panic while it unwinds, and while a `JoinError` holds it.
struct Followed {
    is_handled: Arc<AtomicBool>,
    /// The task that unwinds.
    task: Option<task::Id>,
}

/// Records the panics of hosts from now on, instead of printing them.
pub(crate) fn install_hook() {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let before = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            let panic_of_engine = info.location().is_some_and(|place| is_in_engine(place.file()));
            match Context::current() {
                Some(context) if wrack_clock::current_host().is_some() || panic_of_engine => {
                    record(&context, info, panic_of_engine)
                }
                _ => before(info),
            }
        }));
    });
}

fn is_in_engine(file: &str) -> bool {
    ["/turmoil-0.", "/madsim-0."].iter().any(|folder| file.contains(folder))
}

fn record(context: &Context, info: &PanicHookInfo<'_>, is_of_engine: bool) {
    if context.is_crashing.load(Relaxed) {
        return;
    }
    let text = info.payload_as_str().unwrap_or("a value that is not a text").replace('\n', " ");
    if let Some(missing) = wrack_clock::current_host().zip(missing_feature(&text)) {
        let _ = context.missing_feature.set(missing);
    }
    let place = info.location().map(|place| format!(" ({}:{})", place.file(), place.line()));
    let is_handled = Arc::new(AtomicBool::new(false));
    LATEST.set(Some(Arc::clone(&is_handled)));
    lock(&context.panics).push(Panic {
        ns: context.now_ns.load(Relaxed),
        host: wrack_clock::current_host(),
        message: text + &place.unwrap_or_default(),
        is_of_engine,
        is_handled,
    });
}

/// What a host has asked for, if tokio has panicked with this text because a simulated runtime lacks it.
fn missing_feature(text: &str) -> Option<String> {
    let has_no_driver = text.contains("IO is disabled") || text.contains("no signal driver");
    let stack = || wrack_clock::outside(|| Backtrace::force_capture().to_string());
    // The second wording is that of tokio 1.54 and earlier.
    let is_blocking = text.contains("cannot call `block_in_place`")
        || text.contains("only when running on the multi-threaded runtime");
    let (call, advice) = if is_blocking {
        ("`block_in_place`", "Use `spawn_blocking`")
    } else if !has_no_driver {
        return None;
    } else if text.contains("signal") || stack().contains("tokio::signal") {
        ("`tokio::signal`", "Import signals from `wrack_io::signal`")
    } else {
        ("tokio's I/O driver", "Import sockets and signals from `wrack_io`")
    };
    Some(format!(
        "used {call}, which the simulation does not have. {advice}, or test the unmodified binary in virtual time"
    ))
}

/// The payload with which a panic goes on. Only texts are replaced, because a program may downcast its own types.
pub(crate) fn follow(context: &Context, mut payload: Box<dyn Any + Send>) -> Box<dyn Any + Send> {
    // madsim has no task ids, and gives every panic that leaves a task to its caller.
    let task = task::try_id().filter(|_| context.runtime == Runtime::Turmoil);
    if let Some(followed) = payload.downcast_mut::<Followed>() {
        followed.task = task;
        return payload;
    }
    match LATEST.take() {
        Some(is_handled) if payload.is::<String>() || payload.is::<&str>() => {
            is_handled.store(true, Relaxed);
            Box::new(Followed { is_handled, task })
        }
        _ => payload,
    }
}

/// Notes that a panic has reached the engine.
#[cfg(madsim)]
pub(crate) fn not_handled(payload: &(dyn Any + Send)) {
    if let Some(followed) = payload.downcast_ref::<Followed>() {
        followed.is_handled.store(false, Relaxed);
    }
}

impl Drop for Followed {
    /// tokio drops an unread result in the name of the task that panicked. A `catch_unwind` in that task does so too, and only
    /// the stack tells the two apart.
    fn drop(&mut self) {
        if self.task.is_none() || task::try_id() != self.task {
            return;
        }
        let stack = wrack_clock::outside(|| Backtrace::force_capture().to_string());
        if !stack.contains("tokio") || DROPS_OF_RESULTS.iter().any(|name| stack.contains(name)) {
            self.is_handled.store(false, Relaxed);
        }
    }
}
