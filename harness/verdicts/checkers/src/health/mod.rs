//! Whether a system keeps working: progress, recovery, exits of members and its own assertions.

pub(crate) mod assertion;
pub(crate) mod exits;
pub(crate) mod goodput;
pub(crate) mod liveness;
