// Shows a chart's values under the pointer or a finger, or where the arrow keys have moved.
// Positions are fractions of the whole horizontal axis. Dashboards load this file without the other scripts.

class Readout {
  static box = document.createElement('div');
  static crosshair = document.createElement('div');
  static shownAtScrollY = 0;

  static connectAll() {
    Readout.box.className = 'readout';
    Readout.box.setAttribute('role', 'status');
    Readout.crosshair.className = 'crosshair';
    document.body.append(Readout.box);
    for (const graph of document.querySelectorAll('.graph')) new Readout(graph);
    addEventListener('pointerdown', Readout.hide, true);
    addEventListener('scroll', () => { if (scrollY !== Readout.shownAtScrollY) Readout.hide(); });
    addEventListener('keydown', event => { if (event.key === 'Escape') Readout.hide(); });
  }

  static hide() {
    Readout.box.replaceChildren();
    Readout.crosshair.remove();
  }

  constructor(graph) {
    const area = graph.querySelector('.area');
    Object.assign(this, { graph, area, end: Number(graph.dataset.end), played: graph.closest('#played'), at: -1 });
    for (const title of this.all('title')) {
      title.parentNode.dataset.tip = title.textContent;
      title.remove();
    }
    for (const type of ['pointerdown', 'pointermove']) area.addEventListener(type, event => this.point(event.clientX));
    area.addEventListener('pointerleave', event => { if (event.pointerType !== 'touch') Readout.hide(); });
    area.addEventListener('focusout', event => { if (event.relatedTarget?.matches(':focus-visible')) Readout.hide(); });
    area.addEventListener('click', () => this.choose());
    const links = this.all('a');
    for (const link of links) link.addEventListener('focus', () => this.show(this.middle(link)));
    // On a dashboard, the arrow keys move the time, and the legend shows the values.
    if (this.played || links.length) return;
    area.tabIndex = 0;
    area.addEventListener('keydown', event => this.onKey(event));
  }

  all(selector) {
    return [...this.graph.querySelectorAll(selector)];
  }

  // The plane is wider than the area while the chart is zoomed.
  get plane() {
    return this.graph.querySelector('.plane').getBoundingClientRect();
  }

  fraction(clientX) {
    const { left, width } = this.plane;
    return (clientX - left) / width;
  }

  middle(element) {
    const { left, width } = element.getBoundingClientRect();
    return this.fraction(left + width / 2);
  }

  // Each series or lane, with its texts and the times at which they start.
  get series() {
    return this.parsed ??= this.all('b[data-texts]').map(element => {
      const texts = element.dataset.texts.split('|');
      const steps = element.dataset.steps?.split(' ').map(Number) ?? [0, this.end / texts.length];
      let ns = 0;
      return { element, texts, starts: texts.map((_, index) => ns += steps[index] ?? steps.at(-1)) };
    });
  }

  // A chart of dots snaps to the nearest one.
  point(clientX) {
    const at = this.fraction(clientX);
    const dots = this.all('circle[data-tip]').map(dot => this.middle(dot));
    this.show(dots.sort((a, b) => Math.abs(a - at) - Math.abs(b - at))[0] ?? at);
  }

  onKey(event) {
    if (event.altKey || event.ctrlKey || event.metaKey) return;
    if (event.key === 'Enter') return this.choose();
    const { left, right } = this.area.getBoundingClientRect();
    const [first, last] = [left - 1, right + 1].map(x => this.fraction(x));
    const starts = this.series.flatMap(series => series.starts).map(ns => ns / this.end);
    const marks = this.all('circle[data-tip], .states [data-tip]').map(mark => this.middle(mark));
    const stops = [...starts, ...marks].filter(at => first <= at && at <= last).sort((a, b) => a - b);
    const leap = event.shiftKey ? (last - first) / 10 : 0;
    const target = {
      Home: stops[0],
      End: stops.at(-1),
      ArrowLeft: stops.findLast(at => at < this.at - leap) ?? stops[0],
      ArrowRight: stops.find(at => at > this.at + leap) ?? stops.at(-1),
    }[event.key];
    if (target === undefined) return;
    event.preventDefault();
    event.stopPropagation();
    this.show(target);
  }

  choose() {
    if (this.end && this.at >= 0) this.graph.dispatchEvent(new CustomEvent('chart-time', { bubbles: true, detail: this.at * this.end }));
  }

  show(at) {
    this.at = Math.max(0, Math.min(1, at));
    const ns = Math.round(this.at * this.end);
    // A dashboard never shows values from later than its current time.
    if (this.played && ns >= Math.round(this.played.dataset.until * this.end)) return Readout.hide();
    const { box, crosshair } = Readout;
    Readout.shownAtScrollY = scrollY;
    const x = this.plane.left + this.at * this.plane.width;
    const time = this.end ? [[this.heading(ns)]] : [];
    box.replaceChildren(...[...time, ...this.values(ns), ...this.tips(x)].map(parts => {
      const row = document.createElement('div');
      row.append(...parts);
      return row;
    }));
    const { left, top, bottom } = this.area.getBoundingClientRect();
    if (crosshair.parentNode !== this.area) this.area.append(crosshair);
    crosshair.style.left = `${x - left}px`;
    box.style.left = `${Math.max(8, Math.min(x - box.offsetWidth / 2, document.body.clientWidth - box.offsetWidth - 8))}px`;
    const above = top - box.offsetHeight - 6;
    box.style.top = `${above >= 0 ? above : Math.min(bottom + 6, innerHeight - box.offsetHeight)}px`;
  }

  // A value stands for a whole interval, so the heading names that interval.
  heading(ns) {
    const decimals = Math.max(0, 12 - Math.floor(Math.log10(this.end)));
    const seconds = time => `${Number((time / 1e9).toFixed(decimals))} s`;
    if (!this.series.length) return `at ${seconds(ns)}`;
    const from = Math.max(...this.series.map(({ starts }) => starts.findLast(start => start <= ns) ?? 0));
    const to = Math.min(...this.series.map(({ starts }) => starts.find(start => start > ns) ?? this.end));
    return `${seconds(from)} to ${seconds(to)}`;
  }

  values(ns) {
    return this.series.filter(({ element }) => !element.parentNode.hidden).map(({ element, texts, starts }) => {
      const value = document.createElement('b');
      value.textContent = texts[starts.findLastIndex(start => start <= ns)] ?? '–';
      const label = [...element.parentNode.childNodes].slice(0, element.closest('li') ? 2 : 1);
      return [...label.map(node => node.cloneNode(true)), ' ', value];
    });
  }

  // The tooltips of the visible marks at x. Thin marks count as a little wider.
  tips(x) {
    const TARGET_WIDTH = 10;
    const TIPS_MAX = 12;
    const marks = this.all('[data-tip]').filter(mark => {
      const { left, width } = mark.getBoundingClientRect();
      return width > 0 && Math.abs(left + width / 2 - x) <= Math.max(width, TARGET_WIDTH) / 2;
    });
    return marks.slice(0, TIPS_MAX).map(mark => [mark.dataset.tip]);
  }
}

Readout.connectAll();
