// Draws a timeline: the minimap, the ruler, and the lanes.

const LANES_MAX = 48, LANES_HEIGHT = 372, FAULT_ROWS_MAX = 5, BAR = 15, LETTER = 6.5;
// Rows for the operations that one client has open at once.
const OPERATION_ROWS_MAX = 4, ROW = BAR + 2;
// The outline of an event without a length, from its centre.
const SHAPES = {
  anomaly: 'm-2.5 -6h5l3.5 3.5v5l-3.5 3.5h-5l-3.5 -3.5v-5z',
  signal: 'm0 -5l5 9h-10z',
  sync: 'm-4 -3h8l-4 7z',
  fact: 'm0 -4l4 4l-4 4l-4 -4z',
  log: 'm-1.5 -5h3v10h-3z',
  stack: 'm-6 -6h12v3h-12zm0 4.5h12v3h-12zm0 4.5h12v3h-12z',
};
// From the bottom to the top of the drawing.
const LAYERS = ['state', 'fault', 'stall', 'message', 'operation', 'log', 'fact', 'sync', 'signal', 'stack', 'anomaly'];
// The event that an element shows.
const eventOf = new WeakMap();

// `F12` for the fault `F12 crash`.
const numberOf = fault => fault.label.split(' ')[0];

// One drawing of the events that a timeline shows.
class Lanes {
  lanes = new Map();
  height = 0;
  omitted = 0;
  labelled = [];
  // The bars of faults and states, across whose edges no label is printed.
  bars = [];
  rowOfOperation = new Map();
  // Operations that overlap in their row, where a label would not tell whose it is.
  covered = new Set();
  texts = svg('g', { class: 'labels' });

  constructor(timeline) {
    this.timeline = timeline;
    this.scale = timeline.scale;
    this.addLanesOfRun();
    this.addLanesOfNodes();
  }

  // Events stand on the line `y` of their lane.
  addLane(key, name, height) {
    this.lanes.set(key, { name, top: this.height, height, y: this.height + (height > 30 ? 27 : height / 2) });
    this.height += height;
  }

  addLanesOfRun() {
    const { shown } = this.timeline, ends = [];
    this.rowOfFault = new Map();
    for (const fault of shown.filter(event => event.kind === 'fault')) {
      const { x, width } = this.scale.extent(fault.ns, fault.end, 2), needed = numberOf(fault).length * LETTER + 8;
      const free = ends.findIndex(end => end < x);
      const row = free >= 0 ? free : Math.min(ends.length, FAULT_ROWS_MAX - 1);
      // A short bar needs room for its number after it.
      ends[row] = Math.max(ends[row] ?? 0, x + width + (width < needed ? needed + LETTER : 0));
      this.rowOfFault.set(fault, `faults ${row}`);
    }
    ends.forEach((_, row) => this.addLane(`faults ${row}`, row ? '' : 'faults', 20));
    if (shown.some(event => event.kind === 'anomaly' || event.kind === 'signal')) this.addLane('run', 'findings', 20);
  }

  // Of many nodes, those of the anomaly and of the selected event remain. Its clients come before the others.
  addLanesOfNodes() {
    const { shown, servers, involved, selected } = this.timeline;
    const nodes = new Set(), withState = new Set();
    for (const event of shown) {
      nodes.add(event.node).add(event.receiver);
      if (event.kind === 'state') withState.add(event.node);
    }
    nodes.delete(undefined);
    const wanted = new Set([...involved].flatMap(event => [event.node, event.receiver]));
    const isWanted = node => wanted.has(node) || node === selected?.node;
    const kept = [...nodes].sort((a, b) => isWanted(b) - isWanted(a) || a - b).slice(0, LANES_MAX);
    const isLast = node => node >= servers && !wanted.has(node);
    kept.sort((a, b) => isLast(a) - isLast(b) || a - b);
    const heightOf = node => withState.has(node) ? 36 : 21;
    const room = LANES_HEIGHT - kept.reduce((sum, node) => sum + heightOf(node), this.height);
    const fitting = 1 + Math.floor(room / ROW / kept.filter(node => node >= servers).length);
    const rows = this.stackOperations(clamp(fitting, 2, OPERATION_ROWS_MAX));
    const below = node => ROW * ((rows.get(node)?.length ?? 1) - 1);
    const spare = kept.reduce((left, node) => left - below(node), room);
    const extra = clamp(Math.floor(spare / kept.filter(node => node < servers).length), 0, 36);
    for (const node of kept) {
      this.addLane(node, this.timeline.name(node), heightOf(node) + (node < servers ? extra : 0));
      this.height += below(node);
    }
    this.omitted = nodes.size - kept.length;
  }

  // Puts each operation into the first free row of its client, or else into the one that is free soonest.
  // None joins an operation of the anomaly while another row can take it. Returns the rows of each client.
  stackOperations(rowsMax) {
    const { shown, involved } = this.timeline, ofNode = new Map();
    for (const event of shown.filter(event => event.kind === 'operation')) {
      if (!ofNode.has(event.node)) ofNode.set(event.node, []);
      const rows = ofNode.get(event.node);
      let row = rows.findIndex(last => last.end <= event.ns);
      if (row < 0 && rows.length < rowsMax) row = rows.length;
      if (row < 0) {
        const [soonest] = [...rows].sort((a, b) => involved.has(a) - involved.has(b) || a.end - b.end);
        row = rows.indexOf(soonest);
        this.covered.add(soonest).add(event);
      }
      if (!rows[row] || rows[row].end <= event.end || involved.has(event)) rows[row] = event;
      if (row) this.rowOfOperation.set(event, row);
    }
    return ofNode;
  }

  draw(drawing) {
    const { left, right } = this.scale, { height } = this;
    const layers = new Map(LAYERS.map(kind => [kind, svg('g', { class: kind })]));
    const top = svg('g', { class: 'operation' });
    const events = this.distinct();
    for (const event of events.filter(event => event.kind === 'fault' || event.kind === 'state')) {
      this.bars.push({ event, ...this.barOf(event) });
    }
    for (const event of events) {
      const isOnTop = event.kind === 'operation' && this.timeline.involved.has(event);
      (isOnTop ? top : layers.get(event.kind)).prepend(this.element(event));
    }
    const gaps = this.scale.gaps.map(gap => svg('rect', { class: 'veil', ...this.scale.extent(gap.from, gap.to), height }));
    const frame = { x: left, width: right - left + 8, height, viewBox: `${left} 0 ${right - left + 8} ${height}` };
    const plane = svg('svg', frame, ...layers.values(), ...gaps, top, this.texts);
    filled(drawing, { height }).replaceChildren(...this.background(), plane);
  }

  background() {
    const { left, right, from, to } = this.scale, { cursor } = this.timeline;
    const rule = (style, x) => svg('path', { class: style, d: `M${x} 0V${this.height}` });
    const parts = this.scale.ticks().map(tick => rule('by-grid', tick.x));
    for (const { name, top, height } of this.lanes.values()) {
      if (!name) continue;
      const place = { class: 'lane-name', x: left - 8, y: top + 11 };
      parts.push(svg('path', { class: 'by-grid', d: `M0 ${top + 0.5}H${right + 12}` }));
      parts.push(svg('text', place, clip(name, Math.floor((left - 10) / LETTER))));
    }
    if (from <= cursor && cursor <= to) parts.push(rule('cursor', this.scale.x(cursor)));
    return parts;
  }

  lane(event) {
    const lane = this.lanes.get(event.node ?? this.rowOfFault.get(event) ?? 'run'), row = this.rowOfOperation.get(event);
    return lane && row ? { ...lane, y: lane.y + row * ROW } : lane;
  }

  // One of the events that would cover each other, so that the size of the drawing does not depend on the run.
  // The prominent ones come first, and get their labels first.
  distinct() {
    const { shown, involved, selected } = this.timeline, spots = new Map(), prominent = [];
    for (const event of shown) {
      const lane = this.lane(event);
      if (!lane || event.kind === 'message' && !this.lanes.has(event.receiver)) continue;
      if (event === selected || event.isMarked || involved.has(event)) {
        prominent.push(event);
        continue;
      }
      const spot = `${lane.y} ${event.kind} ${event.style} ${event.receiver} ${Math.floor(this.scale.x(event.ns) / 3)}`;
      if (!spots.has(spot) || spots.get(spot).end < event.end) spots.set(spot, event);
    }
    const isLate = event => event.kind === 'message' || event.style === 'ok';
    // Where operations cover each other, the shorter one lies on top.
    const depth = event => this.covered.has(event) ? event.end - event.ns : 0;
    const others = [...spots.values()].sort((a, b) => depth(a) - depth(b) || isLate(a) - isLate(b));
    this.hasFewMessages = others.filter(event => event.kind === 'message').length < 30;
    return prominent.sort((a, b) => (a.kind === 'message') - (b.kind === 'message')).concat(others);
  }

  element(event) {
    const element = svg('g', { class: `${event.style} ${this.timeline.emphasis(event)}` });
    if (event.kind === 'message') element.append(...this.arrow(event));
    else element.append(event.kind in SHAPES ? this.point(event) : this.bar(event));
    eventOf.set(element, event);
    return element;
  }

  point(event) {
    const x = this.scale.x(event.ns), { y } = this.lane(event);
    if (event.kind === 'anomaly') this.labelBeside(event.label, { x: x - 6, width: 12, y }, 'involved');
    return svg('path', { d: `M${x} ${y}${SHAPES[event.kind]}` });
  }

  barOf(event) {
    const lane = this.lane(event);
    return { ...this.scale.extent(event.ns, event.end, 2), y: event.kind === 'state' ? lane.top + 10 : lane.y };
  }

  bar(event) {
    const { x, width, y } = this.barOf(event), height = event.kind === 'stall' ? 6 : BAR;
    const isInvolved = event.isMarked || this.timeline.involved.has(event);
    const room = this.covered.has(event) && !isInvolved ? 0 : Math.floor((width - 8) / LETTER);
    const inside = text => this.label(text, { x: x + 4, y }, `on-${isInvolved ? 'involved' : event.style}`, event);
    if (event.kind === 'fault') {
      // A label in front of a bar would seem to belong to the bar before it.
      const after = text => this.label(text, { x: x + width + 4, y }, isInvolved ? 'beside involved' : 'beside', event);
      const names = [event.label, numberOf(event)];
      const whole = room > event.label.length + 8 ? [clip(`${event.label}: ${event.text}`, room)] : [];
      if (![...whole, ...names].some(text => text.length <= room && inside(text))) names.some(after);
    } else if (isInvolved && room < event.label.length) this.labelBeside(clip(event.label, 44), { x, width, y }, 'involved');
    else if (room >= Math.min(event.label.length, 7)) inside(clip(event.label, room));
    return svg('rect', { x, width, y: y - height / 2, height, rx: 2 });
  }

  // A message that did not arrive ends halfway.
  arrow(event) {
    const arrived = !event.style, x = this.scale.x(event.ns);
    const [y, target] = [event.node, event.receiver].map(node => this.lanes.get(node).y);
    const toX = Math.max(this.scale.x(event.end), arrived ? x : x + 10);
    const edge = event.receiver < this.timeline.servers ? 0 : Math.sign(target - y) * BAR / 2;
    const toY = arrived ? target - edge : (y + target) / 2;
    if (this.hasFewMessages || event.isMarked || event === this.timeline.selected || arrived && this.timeline.involved.has(event)) {
      const nearer = event.node < event.receiver ? { x, y } : { x: toX, y: toY };
      const { height } = this.lanes.get(Math.min(event.node, event.receiver));
      this.labelBeside(clip(event.label, 28), { x: nearer.x - 3, y: nearer.y + (height > 44 ? 14 : 0), width: 6 }, 'of-message');
    }
    const d = `M${x} ${y}L${toX} ${toY}`;
    return [svg('path', { class: 'grip', d }), svg('path', { class: 'arrow', d })];
  }

  labelBeside(text, { x, width, y }, style) {
    const places = [x - 5 - text.length * LETTER, x + width + 5];
    places.some(x => this.label(text, { x, y }, `beside ${style}`));
  }

  // Adds a label if there is space for it, and tells whether there was. `owner` is the event whose bar it may touch.
  label(text, { x, y }, style, owner) {
    const end = x + text.length * LETTER;
    const overlaps = other => other.x < end + LETTER && x < other.end + LETTER && Math.abs(other.y - y) < 12;
    const touches = bar => bar.event !== owner && bar.x < end + 2 && x - 2 < bar.x + bar.width && Math.abs(bar.y - y) < BAR - 2;
    // The bar of a pause lies on the bar of a role, and so does its label.
    const isBeneath = bar => owner?.kind === 'state' && bar.x <= x && end <= bar.x + bar.width;
    if (!text || x < this.scale.left || end > this.scale.right || this.labelled.some(overlaps)) return false;
    if (this.bars.some(bar => touches(bar) && !isBeneath(bar))) return false;
    this.labelled.push({ x, end, y });
    this.texts.append(svg('text', { class: style, x, y }, text));
    return true;
  }
}

function drawRuler(drawing, scale) {
  const ticks = scale.ticks().filter(tick => tick.x < scale.right - 18);
  drawing.replaceChildren(...ticks.map(({ x, text }) => svg('text', { x, y: 12 }, text)));
  for (const { from, to } of scale.gaps) {
    const { x, width } = scale.extent(from, to);
    const shown = duration(Math.min(to, scale.to) - Math.max(from, scale.from));
    if (width > 0) drawing.append(svg('text', { class: 'of-gap', x: x + width / 2, y: 12 }, `‹${shown}›`));
  }
}

function drawMinimap(drawing, { whole, range, landmarks, violations }) {
  const box = (style, from, to) => svg('rect', { class: style, ...whole.extent(from, to, 2), y: 7, height: 12 });
  drawing.replaceChildren(
    svg('text', { class: 'lane-name', x: whole.left - 8, y: 13 }, 'whole run'),
    box('in-lane', whole.from, whole.to),
    ...landmarks.map(event => box(event.kind === 'fault' ? 'in-fault' : 'is-anomaly', event.ns, event.end)),
    ...violations.map(ns => box('is-anomaly', ns, ns)),
    svg('rect', { class: 'window', ...whole.extent(range.from, range.to, 4), y: 3, height: 20, rx: 3 }),
  );
}
