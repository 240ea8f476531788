// The page of `wrack play`. It sends commands, and swaps in the parts that the server has rendered.
// The playground defines `wrackTransport`, which answers the same requests without a server.
/* global Readout, wrackTransport */

const POLL_MS = 500;
const CLICK_MS = 400;
const byId = id => document.getElementById(id);
const isSandbox = document.body.classList.contains('sandbox');
const viewForm = byId('view');
const timeSlider = byId('time');
const joinForm = byId('join');
const shown = new Map();
let clock = { now_ms: 0, end_ms: 0, is_running: false };
let queue = Promise.resolve();
let pending = 0;
let isPointerDown = false;
let isOffline = false;
// In an exercise, the earlier time that only this page shows.
let pastMs = null;
let askedCommand = null;
let player = joinForm ? sessionStorage.getItem('player') : '';

async function post(request) {
  if (typeof wrackTransport === 'function') return wrackTransport(request);
  const response = await fetch('api', { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(request) });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

function currentView() {
  const { node = '', tab, level, search, key, before } = Object.fromEntries(new FormData(viewForm));
  const beforeMs = before === '' ? null : Math.max(0, Math.round(Number(before) * 1000));
  return { node, tab, level, search, key, before_ms: beforeMs, at_ms: pastMs };
}

// Requests go one after the other, so that an older answer never replaces a newer one.
function send(command) {
  pending += 1;
  if (command?.type === 'step') forgetView();
  if (command) document.body.classList.add('is-busy');
  queue = queue.then(async () => {
    try {
      const response = await post({ view: currentView(), command, player });
      await endOfClick();
      show(response, Boolean(command));
      return !response.problem;
    } catch (error) {
      isOffline = true;
      showProblem(error instanceof TypeError ? 'The server does not answer. If it has stopped, start it again; this page then continues.' : error.message);
      return false;
    } finally {
      pending -= 1;
      if (pending === 0) document.body.classList.remove('is-busy');
    }
  });
  return queue;
}

// Replacing the element under a pressed button would lose the click. A long press does not hold up the page.
async function endOfClick() {
  for (let waited = 0; isPointerDown && waited < CLICK_MS; waited += 20) await new Promise(resolve => setTimeout(resolve, 20));
}

// Anything that ends an exercise asks first.
function ask(question, command) {
  byId('question-text').textContent = question;
  askedCommand = command;
  byId('question').showModal();
}

function moveClock(command, toMs) {
  if (!isSandbox && toMs >= clock.end_ms && clock.now_ms < clock.end_ms) ask('Skip to the end? This uses up the rest of the time.', command);
  else send(command);
}

// What somebody looked at in one step means nothing in the next.
function forgetView() {
  pastMs = null;
  for (const name of ['search', 'key', 'before']) viewForm.elements[name].value = '';
}

function showProblem(text) {
  byId('problem').textContent = text ?? '';
  byId('problem').hidden = !text;
}

function show(response, wasCommand) {
  clock = response.clock;
  if (wasCommand || isOffline) showProblem(response.problem);
  isOffline = false;
  showClock();
  showNodes(response.nodes);
  byId('alerts').textContent = response.alerts;
  byId('alerts').classList.toggle('is-firing', response.is_firing);
  for (const [id, html] of Object.entries(response.parts)) swap(byId(id), html, wasCommand);
  if (response.download) download(response.download);
}

// The facilitator can also pause an exercise whose clock waits for the first player.
const canPause = () => clock.is_running || clock.is_waiting;

function showClock() {
  const seconds = ms => `${(ms / 1000).toFixed(1)} s`;
  if (pastMs >= clock.now_ms) pastMs = null;
  const shownMs = pastMs ?? clock.now_ms;
  for (const control of document.querySelectorAll('[data-needs]')) control.hidden = !clock[control.dataset.needs];
  byId('present').hidden = pastMs === null;
  byId('pace').textContent = clock.pace;
  byId('now').textContent = `${seconds(shownMs)} of ${Math.round(clock.end_ms / 1000)} s`;
  byId('play').firstChild.textContent = canPause() ? 'Pause' : 'Play';
  byId('speed').value = clock.speed;
  timeSlider.max = clock.end_ms;
  if (!isPointerDown) timeSlider.value = shownMs;
  timeSlider.setAttribute('aria-valuetext', seconds(shownMs));
  byId('board').style.setProperty('--now', `${100 * clock.now_ms / clock.axis_ms}%`);
}

function showNodes(names) {
  const select = viewForm.elements.node;
  if (shown.get(select) === names.join('\n')) return;
  shown.set(select, names.join('\n'));
  const options = first => [new Option(first, ''), ...names.map(name => new Option(name, name))];
  select.replaceChildren(...options('all nodes'));
  byId('diagnosis')?.elements.component.replaceChildren(...options('choose one'));
}

// A part stays while somebody presses a button or drags a slider, because the click would be lost with it. It also stays
// while some of its text is selected, so that a line of a log can be copied.
function swap(part, html, wasCommand) {
  if (shown.get(part) === html) return;
  const focused = part.contains(document.activeElement) ? document.activeElement : null;
  const hasSelection = !getSelection().isCollapsed && part.contains(getSelection().anchorNode);
  if (!wasCommand && (isPointerDown || hasSelection || part.querySelector('.is-edited'))) return;
  const identity = element => element.dataset.node ?? element.closest('[data-command]')?.dataset.command;
  const focusedIdentity = focused && identity(focused);
  const opened = [...part.querySelectorAll('details[data-name][open]')].map(details => details.dataset.name);
  shown.set(part, html);
  // The server escapes every text, and the page's policy allows no other script.
  part.innerHTML = html;
  for (const details of part.querySelectorAll('details[data-name]')) details.open = opened.includes(details.dataset.name);
  for (const graph of part.querySelectorAll('.graph')) new Readout(graph);
  if (!focusedIdentity) return;
  [...part.querySelectorAll('[data-node], button, input')].find(element => identity(element) === focusedIdentity)?.focus({ preventScroll: true });
}

function download({ name, text }) {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob([text], { type: 'text/plain' }));
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 10000);
}

function look() {
  for (const fields of viewForm.querySelectorAll('[data-tab]')) fields.hidden = fields.dataset.tab !== viewForm.elements.tab.value;
  byId('inspector').scrollTop = 0;
  send({ type: 'look' });
}

function selectNode(name) {
  if (viewForm.elements.node.value === name) return;
  viewForm.elements.node.value = name;
  look();
  if (!isSandbox && matchMedia('(max-width: 900px)').matches) viewForm.scrollIntoView({ block: 'center' });
}

function seek(ms) {
  // Dragging the slider out of the past only returns to the present.
  const isPrivate = !isSandbox && (ms < clock.now_ms || !clock.can_control || pastMs !== null);
  pastMs = isPrivate && ms < clock.now_ms ? ms : null;
  if (isPrivate) send(null);
  else moveClock({ type: 'seek', to_ms: Math.max(0, Math.round(ms)) }, ms);
}

function join(name) {
  player = name;
  sessionStorage.setItem('player', name);
  joinForm.hidden = true;
  send(null);
}

const stopOf = slider => slider.dataset.stops.split('|')[slider.valueAsNumber];

async function submit(form) {
  const slider = form.querySelector('[data-stops]');
  const fields = slider ? { value: stopOf(slider) } : Object.fromEntries(new FormData(form));
  // A slider whose value was refused must go back.
  if (slider) shown.delete(byId('controls'));
  const isAccepted = await send({ ...JSON.parse(form.dataset.command), ...fields });
  if (isAccepted && !slider) form.reset();
}

document.addEventListener('click', event => {
  const { node, link, to, command, question, skip } = event.target.closest('[data-node], [data-link], button')?.dataset ?? {};
  if (node && isSandbox && event.detail === 2 && node !== 'clients') send({ type: 'act', move: 'crash', node });
  else if (node) selectNode(node);
  else if (link && isSandbox) send({ type: 'toggle-link', ends: [link, to] });
  // The second click of a double click can land on the button that has replaced the first one.
  else if (question && event.detail < 2) ask(question, JSON.parse(command));
  else if (command && event.detail < 2) send(JSON.parse(command));
  else if (skip) moveClock({ type: 'skip', by_ms: Number(skip) }, clock.now_ms + Number(skip));
});
document.addEventListener('keydown', event => {
  const node = event.target.dataset?.node;
  if (node && (event.key === 'Enter' || event.key === ' ')) {
    event.preventDefault();
    selectNode(node);
  }
});
document.addEventListener('input', event => {
  if (!event.target.dataset.stops) return;
  event.target.form.querySelector('output').textContent = stopOf(event.target);
  event.target.setAttribute('aria-valuetext', stopOf(event.target));
  event.target.form.classList.add('is-edited');
});
document.addEventListener('change', event => {
  if (event.target.form === viewForm && event.target.type !== 'search' && event.target.type !== 'number') look();
  else if (event.target.form?.hasAttribute('data-at-once')) submit(event.target.form);
});
document.addEventListener('submit', event => {
  event.preventDefault();
  if (event.target === viewForm) look();
  else if (event.target === joinForm) join(joinForm.elements.player.value);
  else if (event.target.dataset.command) submit(event.target);
});
document.addEventListener('pointerdown', () => { isPointerDown = true; });
for (const type of ['pointerup', 'pointercancel']) document.addEventListener(type, () => { isPointerDown = false; });
byId('play').addEventListener('click', () => send({ type: canPause() ? 'pause' : 'play' }));
byId('decline').addEventListener('click', () => byId('question').close());
byId('confirm').addEventListener('click', () => {
  byId('question').close();
  send(askedCommand);
});
byId('speed').addEventListener('change', event => send({ type: 'speed', factor: Number(event.target.value) }));
byId('present').addEventListener('click', () => {
  pastMs = null;
  send(null);
});
timeSlider.addEventListener('change', () => seek(timeSlider.valueAsNumber));
if (isSandbox) byId('board').addEventListener('chart-time', event => seek(event.detail / 1e6));

// Other people can act on the same exercise, so its page also asks while the time stands still.
setInterval(() => { if (pending === 0 && player !== null && (clock.is_running || !isSandbox || isOffline)) send(null); }, POLL_MS);
if (!joinForm) send(null);
else if (player !== null) join(player);
