// Moves the time of a dashboard. The page has one text, scale and piece of each line for each interval.
/* global Readout */

const INTERVAL_MS = 500;
// With Shift, an arrow moves by this many intervals.
const LEAP = 10;

const all = selector => [...document.querySelectorAll(selector)];
const timed = selector => all(`:is(#played, .player) ${selector}`);
const [slider, play, now, played] = ['time', 'play', 'now', 'played'].map(id => document.getElementById(id));
const last = Number(slider.max);
const texts = timed('[data-texts]').map(element => [element, element.dataset.texts.split('|')]);
const views = timed('[data-views]').map(element => [element, element.dataset.views.split('|')]);
const paths = timed('path.values').map(element => [element, element.getAttribute('d').split(' ')]);
let timer = null;

function show(wanted) {
  const index = Math.max(0, Math.min(last, wanted));
  // A screen reader repeats a status whenever it is set.
  for (const [element, frames] of texts) if (element.textContent !== frames[index]) element.textContent = frames[index];
  for (const [element, frames] of views) element.setAttribute('viewBox', frames[index]);
  for (const [element, pieces] of paths) element.setAttribute('d', pieces.slice(0, index + 1).join(' '));
  for (const element of timed('[data-from]')) element.toggleAttribute('hidden', Number(element.dataset.from) > index || Number(element.dataset.before) <= index);
  played.style.setProperty('--later', `${100 * (last - index) / (last + 1)}%`);
  played.dataset.until = (index + 1) / (last + 1);
  slider.value = index;
  slider.setAttribute('aria-valuetext', now.textContent);
  if (index === last) stopPlaying();
}

function stopPlaying() {
  clearInterval(timer);
  timer = null;
  play.firstChild.textContent = 'Play';
}

function start() {
  Readout.hide();
  if (slider.valueAsNumber === last) show(0);
  timer = setInterval(() => show(slider.valueAsNumber + 1), INTERVAL_MS);
  play.firstChild.textContent = 'Stop';
}

function move(intervals) {
  stopPlaying();
  Readout.hide();
  show(slider.valueAsNumber + intervals);
}

function onKey(event) {
  const key = event.key.toLowerCase();
  if (event.altKey || event.ctrlKey || event.metaKey) return;
  if (key === ' ' && event.target.matches('button, summary, [type=checkbox]')) return;
  const control = all('[data-key]').find(control => control.dataset.key === key);
  if (key === 'home') move(-last);
  else if (!control) return;
  else if (event.shiftKey && control.dataset.move) move(LEAP * control.dataset.move);
  else control.click();
  event.preventDefault();
}

play.addEventListener('click', () => timer === null ? start() : stopPlaying());
for (const button of all('[data-move]')) button.addEventListener('click', () => move(Number(button.dataset.move)));
slider.addEventListener('input', () => move(0));
addEventListener('keydown', onKey);
addEventListener('beforeprint', stopPlaying);
// After a click with the mouse, Space plays, and does not repeat that click.
all('.toolbar')[0].addEventListener('click', event => { if (event.detail) slider.focus({ preventScroll: true }); });
all('.player')[0].hidden = false;
show(0);
