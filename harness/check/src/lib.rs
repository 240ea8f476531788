//! Records operations in any Rust test, and checks them for linearizability.
//!
//! ```
//! # let store = std::sync::Mutex::new(None);
//! let history = wrack_check::History::new();
//!
//! let write = history.invoke(0, "write", "x", 1);
//! *store.lock().unwrap() = Some(1);
//! write.ok(());
//!
//! let read = history.invoke(1, "read", "x", ());
//! read.ok(*store.lock().unwrap());
//!
//! history.check("register").assert_ok();
//! ```
//!
//! Call [`History::invoke`] before you send a request, and end the [`Call`] after its response. A clone of a history is the
//! same history, so threads, tokio tasks, turmoil hosts and madsim nodes can share it. Only the order of these calls matters.
//!
//! | the client has | you call | the operation |
//! |---|---|---|
//! | a response | [`Call::ok`] | took effect once, between the two calls |
//! | a definite refusal | [`Call::fail`] | had no effect |
//! | a timeout, or a broken connection | nothing: drop the call | may take effect at any later time, or never |
//!
//! [`History::check`] takes the name of a built-in model, and [`History::check_object`] your own [`Object`].

#![warn(missing_docs)]

mod history;
mod judge;
mod object;
mod report;
mod value;

pub use history::{Call, History};
pub use object::{Object, Specification};
pub use report::Report;
pub use value::IntoValue;
pub use wrack_history::{Value, Verdict};

#[cfg(test)]
mod tests;

#[cfg(doctest)]
#[doc = include_str!(concat!("../", env!("CARGO_PKG_README")))]
struct ManualPage;
