//! The clients: how an operation becomes requests in a protocol, and their responses its outcome.
//! The smoke test tries each function before the run.

pub(crate) mod ask;
pub(crate) mod client;
mod comparison;
pub(crate) mod cookies;
mod forms;
mod home;
pub(crate) mod kept;
pub(crate) mod malformed;
pub(crate) mod mismatches;
pub(crate) mod output;
pub(crate) mod padding;
pub(crate) mod program;
pub(crate) mod protocol;
pub(crate) mod read_fields;
pub(crate) mod recovery;
pub(crate) mod requests;
pub(crate) mod response;
pub(crate) mod route;
pub(crate) mod sessions;
pub(crate) mod shapes;
pub(crate) mod smoke_test;
pub(crate) mod spares;
pub(crate) mod standbys;
pub(crate) mod values;
pub(crate) mod watch;
