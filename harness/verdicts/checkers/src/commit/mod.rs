//! Atomic commitment: transactions and sagas end, and end alike on all participants.

pub(crate) mod atomicity;
pub(crate) mod blocking;
pub(crate) mod promised;
pub(crate) mod saga;
