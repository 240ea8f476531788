// Zooms the charts over time of one run together. Their edges are those of plot/time.rs.

const CHART_EDGES = [84, 1022];

// `chosen` gets each range that is dragged. The overview always shows the whole run, and leads to the timeline.
function connectCharts(run, end, chosen) {
  const whole = new Scale({ from: 0, to: end }, ...CHART_EDGES), charts = $$('.over-time', run);
  const isFixed = chart => chart.closest('.overview');
  let zoomed = whole;
  const zoom = range => {
    zoomed = new Scale(range, ...CHART_EDGES);
    charts.filter(chart => !isFixed(chart)).forEach(chart => zoomChart(chart, whole, zoomed));
  };
  for (const chart of charts) {
    const timeAt = x => (isFixed(chart) ? whole : zoomed).timeAt(clamp(x, ...CHART_EDGES));
    onDrag(chart, (left, right) => {
      const range = { from: timeAt(left), to: timeAt(right) };
      if (range.to - range.from < RANGE_NS_MIN) return;
      chosen(range);
      if (isFixed(chart)) $('.explorer', run)?.closest('.panel').scrollIntoView();
      else zoom(range);
    });
    onHover(chart, event => {
      const title = $(':scope > title', event.target.closest('g') ?? svg('g'));
      return moment(timeAt(pointerX(chart, event))) + (title ? ` · ${title.textContent}` : '');
    });
    chart.addEventListener('dblclick', () => zoom(whole));
  }
}

function zoomChart(chart, whole, zoomed) {
  const ticks = $('.ticks', chart), floor = Number(ticks.dataset.floor);
  const { x, width } = whole.extent(zoomed.from, zoomed.to);
  $('.plane', chart).setAttribute('viewBox', `${x} 0 ${width} ${floor}`);
  ticks.replaceChildren(...zoomed.ticks().flatMap(({ x, text }) => [
    svg('path', { class: 'by-axis', d: `M${x} ${floor}v5` }),
    svg('text', { class: 'in-text', x, y: floor + 18, 'text-anchor': 'middle' }, text),
  ]));
}
