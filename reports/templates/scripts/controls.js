// Connects the filters, the pointer and the keyboard to a timeline.

// A button with `data-key` does the same as its key.
const KEYS = {
  'ArrowLeft': timeline => timeline.pan(-0.25),
  'ArrowRight': timeline => timeline.pan(0.25),
  'ArrowUp': timeline => timeline.selectNext(-1),
  'ArrowDown': timeline => timeline.selectNext(1),
  'PageUp': timeline => timeline.selectNext(-10),
  'PageDown': timeline => timeline.selectNext(10),
  'Home': timeline => timeline.selectNext(-Infinity),
  'End': timeline => timeline.selectNext(Infinity),
  'Enter': timeline => timeline.selected && timeline.zoomTo(timeline.selected),
  '+': timeline => timeline.zoom(0.5),
  '=': timeline => timeline.zoom(0.5),
  '-': timeline => timeline.zoom(2),
  '0': timeline => timeline.show({ from: 0, to: timeline.end }),
  'a': timeline => timeline.first && timeline.zoomTo(timeline.first),
  '/': timeline => $('.controls input', timeline.root).focus(),
};

function addControls(timeline) {
  addFilters(timeline);
  addKeys(timeline);
  addPointer(timeline);
}

function addFilters(timeline) {
  const { root, events, hidden } = timeline, nodes = $('.controls select', root), counts = {};
  const apply = () => {
    timeline.match();
    timeline.draw();
  };
  $('.controls', root).addEventListener('input', () => {
    apply();
    // A search must not seem to find nothing because its matches are out of view.
    if (!timeline.shown.length && timeline.matching.length) timeline.show({ from: 0, to: timeline.end });
  });
  const unlisted = [...timeline.names].slice(nodes.length - 1).sort(([a], [b]) => a - b);
  for (const [value, name] of unlisted) nodes.append(html('option', { value }, name));
  for (const event of events) counts[kindOf(event)] = (counts[kindOf(event)] ?? 0) + 1;
  for (const kind of Object.keys(KINDS).filter(kind => counts[kind])) {
    const toggle = button({ 'data-kind': kind, 'aria-pressed': !hidden.has(kind) }, icon(kind), () => {
      if (!hidden.delete(kind)) hidden.add(kind);
      toggle.setAttribute('aria-pressed', !hidden.has(kind));
      apply();
    });
    $('.kinds', root).append(filled(toggle, {}, KINDS[kind], html('span', {}, count(counts[kind]))));
  }
}

function addKeys(timeline) {
  const { root } = timeline;
  $('[data-key=a]', root).hidden = !timeline.first;
  root.addEventListener('click', ({ target }) => {
    KEYS[target.dataset.key]?.(timeline);
    if (!target.isConnected && target.matches('button')) $('.list', root).focus({ preventScroll: true });
  });
  root.addEventListener('keydown', event => {
    const { key, target } = event;
    const isOfControl = target.matches('input, select, .selected') || key === 'Enter' && target.matches('button');
    if (!(key in KEYS) || isOfControl || event.ctrlKey || event.metaKey || event.altKey) return;
    event.preventDefault();
    KEYS[key](timeline);
  });
}

function addPointer(timeline) {
  const { root } = timeline, lanes = $('.lanes > svg', root);
  const eventAt = target => eventOf.get(target.closest('g, .row'));
  const inRun = x => timeline.whole.timeAt(x);
  onDrag(lanes, (left, right) => timeline.showBetween(left, right), target => timeline.select(eventAt(target)));
  onDrag($('.minimap', root),
    (left, right) => timeline.show({ from: inRun(left), to: inRun(right) }),
    (_, x) => timeline.centre(inRun(x)));
  onHover(lanes, ({ target }) => {
    const event = eventAt(target);
    return event ? clip(`${event.label} ${event.text}`, 200) : '';
  });
  lanes.addEventListener('wheel', event => {
    if (!event.ctrlKey && !event.metaKey) return;
    event.preventDefault();
    timeline.zoom(event.deltaY > 0 ? 1.25 : 0.8, pointerX(lanes, event));
  }, { passive: false });
  $('.list', root).addEventListener('click', ({ target }) => eventAt(target) && timeline.select(eventAt(target)));
}
