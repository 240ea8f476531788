//! Places the nodes, region by region.
//!
//! A small cluster has two columns, and its links run between them, so that no link crosses a box. A large cluster is a
//! grid without links.

use wrack_history::Run;
use wrack_history::sort::OrderBy;

use super::nodes::Node;
use crate::text;

pub(super) const DETAILED_NODES_MAX: usize = 10;
pub(super) const WIDTH: usize = 410;
const COLUMN_WIDTH: usize = 162;
const GRID_COLUMNS: usize = 5;
const GAP: usize = 5;
const REGION_NAME_HEIGHT: usize = 17;

#[derive(Clone, Copy, Default)]
pub(super) struct Rectangle {
    pub(super) x: usize,
    pub(super) y: usize,
    pub(super) width: usize,
    pub(super) height: usize,
}

/// The background of a region.
pub(super) struct Frame {
    pub(super) name: String,
    pub(super) place: Rectangle,
}

/// Nodes that stay together, by their positions in the view.
struct Block<'a> {
    region: Option<&'a str>,
    nodes: Vec<usize>,
}

pub(super) struct Layout {
    pub(super) is_compact: bool,
    pub(super) height: usize,
    /// The place of each node.
    pub(super) boxes: Vec<Rectangle>,
    pub(super) regions: Vec<Frame>,
    box_height: usize,
}

impl Layout {
    pub(super) fn new(run: &Run, nodes: &[Node<'_>]) -> Self {
        let is_compact = nodes.len() > DETAILED_NODES_MAX;
        let lines = 1 + nodes.iter().map(Node::lines_max).max().unwrap_or(0);
        let box_height = if is_compact { 11 * lines + 5 } else { 14 * lines + 10 };
        let boxes = vec![Rectangle::default(); nodes.len()];
        let mut layout = Self { is_compact, height: 0, boxes, regions: Vec::new(), box_height };
        let mut blocks = blocks(run, nodes, is_compact);
        if is_compact || blocks.len() == 1 {
            layout.height = layout.height_of(&blocks);
            layout.place(&blocks, (WIDTH - layout.block_width()) / 2);
            return layout;
        }
        // The nodes that are cut off get the left column, unless that makes the other one too long.
        let is_cut_off = |block: &Block<'_>| block.nodes.iter().all(|node| nodes[*node].is_cut_off);
        blocks.order_by(|block| !is_cut_off(block));
        let height = |split: &usize| {
            layout.height_of(&blocks[..*split]).max(layout.height_of(&blocks[*split..]))
        };
        let mut split = blocks.partition_point(is_cut_off);
        if !(1..blocks.len()).contains(&split) || height(&split) > 4 * (box_height + GAP) {
            split = (1..blocks.len()).min_by_key(height).unwrap_or(0);
        }
        layout.height = height(&split);
        layout.place(&blocks[..split], 0);
        layout.place(&blocks[split..], WIDTH - COLUMN_WIDTH);
        layout
    }

    /// The curve between the inner edges of two boxes.
    pub(super) fn path(&self, from: usize, to: usize) -> String {
        let is_left = |place: Rectangle| place.x < WIDTH / 2;
        let port_x =
            |place: Rectangle| if is_left(place) { place.x + place.width } else { place.x };
        let from = self.boxes[from];
        let to = self.boxes[to];
        // Each link leaves a box a little towards its other end, so that the ends stay apart.
        let port_y =
            |own: Rectangle, other: Rectangle| (own.y * 11 + other.y) / 12 + own.height / 2;
        let start = format!("M{} {}", port_x(from), port_y(from, to));
        let end = format!("{} {}", port_x(to), port_y(to, from));
        if from.x != to.x {
            return format!("{start}L{end}");
        }
        let bulge = (16 + from.y.abs_diff(to.y) / 4).min(80);
        let x = if is_left(from) { port_x(from) + bulge } else { port_x(from) - bulge };
        format!("{start}Q{x} {} {end}", (from.y + to.y + from.height) / 2)
    }

    fn columns(&self) -> usize {
        if self.is_compact { GRID_COLUMNS } else { 1 }
    }

    fn block_width(&self) -> usize {
        if self.is_compact { WIDTH } else { COLUMN_WIDTH }
    }

    fn block_height(&self, block: &Block<'_>) -> usize {
        let frame = if block.region.is_some() { REGION_NAME_HEIGHT + GAP } else { 0 };
        frame + block.nodes.len().div_ceil(self.columns()) * (self.box_height + GAP)
    }

    fn height_of(&self, blocks: &[Block<'_>]) -> usize {
        blocks.iter().map(|block| self.block_height(block)).sum()
    }

    /// Stacks blocks in a column that is centred vertically.
    fn place(&mut self, blocks: &[Block<'_>], x: usize) {
        let width = self.block_width();
        let columns = self.columns();
        let pitch = (width - GAP) / columns;
        let mut y = (self.height - self.height_of(blocks) + GAP) / 2;
        for block in blocks {
            let height = self.block_height(block);
            let mut top = y;
            if let Some(name) = block.region {
                let place = Rectangle { x, y, width, height: height - GAP };
                self.regions.push(Frame { name: text::clip(name, 22), place });
                top += REGION_NAME_HEIGHT;
            }
            for (slot, node) in block.nodes.iter().enumerate() {
                self.boxes[*node] = Rectangle {
                    x: x + GAP + slot % columns * pitch,
                    y: top + slot / columns * (self.box_height + GAP),
                    width: pitch - GAP,
                    height: self.box_height,
                };
            }
            y += height;
        }
    }
}

/// One block for each region. The other nodes share a block in a grid, and have one each in columns.
fn blocks<'a>(run: &'a Run, nodes: &[Node<'_>], is_compact: bool) -> Vec<Block<'a>> {
    let regions = run.regions.by_member();
    let mut blocks = Vec::<Block<'a>>::new();
    for (position, node) in nodes.iter().enumerate() {
        let region = regions.get(node.name.as_str()).map(|region| region.name.as_str());
        let can_share = is_compact || region.is_some();
        match blocks.iter_mut().find(|block| can_share && block.region == region) {
            Some(block) => block.nodes.push(position),
            None => blocks.push(Block { region, nodes: vec![position] }),
        }
    }
    blocks
}
