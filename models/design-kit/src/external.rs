//! An external API, such as that of a mail or payment provider. What it has done cannot be undone.
//!
//! [`run`] is a whole node. An API with other calls uses a [`Front`] for the same faults.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::sync::Arc;

use wrack_history::SmolStr;
use wrack_history::catalogue::NamedDoc;
use wrack_history::fact::Reported;
use wrack_sim::Request;

use crate::{Durable, Node, SECOND, State, calls, database};

/// The failpoint of the API.
pub const PERFORMED: NamedDoc =
    NamedDoc::new("external.performed", "the work is done; the caller has no answer yet");
/// The control that makes the API time out or throttle.
pub const UNRELIABLE: NamedDoc =
    NamedDoc::new("external-api", "the API withholds answers, or has a quota");

calls! {
    /// Does what commands ask for: that is the effect of their operations, which are then [taken](database::taken).
    pub Perform {
        /// Each command with an idempotency key. One whose key is known is skipped.
        commands: Vec<(SmolStr, Arc<Request>)>,
    } -> ();
}

#[derive(Default)]
struct Performed {
    keys: BTreeSet<SmolStr>,
    /// The position of the last effect.
    position: Option<u64>,
}

impl State for Performed {
    /// Commands, and when the node booted. The positions on a new disk begin at that number, so that work which is
    /// repeated after a loss of the disk is a second effect.
    type Record = (Vec<(SmolStr, Arc<Request>)>, u64);
    type Outcome = ();

    fn apply(&mut self, (commands, booted_ns): Self::Record, node: &Node) {
        let position = self.position.get_or_insert(booted_ns);
        for (key, request) in commands {
            if self.keys.insert(key) {
                *position += 1;
                node.effect(request.tag, &request.key, &request.argument, *position);
                database::taken(node, request.tag);
            }
        }
    }
}

/// The node.
pub async fn run(node: &Node, _rules: impl Sized) {
    node.note(Reported::External.into());
    let (performed, front) = (Durable::recover(node, Performed::default()), Front::default());
    let booted_ns = node.now();
    let perform = async |commands| front.admit(node, performed.write((commands, booted_ns))).await;
    node.on(async |Perform { commands }, _| perform(commands).await).await;
}

/// What callers meet of an API under the fault `external-api`.
#[derive(Debug, Default)]
pub struct Front {
    /// A second of the node's clock, and the number of calls in it.
    calls: Cell<(u64, i64)>,
    failpoint: Option<&'static str>,
}

impl Front {
    /// A front that has this failpoint in the place of [`PERFORMED`].
    pub fn with_failpoint(name: &'static str) -> Self {
        Self { failpoint: Some(name), ..Self::default() }
    }

    /// Does the work of a call, unless the quota is used up, and returns the answer, unless that is withheld.
    pub async fn admit<T>(&self, node: &Node, work: impl Future<Output = Option<T>>) -> Option<T> {
        let settings = node.control(UNRELIABLE.name).unwrap_or_default();
        let (second, (counted, calls)) = (node.now() / SECOND, self.calls.get());
        let calls = if counted == second { calls + 1 } else { 1 };
        self.calls.set((second, calls));
        if settings.integer("quota").is_none_or(|quota| calls <= quota) {
            let answer = work.await?;
            node.failpoint(self.failpoint.unwrap_or(PERFORMED.name));
            if !settings
                .per_million("timeout")
                .is_some_and(|share| node.random(|stream| stream.chance(share)))
            {
                return Some(answer);
            }
        }
        node.touched(UNRELIABLE.name, 1);
        None
    }
}
