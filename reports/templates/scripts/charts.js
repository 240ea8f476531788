// Zooms the time charts of one run together.
/* global $, $$, svg, clamp, onDrag, Scale, RANGE_NS_MIN */
/* exported connectCharts */

// `chosen` gets each range that is dragged. The overview always shows the whole run, and leads to the timeline.
function connectCharts(run, end, chosen) {
  const RANGE_MIN = end / 200;
  const whole = { from: 0, to: end };
  const charts = $$('.over-time', run).filter(chart => !chart.closest('.board'));
  const isFixed = chart => chart.closest('.first-screen, .overview') || $('.states', chart);
  const zoomers = charts.filter(chart => !isFixed(chart)).map(chart => chartZoomer(chart, whole));
  let zoomed = whole;
  const zoom = range => {
    zoomed = range;
    zoomers.forEach(zoomer => zoomer(range));
  };
  for (const chart of charts) {
    const overlay = $('.overlay', chart);
    let isTouch = false;
    overlay.addEventListener('pointerdown', event => { isTouch = event.pointerType === 'touch'; });
    overlay.addEventListener('dblclick', () => zoom(whole));
    onDrag(overlay, (left, right) => {
      // A finger slides along a chart to read its values.
      if (isTouch) return;
      const { width } = overlay.getBoundingClientRect();
      const scale = new Scale(isFixed(chart) ? whole : zoomed, 0, width);
      const [from, to] = [left, right].map(x => scale.timeAt(clamp(x, 0, width)));
      if (to - from < RANGE_NS_MIN) return;
      chosen({ from, to });
      if (isFixed(chart)) $('.explorer', run)?.closest('.panel').scrollIntoView();
      else zoom({ from, to: Math.max(to, from + RANGE_MIN) });
    });
  }
}

// Returns a function that makes the chart show a range.
function chartZoomer(chart, whole) {
  const AXIS_WIDTH = 400;
  const area = $('.area', chart);
  const axis = $('.x-axis', chart);
  const wholeTicks = [...axis.children];
  return range => {
    const length = range.to - range.from;
    area.classList.toggle('zoomed', range !== whole);
    area.style.setProperty('--zoom', `${100 * whole.to / length}%`);
    area.style.setProperty('--pan', `${-100 * range.from / length}%`);
    const tick = ({ x, text }) => svg('text', { x: `${100 * x / AXIS_WIDTH}%` }, text);
    axis.replaceChildren(...range === whole ? wholeTicks : new Scale(range, 0, AXIS_WIDTH).ticks().map(tick));
  };
}
