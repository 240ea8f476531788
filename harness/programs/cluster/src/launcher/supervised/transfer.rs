//! The data that hosts have sent to each other in virtual time.

use wrack_sim::driver::Transfer;
use wrack_virtual_time::{Data, Segment};

/// The data of a segment, if it has arrived.
pub(super) fn from_segment(
    Segment { link, sent_ns, arrives_ns, data, .. }: &Segment,
) -> Option<Transfer> {
    let Data { ports, number, bytes } = arrives_ns.and(data.clone())?;
    Some(Transfer { ns: *sent_ns, from: (link.0, ports[0]), to: (link.1, ports[1]), number, bytes })
}
