// Elements, texts and gestures that all parts of a page use.

const $ = (selector, root = document) => root.querySelector(selector);
const $$ = (selector, root = document) => [...root.querySelectorAll(selector)];
const html = (name, ...rest) => filled(document.createElement(name), ...rest);
const svg = (name, ...rest) => filled(document.createElementNS('http://www.w3.org/2000/svg', name), ...rest);

// Strings among the children become text, never markup.
function filled(element, attributes = {}, ...children) {
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  element.append(...children);
  return element;
}

function button(attributes, text, act) {
  const element = html('button', { type: 'button', ...attributes }, text);
  element.addEventListener('click', act);
  return element;
}

const clamp = (value, least, most) => Math.max(least, Math.min(most, value));
const clip = (text, most) => text.length > most ? text.slice(0, most - 1) + '…' : text;
const count = number => number.toLocaleString('en');
const counted = (number, noun) => `${count(number)} ${noun}${number === 1 ? '' : 's'}`;

// Truncates, as the texts of the report do.
function moment(ns, decimals = 3) {
  return (Math.floor(ns / 10 ** (9 - decimals)) / 10 ** decimals).toFixed(decimals) + ' s';
}

function duration(ns) {
  const units = [[1e9, 's'], [1e6, 'ms'], [1e3, 'us']];
  const [size, unit] = units.find(([size]) => ns >= size) ?? [1, 'ns'];
  return `${Number((ns / size).toPrecision(3))} ${unit}`;
}

// The bytes that html/packing.rs has compressed.
async function inflate(text) {
  const packed = Uint8Array.from(atob(text), letter => letter.charCodeAt(0));
  const stream = new Blob([packed]).stream().pipeThrough(new DecompressionStream('deflate-raw'));
  return new Uint8Array(await new Response(stream).arrayBuffer());
}

// Scrolls a box, but not the page, so that one of its elements is visible.
function scrollWithin(box, element) {
  const [outer, inner] = [box, element].map(one => one.getBoundingClientRect());
  if (inner.top >= outer.top && inner.bottom <= outer.bottom) return;
  box.scrollTop += inner.top - outer.top - (outer.height - inner.height) / 2;
}

// Shows what `textAt` returns for a pointer event beside the pointer.
function onHover(element, textAt) {
  const tip = $('.tip');
  element.addEventListener('pointerleave', () => { tip.hidden = true; });
  element.addEventListener('pointermove', event => {
    tip.textContent = textAt(event);
    tip.hidden = !tip.textContent;
    tip.style.left = clamp(event.clientX + 14, 4, innerWidth - tip.offsetWidth - 8) + 'px';
    tip.style.top = event.clientY + 18 + 'px';
  });
}

// The horizontal position of a pointer event in the units of a drawing.
const pointerX = (drawing, event) => new DOMPoint(event.clientX, 0).matrixTransform(drawing.getScreenCTM().inverse()).x;

// Calls `dragged` with both ends of a horizontal drag, or `clicked` with the element and the position.
function onDrag(drawing, dragged, clicked) {
  const DRAG_MIN = 6;
  const shade = svg('rect', { class: 'chosen', height: '100%' });
  let start = null;
  const ends = event => [start.x, pointerX(drawing, event)].sort((a, b) => a - b);
  drawing.addEventListener('pointerdown', event => {
    if (event.button !== 0) return;
    start = { x: pointerX(drawing, event), target: event.target };
    drawing.setPointerCapture(event.pointerId);
  });
  drawing.addEventListener('pointermove', event => {
    if (!start) return;
    const [left, right] = ends(event);
    drawing.append(filled(shade, { x: left, width: right - left }));
  });
  drawing.addEventListener('pointerup', event => {
    if (!start) return;
    const [left, right] = ends(event);
    if (right - left > DRAG_MIN) dragged(left, right);
    else clicked?.(start.target, left);
  });
  drawing.addEventListener('lostpointercapture', () => {
    start = null;
    shade.remove();
  });
}
