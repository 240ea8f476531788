//! The results of a run as text, for terminals and for messages of failing tests.
//!
//! HTML pages and exports use the same texts. This crate is separate so that tests need no plotting.

pub mod account;
pub mod asserted;
pub mod calls;
pub mod capacity;
pub mod cause;
pub mod cluster;
pub mod diagram;
pub mod disk;
pub mod document;
pub mod errors;
pub mod extent;
pub mod fact;
pub mod fault;
pub mod gauge;
pub mod headline;
pub mod human;
pub mod log;
pub mod members;
pub mod note;
pub mod objective;
pub mod operation;
pub mod order;
pub mod running;
pub mod slice;
pub mod stack;
mod story;
pub mod summary;
pub mod tcp;
pub mod test_suite;
pub mod text;
pub mod timers;
pub mod traffic;
pub mod trail;

pub use human::Links;
