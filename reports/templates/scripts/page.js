// Starts a page: its navigation, and the charts, cluster view and timeline of each run.

// The address can select a view: #view=executive. A link to a panel unfolds it, in a view that has it.
function followAddress() {
  const id = location.hash.match(/view=[^&]*/)?.[0].replace('=', '-') ?? location.hash.slice(1);
  const target = id && document.getElementById(id);
  if (!target) return;
  if (target.name === 'view') return target.click();
  for (let outer = target; outer; outer = outer.parentElement) if (outer.matches('details')) outer.open = true;
  if (!target.getClientRects().length) $('#view-debug')?.click();
  target.scrollIntoView();
}

function connectNavigation() {
  const contents = $('.contents'), unfold = $('.unfold');
  addEventListener('hashchange', followAddress);
  $('.views')?.addEventListener('change', event => {
    const kept = location.hash.slice(1).split('&').filter(part => part.includes('=') && !part.startsWith('view='));
    history.replaceState(null, '', `#${[...kept, event.target.id.replace('-', '=')].join('&')}`);
  });
  contents.addEventListener('click', event => { if (event.target.matches('a')) contents.open = false; });
  addEventListener('keydown', event => {
    if (event.key !== 'Escape' || !contents.open) return;
    contents.open = false;
    $('summary', contents).focus();
  });
  let isExpanded = false;
  unfold.hidden = !$('.fold');
  unfold.addEventListener('click', () => {
    isExpanded = !isExpanded;
    for (const fold of $$('.fold')) fold.open = isExpanded;
    unfold.textContent = isExpanded ? 'Collapse all' : 'Expand all';
  });
}

// A timeline starts when it is first visible, so the folded steps of a game day cost nothing.
function connectRun(run) {
  const end = Number(run.dataset.end), root = $('.explorer', run);
  let started, width = 0;
  connectCharts(run, end, range => started?.then(timeline => timeline.show(range)));
  if (!('DecompressionStream' in window)) return;
  let cursor;
  const moveCursor = () => started?.then(timeline => cursor !== undefined && timeline.goTo(cursor, ['message', 'operation', 'fault']));
  if ($('.cluster', run)) connectCluster(run, ns => {
    cursor = ns;
    moveCursor();
  });
  if (!root) return;
  new ResizeObserver(([{ contentRect }]) => {
    if (contentRect.width < WIDTH_MIN || contentRect.width === width) return;
    width = contentRect.width;
    if (started) return started.then(timeline => requestAnimationFrame(() => timeline.draw()));
    started = readEvents(root, end).then(read => new Timeline(root, end, read));
    moveCursor();
  }).observe(root);
}

connectNavigation();
$$('.run:not([data-end="0"])').forEach(connectRun);
followAddress();
