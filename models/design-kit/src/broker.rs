//! A message broker on one node: a durable log of events, which consumers read from an offset that they keep.

use std::cell::Cell;
use std::sync::Arc;

use wrack_history::catalogue::NamedDoc;
use wrack_sim::Request;

use crate::{Durable, MILLISECOND, Node, State, calls, join};

/// The failpoint of the broker.
pub const STORED: NamedDoc =
    NamedDoc::new("broker.stored", "events are durable; their publisher has no answer yet");
/// The control that takes the broker out of service.
pub const OUTAGE: NamedDoc = NamedDoc::new("bus-outage", "the broker accepts and delivers nothing");

/// How long a consumer waits for an event before it learns that there is none.
const POLL_NS: u64 = 100 * MILLISECOND;
/// The number of events in one answer.
const BATCH: usize = 200;

calls! {
    /// Appends events. If the call is repeated, the log has them twice.
    pub Publish {
        /// The commands that the events tell of.
        events: Vec<Arc<Request>>,
    } -> ();
    /// Returns the next events, and the offset after them. If there are none, it waits a moment for some.
    pub Fetch {
        /// The number of events that the consumer has passed.
        offset: usize,
    } -> (Vec<Arc<Request>>, usize);
}

#[derive(Default)]
struct Log(Vec<Arc<Request>>);

impl State for Log {
    type Record = Vec<Arc<Request>>;
    type Outcome = ();

    fn apply(&mut self, events: Self::Record, _: &Node) {
        self.0.extend(events);
    }
}

/// The node.
pub async fn run(node: &Node, _rules: impl Sized) {
    let log = Durable::recover(node, Log::default());
    let length = || log.get().0.len();
    let discarded = Cell::new(0);
    let in_service = || node.fault(OUTAGE.name).is_none().then_some(());
    join!(
        node.on(async |Publish { events }, _| {
            in_service()?;
            log.write(events).await?;
            node.failpoint(STORED.name);
            Some(())
        }),
        node.on(async |Fetch { offset }, _| {
            node.within(POLL_NS, node.until(|| length() > offset)).await;
            in_service()?;
            let events = log
                .get()
                .0
                .iter()
                .skip(offset.max(discarded.get()))
                .take(BATCH)
                .cloned()
                .collect::<Vec<_>>();
            let next = offset.max(discarded.get()) + events.len();
            Some((events, next))
        }),
        node.on_control(OUTAGE.name, async |outage| {
            let retained = outage.integer("retained").map_or(usize::MAX, |count| count as usize);
            discarded.set(length().saturating_sub(retained).max(discarded.get()));
        }),
    );
}
