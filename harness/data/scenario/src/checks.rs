//! Checks that involve several sections; they run after all sections have been read.

pub(crate) mod clients;
pub(crate) mod contradiction;
pub(crate) mod guarantee;
pub(crate) mod limit;
pub(crate) mod size;
pub(crate) mod tolerance;
pub(crate) mod topology;
mod window;
