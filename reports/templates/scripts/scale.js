// Maps time to horizontal positions.
//
// A range is `{ from, to, gaps }` in nanoseconds. The operations of an anomaly often take milliseconds and lie seconds
// apart, so the time between them is compressed: a gap `{ from, to, length }` takes the space of `length`.

class Scale {
  constructor({ from, to, gaps = [] }, left, right) {
    Object.assign(this, { from, to, gaps, left, right });
    this.origin = this.compressed(from);
    this.nsPerPixel = (this.compressed(to) - this.origin) / (right - left);
  }

  compressed(ns) {
    let saved = 0;
    for (const { from, to, length } of this.gaps) saved += (clamp(ns, from, to) - from) * (1 - length / (to - from));
    return ns - saved;
  }

  x(ns) {
    return this.left + (this.compressed(ns) - this.origin) / this.nsPerPixel;
  }

  // The attributes of a rectangle for the visible part of a span.
  extent(from, to, widthMin = 0) {
    const [x, end] = [from, to].map(ns => clamp(this.x(ns), this.left, this.right));
    return { x, width: Math.max(end - x, widthMin) };
  }

  timeAt(x) {
    let ns = this.origin + (x - this.left) * this.nsPerPixel;
    for (const { from, to, length } of this.gaps) ns += clamp((ns - from) / length, 0, 1) * (to - from - length);
    return ns;
  }

  // Times with their labels. A short piece between gaps has one in its middle, a longer one has round times.
  ticks() {
    const DISTANCE_MIN = 80, GAP_MARGIN = 30;
    const least = Math.max(this.nsPerPixel * DISTANCE_MIN, 1), power = 10 ** Math.floor(Math.log10(least));
    const step = [1, 2, 5, 10].map(factor => factor * power).find(size => size >= least);
    const tick = (ns, unit) => ({ x: this.x(ns), text: moment(ns, clamp(9 - Math.floor(Math.log10(unit)), 0, 9)) });
    const margin = GAP_MARGIN * this.nsPerPixel;
    return [{ to: -Infinity }, ...this.gaps].flatMap((gap, place) => {
      const from = Math.max(gap.to + margin, this.from);
      const to = Math.min((this.gaps[place]?.from ?? Infinity) - margin, this.to);
      if (to - from < step) return from < to ? [tick((from + to) / 2, step / 10)] : [];
      const first = Math.ceil(from / step), length = Math.floor(to / step) - first + 1;
      return Array.from({ length }, (_, index) => tick((first + index) * step, step));
    });
  }
}

// The range that shows these times, each with a margin.
function rangeAround(times, margin) {
  const GAPS_MAX = 5, GAP_MARGINS_MIN = 8, GAP_SHARE = 0.09;
  const sorted = [...times].sort((a, b) => a - b);
  const [from, to] = [sorted[0] - margin, sorted.at(-1) + margin];
  const lengthOf = gap => gap.to - gap.from;
  const gaps = sorted.slice(1)
    .map((ns, place) => ({ from: sorted[place] + margin, to: ns - margin }))
    .filter(gap => lengthOf(gap) > GAP_MARGINS_MIN * margin)
    .sort((a, b) => lengthOf(b) - lengthOf(a))
    .slice(0, GAPS_MAX)
    .sort((a, b) => a.from - b.from);
  const length = GAP_SHARE * gaps.reduce((rest, gap) => rest - lengthOf(gap), to - from);
  return { from, to, gaps: gaps.filter(gap => lengthOf(gap) > length).map(gap => ({ ...gap, length })) };
}
