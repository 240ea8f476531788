//! Guarantees of one kind of object: counters, logs, queues, sets, watches and generators of identifiers.

pub(crate) mod counter_bounds;
pub(crate) mod log;
pub(crate) mod queue;
pub(crate) mod set_full;
pub(crate) mod unique_ids;
pub(crate) mod watch;
