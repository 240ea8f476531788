//! `zones = 3`: spreads the replicas of every part over regions that are close to each other.

use wrack_architecture::{Architecture, Part, PartKind};
use wrack_history::NodeIndex;
use wrack_history::region::{Region, Regions};

use super::lifecycle;
use super::outline::Outline;
use crate::fields::Fields;
use crate::form::Form;
use crate::key::Key;
use crate::parse_error::ParseError;

pub(crate) const ZONES: Key = Key::optional(
    "zones",
    Form::Whole(1, 100),
    "The number of zones over which the replicas of an architecture's parts are spread.",
);

fn name(position: usize) -> String {
    format!("zone-{}", position + 1)
}

/// Refuses a part that has the name of a zone, or asks for zones that do not exist.
pub(super) fn check(outline: &Outline, zones: Option<usize>, root: &Fields) {
    for (_, part) in outline.parts() {
        if zones.is_some() && part.name == "zone"
            || (0..zones.unwrap_or(0)).any(|zone| part.name == name(zone))
        {
            let title = format!("`{}` could be mistaken for a zone", part.name);
            root.report(ParseError::new(part.span.clone(), title, "rename it"));
        }
        if let (None, Some(own)) = (zones, part.item.get_ref().get(lifecycle::ZONES.name)) {
            let mistake = ParseError::new(
                own.span(),
                "the architecture has no zones",
                "would have no effect",
            );
            root.report(mistake.help("add `zones = 3` at the top of the file"));
        }
    }
}

/// The zones with their nodes. A part's first replica is in the first zone, its second replica in the second, and so on.
pub(crate) fn regions(architecture: &Architecture, zones: usize) -> Regions {
    let mut regions = Vec::from_iter(
        (0..zones).map(|zone| Region { name: name(zone).into(), ..Region::default() }),
    );
    for part in &architecture.parts {
        let own = part.service().and_then(|service| service.lifecycle.zones).unwrap_or(zones);
        for (position, node) in zonal_nodes(part).enumerate() {
            regions[position % own.min(zones)]
                .nodes
                .push(architecture.nodes[usize::from(node)].clone());
        }
    }
    Regions(regions)
}

/// The other nodes stand for services that span all zones: a broker, a cloud's balancer, or the monitor of a managed database.
fn zonal_nodes(part: &Part) -> std::ops::Range<NodeIndex> {
    match &part.kind {
        PartKind::Queue(_) | PartKind::External { .. } => 0..0,
        PartKind::Balancer(_) if part.nodes.len() == 1 => 0..0,
        PartKind::Store(store) => store.entries.clone(),
        _ => part.nodes.clone(),
    }
}
