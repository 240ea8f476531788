// The state of a timeline: one range of time, one filter and one selected event, which all its parts follow.

const KINDS = {
  operation: 'operations', message: 'messages', sync: 'disk syncs', fault: 'faults', state: 'node states', fact: 'node events',
  log: 'log lines', stack: 'stacks', signal: 'monitoring', minor: 'minor stalls',
};
const RANGE_NS_MIN = 1e4, WIDTH_MIN = 200, OPERATIONS_MAX = 6;
// Results have the messages this long around an operation, and before an anomaly without operations.
const MESSAGE_MARGIN_NS = 6e6, NODES_MARGIN_NS = 6e7;
const kindOf = event => event.style === 'minor' ? 'minor' : event.kind;

class Timeline {
  width = WIDTH_MIN;
  hidden = new Set(['minor']);
  // The operations of the anomaly, and the messages of their clients.
  involved = new Set();

  constructor(root, end, { events, names, violations }) {
    Object.assign(this, { root, end, events, names, violations, servers: Number(root.dataset.servers) });
    this.landmarks = events.filter(event => event.kind === 'fault' || event.kind === 'anomaly');
    this.first = this.landmarks.find(event => event.style === 'first');
    this.range = { from: 0, to: end };
    $('.unscripted', root).remove();
    $('.viewer', root).hidden = false;
    addControls(this);
    this.match();
    if (this.first) this.showAnomaly(this.first);
    else this.draw();
  }

  name(node) {
    return this.names.get(node) ?? `node ${node}`;
  }

  place({ node, receiver }) {
    return [node, receiver].filter(one => one !== undefined).map(one => this.name(one)).join(' → ');
  }

  emphasis(event) {
    return [(event.isMarked || this.involved.has(event)) && 'involved', event === this.selected && 'current'].filter(Boolean).join(' ');
  }

  // Applies the filter. Events of the whole run belong to every node.
  match() {
    const words = $('.controls input', this.root).value.toLowerCase().match(/"[^"]+"|[^\s"]+/g) ?? [];
    const phrases = words.map(word => word.replaceAll('"', ''));
    const chosen = $('.controls select', this.root).value;
    const hasNode = event => !chosen || event.node === undefined || [event.node, event.receiver].includes(Number(chosen));
    const hasText = event => phrases.every(phrase => {
      event.searched ??= [event.kind, this.place(event), event.label, event.text, event.lines].join(' ').toLowerCase();
      return event.searched.includes(phrase);
    });
    this.matching = this.events.filter(event => !this.hidden.has(kindOf(event)) && hasNode(event) && hasText(event));
  }

  // A gap stays compressed while the range reaches beyond it.
  show({ from, to, gaps = [] }) {
    const start = clamp(from, 0, this.end - RANGE_NS_MIN), stop = clamp(to, start + RANGE_NS_MIN, this.end);
    const isPlain = gaps.some(gap => gap.from <= start && stop <= gap.to);
    this.range = { from: start, to: stop, gaps: isPlain ? [] : gaps };
    this.draw();
  }

  showBetween(left, right) {
    this.show({ ...this.range, from: this.scale.timeAt(left), to: this.scale.timeAt(right) });
  }

  // Zooms around a position, by default the cursor. Gaps that would become slivers are expanded.
  zoom(factor, at = this.scale.x(this.cursor)) {
    const { left, right, gaps, nsPerPixel } = this.scale, x = left <= at && at <= right ? at : (left + right) / 2;
    if (factor > 1 && gaps.some(gap => gap.length / nsPerPixel / factor < 16)) this.range.gaps = [];
    this.showBetween(x - (x - left) * factor, x + (right - x) * factor);
  }

  pan(share) {
    const { left, right } = this.scale;
    const shift = clamp(share * (right - left), this.scale.x(0) - left, this.scale.x(this.end) - right);
    this.showBetween(left + shift, right + shift);
  }

  centre(ns) {
    const half = this.scale.nsPerPixel * (this.scale.right - this.scale.left) / 2;
    this.show({ from: ns - half, to: ns + half });
  }

  zoomTo(event) {
    if (event.kind === 'anomaly') {
      this.showAnomaly(event);
      return this.announce();
    }
    const margin = (event.end - event.ns) / 2 || 5e6;
    this.show({ from: event.ns - margin, to: event.end + margin });
  }

  // Many operations would cover each other, so the first two and the last stand for them.
  showAnomaly(anomaly) {
    const ids = new Set(anomaly.operations), all = this.events.filter(event => ids.has(event.id));
    const operations = all.length > OPERATIONS_MAX ? [all[0], all[1], all.at(-1)] : all;
    const carries = message => operations.some(({ node, ns, end, isOpen }) =>
      !isOpen && [message.node, message.receiver].includes(node) && ns <= message.ns && message.ns < end);
    this.involved = new Set([...operations, ...this.events.filter(event => event.kind === 'message' && carries(event))]);
    const completed = operations.filter(one => !one.isOpen).sort((a, b) => a.end - b.end);
    const lengths = completed.map(one => one.end - one.ns).sort((a, b) => a - b);
    const marginMax = this.involved.size > operations.length ? MESSAGE_MARGIN_NS : Infinity;
    const margin = lengths.length ? clamp(lengths[(lengths.length - 1) >> 1] * 0.7, 5e5, marginMax) : NODES_MARGIN_NS;
    this.selected = completed.at(-1) ?? anomaly;
    this.cursor = anomaly.ns;
    const causes = anomaly === this.first ? this.events.filter(event => event.kind === 'message' && event.isMarked) : [];
    const times = [...operations.map(one => one.ns), ...[...completed, ...causes].map(one => one.end)];
    if (!times.length) return this.show({ from: anomaly.ns - margin, to: anomaly.ns + MESSAGE_MARGIN_NS });
    this.show(rangeAround([anomaly.ns, ...times], margin));
  }

  select(event) {
    this.selected = event;
    this.cursor = event?.ns;
    this.draw();
    this.announce();
  }

  // Tells the cluster view that the user has moved the cursor.
  announce() {
    if (this.cursor === undefined) return;
    this.root.dispatchEvent(new CustomEvent('timeline-time', { bubbles: true, detail: this.cursor }));
  }

  selectNext(step) {
    this.select(this.shown[clamp(this.shown.indexOf(this.selected) + step, 0, this.shown.length - 1)]);
  }

  // Moves to a time, and selects an event of these kinds that begins or else ends there. Operations have whole microseconds.
  goTo(ns, kinds) {
    const at = edge => this.matching.filter(event => kinds.includes(event.kind) && Math.abs(event[edge] - ns) < 2e3);
    const near = [...at('ns'), ...at('end')];
    this.selected = near.find(event => this.involved.has(event)) ?? near[0];
    this.cursor = ns;
    const contains = span => span.from <= ns && ns <= span.to;
    if (contains(this.scale) && !this.scale.gaps.some(contains)) this.draw();
    else this.centre(ns);
  }

  draw() {
    const part = selector => $(selector, this.root), { from, to } = this.range;
    // A timeline that is hidden or squeezed keeps its last width.
    if (part('.lanes').clientWidth >= WIDTH_MIN) this.width = part('.lanes').clientWidth;
    const { width } = this, edges = [width < 600 ? 70 : 104, width - 12];
    this.scale = new Scale(this.range, ...edges);
    this.whole = new Scale({ from: 0, to: this.end }, ...edges);
    this.shown = this.matching.filter(event => event.ns <= to && from <= event.end);
    if (!this.shown.includes(this.selected)) this.selected = undefined;
    const lanes = new Lanes(this);
    lanes.draw(part('.lanes > svg'));
    drawRuler(part('.ruler'), this.scale);
    drawMinimap(part('.minimap'), this);
    drawList(part('.list'), this);
    drawDetails(part('.selected'), this);
    part('[role=status]').textContent = this.status(lanes.omitted);
    // With a view box, the drawings shrink to the width of a printed page.
    for (const drawing of $$('.minimap, .ruler, .lanes > svg', this.root)) {
      filled(drawing, { viewBox: `0 0 ${width} ${drawing.getAttribute('height')}` });
    }
    if (part('.lanes .current')) scrollWithin(part('.lanes'), part('.lanes .current'));
  }

  status(lanesOmitted) {
    const { from, to } = this.range, decimals = to - from < 1e7 ? 6 : 3;
    const parts = [`${count(this.shown.length)} of ${counted(this.matching.length, 'event')}`];
    if (!this.root.matches('.untimed')) parts.push(`${moment(from, decimals)} to ${moment(to, decimals)}`);
    if (lanesOmitted) parts.push(`${counted(lanesOmitted, 'lane')} not drawn: filter by node`);
    return parts.join(' · ');
  }
}
