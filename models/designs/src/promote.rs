//! The control that the action `fail-over` sends to every server.

use wrack_history::Settings;
use wrack_history::action::PROMOTE;
use wrack_history::catalogue::NamedDoc;
use wrack_sim::NodeId;

pub(crate) const CONTROL: NamedDoc = NamedDoc::new(
    PROMOTE,
    "an operator promotes a `node` without waiting for a lease or a timeout",
);

/// The node that the control promotes.
pub(crate) fn successor(settings: &Settings) -> Option<NodeId> {
    settings.integer("node")?.try_into().ok().map(NodeId)
}
