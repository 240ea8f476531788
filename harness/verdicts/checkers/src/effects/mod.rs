//! Guarantees about the effects of operations: none is missing, lost, duplicated or out of order.

pub(crate) mod duplicate;
pub(crate) mod lost;
pub(crate) mod lost_update;
pub(crate) mod missing;
pub(crate) mod order;
mod reporters;
