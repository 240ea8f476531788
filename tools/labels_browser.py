"""Checks a law in a real Chromium: the labels of charts and timelines can be read.

No two visible labels overlap, none is clipped, and none overprints the bar of another fault or
state. Each report is measured at three widths, and its timeline at several zoom levels.

usage: labels_browser.py CHROMIUM PAGE...
"""

import pathlib
import sys

from browser import DESK, PHONE, Browser, check, failures, started

SIZES = [DESK, (820, 1000), PHONE]
# The keys that show the timeline at its anomaly, as a whole, and zoomed in.
VIEWS = ["a", "0", "+", "+"]
# Returns what breaks the law inside of the elements that match a selector.
UNREADABLE = """selector => [...document.querySelectorAll(selector)].flatMap(root => {
  const SLACK = 0.6;
  const boxes = query => [...root.querySelectorAll(query)]
    .filter(element => element.checkVisibility())
    .map(element => ({ element, ...element.getBoundingClientRect().toJSON() }))
    .filter(box => box.width);
  // The box of a text includes space above and below its letters.
  const labels = boxes('svg text')
    .map(box => ({ ...box, top: box.top + 2, bottom: box.bottom - 2 }));
  const bars = boxes('.states rect, .lanes :is(.fault, .state) rect');
  const meet = (one, other) =>
    Math.min(one.right, other.right) - Math.max(one.left, other.left) > SLACK
    && Math.min(one.bottom, other.bottom) - Math.max(one.top, other.top) > SLACK;
  const isWithin = (inner, outer) =>
    inner.left > outer.left - SLACK && inner.right < outer.right + SLACK;
  const overprints = (label, bar) =>
    meet(label, bar) && (!isWithin(label, bar) || label.element.classList.contains('beside'));
  const frame = ({ element }) => {
    const drawing = element.closest('svg:not(svg svg)');
    const clips = getComputedStyle(drawing).overflow !== 'visible';
    return (clips ? drawing : root).getBoundingClientRect();
  };
  return labels.flatMap((label, index) => [
    ...labels.slice(0, index).filter(other => meet(label, other))
      .map(other => `overlaps "${other.element.textContent}"`),
    ...isWithin(label, frame(label)) ? [] : ['is clipped'],
    ...bars.some(bar => overprints(label, bar)) ? ['overprints a bar'] : [],
  ].map(problem => `"${label.element.textContent}" ${problem}`));
})"""


def check_labels(browser: Browser, selector: str, where: str) -> None:
    problems = browser.evaluate(f"({UNREADABLE})({selector!r})")
    check(not problems, f"{where}: {len(problems)} labels cannot be read: {problems[:4]}")


def main() -> None:
    chromium, *pages = sys.argv[1:]
    with started(chromium) as browser:
        for page in pages:
            browser.open(pathlib.Path(page).resolve())
            browser.each(".unfold", "e.click()")
            for width, height in SIZES:
                browser.send(
                    "Emulation.setDeviceMetricsOverride",
                    width=width,
                    height=height,
                    deviceScaleFactor=1,
                    mobile=False,
                )
                browser.evaluate(
                    "new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))"
                )
                check(
                    browser.count(".states text") and browser.count(".lanes text"),
                    f"{page} has no labels",
                )
                check_labels(browser, ".graph", f"{page}, {width} px, charts")
                for key in VIEWS:
                    browser.each(f"[data-key='{key}']", "e.click()")
                    check_labels(browser, ".viewer", f"{page}, {width} px, timeline after {key}")
                browser.each("[data-key='0']", "e.click()")
    print(f"the labels of {len(pages)} pages were measured")
    sys.exit(1 if failures else 0)


if __name__ == "__main__":
    main()
