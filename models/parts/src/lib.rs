//! The nodes of an architecture.
//!
//! ```text
//!   user ── request ──▶ lb ── Call ──▶ api-2 ── Call ──▶ db-1
//!                                        │                 │ admission: waits for a worker, spends `time`
//!                                        │ holds a worker  ▼
//!        ◀──────────────── ◀─────────────┘ ◀─ response ── the reference design, as a guest of the node
//! ```
//! Every node runs a `process`, which admits calls in the same way whatever the part is, and then hands them to the
//! part's own code:
//!
//! | part | module | what it does with a call |
//! |---|---|---|
//! | balancer, service | `service` | takes the steps of an endpoint; `caller` makes its calls |
//! | cache | `cache` | looks up, fills or deletes an entry |
//! | queue | `queue` | stores events, and hands them out until they are acknowledged |
//! | external dependency | `external` | has its effect |
//! | store | `store` | passes it to a reference design, inside a transaction or alone; `outbox` follows what that design commits |
//!
//! A request carries its `knowledge` from service to service, and stores and caches report their `changes`.
//! A [`Deployment`] holds what outlives a node, and measures the calls. It is also the platform that starts and stops replicas.

mod admission;
mod cache;
mod caller;
mod changes;
mod deployment;
mod external;
mod knowledge;
mod member;
mod message;
mod outbox;
mod process;
mod queue;
mod service;
mod slots;
mod spans;
mod store;

pub use deployment::{Deployment, Site};
pub use member::Member;
