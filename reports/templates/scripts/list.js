// The list of the events that a timeline shows, and the details of the selected one.

// The list has this many rows before the selected event, and after it.
const ROWS_AROUND = 60;

function drawList(box, timeline) {
  const { shown, selected } = timeline, place = Math.max(0, shown.indexOf(selected));
  const [from, to] = [Math.max(0, place - ROWS_AROUND), Math.min(shown.length, place + ROWS_AROUND)];
  const more = (text, event) => button({ class: 'link', tabindex: -1 }, text, () => timeline.select(event));
  const rowOfSelected = () => [...box.children].find(row => selected && eventOf.get(row) === selected);
  const top = rowOfSelected()?.getBoundingClientRect().top;
  box.replaceChildren(...shown.slice(from, to).map(event => listRow(event, timeline)));
  if (from > 0) box.prepend(more(`${count(from)} earlier`, shown[from - 1]));
  if (to < shown.length) box.append(more(`${count(shown.length - to)} later`, shown[to]));
  if (!shown.length) box.append(html('p', {}, 'No event matches in this time range.'));
  const row = rowOfSelected();
  if (!row) return box.scrollTo(0, 0);
  // A row that was clicked stays under the pointer.
  if (top !== undefined) box.scrollTop += row.getBoundingClientRect().top - top;
  scrollWithin(box, row);
}

function listRow(event, timeline) {
  const row = html('div', { class: `row ${event.kind} ${timeline.emphasis(event)}` },
    html('span', { class: 'time' }, moment(event.ns, 4)),
    html('span', { class: 'place' }, timeline.place(event)),
    icon(event.kind),
    html('span', {}, html('b', {}, event.label), ' ', event.text));
  eventOf.set(row, event);
  return row;
}

function icon(kind) {
  const shape = SHAPES[kind] ?? (kind === 'message' ? 'm-6 -1h6v-3l6 4l-6 4v-3h-6z' : 'm-6 -3h12v6h-12z');
  return svg('svg', { class: `icon ${kind}`, viewBox: '0 0 14 14', 'aria-hidden': true }, svg('path', { d: `M7 7${shape}` }));
}

function drawDetails(box, timeline) {
  const event = timeline.selected;
  if (!event) return box.replaceChildren(html('p', { class: 'soft' }, 'Select an event to see its details.'));
  const length = event.end > event.ns ? `, for ${duration(event.end - event.ns)}` : '';
  box.replaceChildren(
    html('p', { class: 'soft' }, icon(event.kind), ` ${event.kind} `, html('b', {}, timeline.place(event))),
    html('p', { class: 'soft time' }, moment(event.ns, 6), event.isOpen ? ', never completed' : length),
    html('p', { class: 'content' }, html('b', {}, event.label), ' ', event.text),
    html('pre', {}, event.lines),
    button({ class: 'link', 'data-key': 'Enter' }, 'Zoom to it'));
}
