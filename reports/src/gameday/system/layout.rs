//! Places the nodes of a service map in rows: the clients, then the nodes that they call, then the nodes behind those.

use std::collections::BTreeMap;

use wrack_history::NodeIndex;
use wrack_history::sort::OrderBy;

pub(super) const BOX_WIDTH: usize = 104;
pub(super) const BOX_HEIGHT: usize = 40;
const COLUMNS_MAX: usize = 5;
const COLUMN_PITCH: usize = BOX_WIDTH + 14;
const ROW_PITCH: usize = BOX_HEIGHT + 42;
/// Room around the boxes for their outlines.
const MARGIN: usize = 4;
const BEND: usize = 12;

pub(super) struct Layout {
    pub width: usize,
    pub height: usize,
    corners: BTreeMap<NodeIndex, (usize, usize)>,
}

impl Layout {
    pub fn new(
        clients: NodeIndex,
        nodes: &[NodeIndex],
        links: impl Iterator<Item = [NodeIndex; 2]> + Clone,
    ) -> Self {
        let mut tiers = vec![vec![clients]];
        let mut rest = Vec::from_iter(nodes.iter().copied().filter(|node| *node != clients));
        while !rest.is_empty() {
            let above = tiers.last().expect("the clients are the first tier");
            let is_called = |node: &mut NodeIndex| {
                links
                    .clone()
                    .any(|ends| ends.contains(node) && ends.iter().any(|end| above.contains(end)))
            };
            let called = Vec::from_iter(rest.extract_if(.., is_called));
            tiers.push(if called.is_empty() { std::mem::take(&mut rest) } else { called });
        }
        let rows = Vec::from_iter(tiers.iter().flat_map(|tier| tier.chunks(COLUMNS_MAX)));
        let columns = rows.iter().map(|row| row.len()).max().unwrap_or(0).max(4);
        let mut corners = BTreeMap::new();
        for (index, row) in rows.iter().enumerate() {
            let pitch = columns * COLUMN_PITCH / row.len();
            for (slot, node) in row.iter().enumerate() {
                corners.insert(
                    *node,
                    (slot * pitch + (pitch - BOX_WIDTH) / 2, MARGIN + index * ROW_PITCH),
                );
            }
        }
        Self { width: columns * COLUMN_PITCH, height: MARGIN + rows.len() * ROW_PITCH, corners }
    }

    /// The top left corner of a node's box.
    pub(crate) fn corner(&self, node: NodeIndex) -> (usize, usize) {
        self.corners[&node]
    }

    /// A curve between two rows, or an arc below a row.
    pub fn path(&self, ends: [NodeIndex; 2]) -> String {
        let mut corners = ends.map(|node| self.corner(node));
        corners.order_by(|(x, y)| (*y, *x));
        let [(from_x, from_y), (to_x, to_y)] = corners.map(|(x, y)| (x + BOX_WIDTH / 2, y));
        let bottom = from_y + BOX_HEIGHT;
        if from_y != to_y {
            // Mirrored links bend apart, because they would otherwise cross where people click.
            let middle_y = bottom.midpoint(to_y);
            let bend_y = if from_x < to_x { middle_y + BEND } else { middle_y - BEND };
            return format!("M{from_x} {bottom}Q{} {bend_y} {to_x} {to_y}", from_x.midpoint(to_x));
        }
        let depth = (16 + (to_x - from_x) / 8).min(72);
        format!(
            "M{} {bottom}Q{} {} {} {bottom}",
            from_x + 12,
            from_x.midpoint(to_x),
            bottom + depth,
            to_x - 12
        )
    }
}
