//! Building blocks for designs, the reference designs and your own: a table of keys that nodes replicate, and the
//! session records by which they recognise a retried command.
//!
//! A node that keeps both changes them in one step, and writes the change to its disk in one record:
//!
//! ```
//! use std::sync::Arc;
//! use wrack_design_kit::{Recall, Sessions, Table, keyed, own_key};
//! # use wrack_sim::{Idempotency, NodeId, Reply, Request, Tag};
//!
//! #[derive(Default)]
//! struct Store {
//!     table: Table,
//!     sessions: Sessions,
//! }
//!
//! impl Store {
//!     /// The answer to a command, or `None` if its client has already sent a later one.
//!     fn carry_out(&mut self, request: &Request) -> Option<Reply> {
//!         match self.sessions.recall(request.idempotency) {
//!             Recall::New => {}
//!             Recall::Answered(reply) => return Some(reply.clone()),
//!             Recall::Superseded => return None,
//!         }
//!         let applied = self.table.apply(&request.function, &request.key, &request.argument);
//!         self.sessions.remember(request.idempotency, &applied.reply);
//!         Some(applied.reply)
//!     }
//! }
//!
//! # let request = Arc::new(Request {
//! #     tag: Tag::of(0),
//! #     client: NodeId(9),
//! #     number: 0,
//! #     idempotency: None,
//! #     key: "k".into(),
//! #     function: "increment".into(),
//! #     argument: 5.into(),
//! # });
//! // This client gave no idempotency key. The node that receives the request adds one, so the design may send the
//! // command twice.
//! let request = keyed(request, || own_key(7, 0));
//! let mut store = Store::default();
//! assert_eq!(store.carry_out(&request), Some(Reply::Ok(5.into())));
//! assert_eq!(store.carry_out(&request), Some(Reply::Ok(5.into())));
//! assert_eq!(store.table.read("k"), 5.into());
//! ```

mod sessions;
mod table;

pub use sessions::{Recall, Sessions, keyed, own_key};
pub use table::{Applied, Cell, FUNCTIONS, Table, is_read};
