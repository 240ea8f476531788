"""Tests reports in a real Chromium, which is offline.

Each page is measured at desktop and phone width. The first is also opened without scripts, printed, used by keyboard
and mouse, and audited for accessibility (axe-core). With WRACK_ALL_CASES=1, every page is printed, timed, and audited
unfolded in light and dark mode and on a phone. Screenshots are kept as artifacts.

The script controls the browser over its debugging pipe, so it needs only Python's standard library.

usage: browser.py CHROMIUM AXE ARTIFACTS PAGE...
       browser.py --pictures CHROMIUM PAGE FIRST_SCREEN.png [TIMELINE.png]
       browser.py --tall-picture CHROMIUM PAGE PICTURE.png
       browser.py --charts CHROMIUM PAGE PICTURE.png ID...
"""

import base64
import contextlib
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time

ALL_CASES = os.environ.get("WRACK_ALL_CASES") == "1"
DESK = (1280, 800)
PHONE = (390, 844)
# How long a page may be when it opens, by its class.
HEIGHTS = {"of-run": 4000, "of-check": 4000, "of-gameday": 5000}
# Headings that the report of a run must have without scripts.
HEADINGS = {"Timeline", "Impact", "Anomalies", "Guarantees", "Blast radius", "Faults", "Latency",
            "Throughput by function"}
# Limits on an idle machine: time to the first paint, and length of a task while scrolling.
FIRST_PAINT_MS = 500
TASK_MS = 200
# On a busy or slow machine the limits are multiplied by its slowdown, which a fixed piece of work measures.
# The best of several attempts counts, because other processes use the machine too.
WORK_MS = 60
ATTEMPTS = 3
SLOW_MAX = 8
FLAGS = """--headless=new --no-sandbox --disable-gpu --disable-quic --no-first-run --disable-sync
--disable-background-networking --disable-component-update --disable-extensions --hide-scrollbars
--force-color-profile=srgb --remote-debugging-pipe""".split()

failures = []


def check(holds, what):
    if not holds:
        failures.append(what)
        print(f"FAILED: {what}", file=sys.stderr)


class Browser:
    """One tab of the browser."""

    def __init__(self, chromium, profile):
        to_child, self.write = os.pipe()
        self.read, from_child = os.pipe()
        # The browser reads commands from file descriptor 3 and writes results to 4.
        script = f'exec 3<&{to_child} 4>&{from_child}; exec "$@"'
        command = ["bash", "-c", script, "bash", chromium, *FLAGS, f"--user-data-dir={profile}"]
        quiet = subprocess.DEVNULL
        self.process = subprocess.Popen(command, pass_fds=(to_child, from_child), stdout=quiet, stderr=quiet)
        os.close(to_child)
        os.close(from_child)
        self.number = 0
        self.buffer = b""
        self.events = []
        self.session = None
        target = self.send("Target.createTarget", url="about:blank")["targetId"]
        self.session = self.send("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        for domain in ["Page", "Runtime", "Log", "Network"]:
            self.send(f"{domain}.enable")
        conditions = {"offline": True, "latency": 0, "downloadThroughput": -1, "uploadThroughput": -1}
        self.send("Network.emulateNetworkConditions", **conditions)

    def receive(self):
        while b"\0" not in self.buffer:
            part = os.read(self.read, 1 << 20)
            if not part:
                raise SystemExit("the browser has exited")
            self.buffer += part
        message, self.buffer = self.buffer.split(b"\0", 1)
        return json.loads(message)

    def send(self, method, **parameters):
        self.number += 1
        message = {"id": self.number, "method": method, "params": parameters}
        if self.session:
            message["sessionId"] = self.session
        os.write(self.write, json.dumps(message).encode() + b"\0")
        while True:
            answer = self.receive()
            if answer.get("id") == self.number:
                if "error" in answer:
                    raise SystemExit(f"{method}: {answer['error']}")
                return answer["result"]
            self.events.append(answer)

    def evaluate(self, expression):
        answer = self.send("Runtime.evaluate", expression=expression, awaitPromise=True, returnByValue=True)
        if "exceptionDetails" in answer:
            raise SystemExit(f"{expression[:80]}: {answer['exceptionDetails']}")
        return answer["result"].get("value")

    def open(self, page, size=DESK, scripts=True, dark=False, fragment=""):
        self.events.clear()
        scheme = {"name": "prefers-color-scheme", "value": "dark" if dark else "light"}
        motion = {"name": "prefers-reduced-motion", "value": "reduce"}
        self.send("Emulation.setEmulatedMedia", media="screen", features=[scheme, motion])
        self.send("Emulation.setScriptExecutionDisabled", value=not scripts)
        width, height = size
        self.send("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=False)
        self.send("Page.navigate", url=page.as_uri() + fragment)
        while not any(event.get("method") == "Page.loadEventFired" for event in self.events):
            self.events.append(self.receive())
        if scripts:
            self.await_timelines()

    def await_timelines(self):
        deadline = time.monotonic() + 30
        waiting = ".unscripted, .cluster:not(.still, :has(.cluster-player))"
        while self.count(waiting) and time.monotonic() < deadline:
            time.sleep(0.05)
        check(not self.count(waiting), "a timeline or a cluster view does not start")

    def each(self, selector, expression):
        """The value of an expression for each visible element `e`."""
        elements = f"[...document.querySelectorAll({json.dumps(selector)})]"
        return self.evaluate(f"{elements}.filter(e => e.checkVisibility()).map(e => {expression})")

    def count(self, selector):
        return len(self.each(selector, "0"))

    def text(self, selector):
        return "\n".join(self.each(selector, "e.textContent"))

    def drag(self, selector, start, end):
        """Drags across the first such element, between two shares of its width."""
        element = f"document.querySelector({json.dumps(selector)})"
        box = self.evaluate(f"{element}.scrollIntoView({{block: 'center'}}), {element}.getBoundingClientRect().toJSON()")
        for kind, share in [("mousePressed", start), ("mouseMoved", end), ("mouseReleased", end)]:
            x, y = box["x"] + share * box["width"], box["y"] + box["height"] / 2
            self.mouse(kind, x, y)

    def mouse(self, kind: str, x: float, y: float) -> None:
        self.send("Input.dispatchMouseEvent", type=kind, x=x, y=y, button="left", clickCount=1)

    def click(self, selector):
        self.drag(selector, 0.5, 0.5)

    def key(self, key, code=None, shift=False):
        known = {"Tab": 9, "Enter": 13, "Escape": 27, "Home": 36, "ArrowLeft": 37, "ArrowRight": 39}
        common = {"key": key, "code": code or key, "windowsVirtualKeyCode": known.get(key, 0), "modifiers": 8 if shift else 0}
        text = {"text": "\r"} if key == "Enter" else {}
        self.send("Input.dispatchKeyEvent", type="keyDown", **common, **text)
        self.send("Input.dispatchKeyEvent", type="keyUp", **common)

    def complaints(self):
        self.evaluate("0")
        names = {"Log.entryAdded", "Runtime.exceptionThrown", "Runtime.consoleAPICalled"}
        return [json.dumps(event)[:400] for event in self.events if event.get("method") in names]

    def requests(self):
        urls = [e["params"]["request"]["url"] for e in self.events if e.get("method") == "Network.requestWillBeSent"]
        return [url for url in urls if not url.startswith(("file:", "data:", "blob:"))]

    def picture(self, path, whole=True):
        data = self.send("Page.captureScreenshot", format="png", captureBeyondViewport=whole)["data"]
        path.write_bytes(base64.b64decode(data))


def fits(browser, page, artifacts):
    """Checks the size of a page, and that it has no errors and makes no requests."""
    name = page.stem
    for size in (DESK, PHONE):
        browser.open(page, size=size)
        [[width, height]] = browser.each("html", "[e.scrollWidth, e.scrollHeight]")
        check(width <= size[0], f"{name} is {width} px wide on {size[0]} px")
        check(not browser.requests(), f"{name} requests {browser.requests()}")
        check(not browser.complaints(), f"{name}: {browser.complaints()}")
        if size == DESK:
            print(f"{name}: {height} px")
            check(height <= HEIGHTS.get(browser.evaluate("document.body.className"), height), f"{name} is too long")
            bottoms = browser.each(".first-screen > .outcome", "e.getBoundingClientRect().bottom")
            check(all(bottom <= size[1] for bottom in bottoms), f"{name}: the first screen ends at {bottoms}")
            browser.picture(artifacts / f"{name}.png", whole=False)


def audit(browser, axe, name):
    browser.evaluate(axe)
    found = browser.evaluate("axe.run(document, {resultTypes: ['violations']}).then(r => r.violations.map(v => [v.id, "
                             "v.nodes.slice(0, 3).map(n => n.target.join(' ') + ' ' + n.failureSummary.slice(0, 160))]))")
    check(not found, f"{name}: {json.dumps(found)[:1500]}")


def in_every_mode(browser, page, axe, artifacts):
    name = page.stem
    browser.open(page, scripts=False)
    check(not browser.complaints(), f"{name}: without scripts: {browser.complaints()}")
    browser.picture(artifacts / f"{name}-without-scripts.png")
    browser.open(page)
    quick(browser, page, name)
    (artifacts / f"{name}.pdf").write_bytes(printed(browser))
    for words, size, dark in [("light", DESK, False), ("dark", DESK, True), ("phone", PHONE, False)]:
        browser.open(page, size=size, dark=dark)
        browser.picture(artifacts / f"{name}-{words}.png")
        browser.each(".unfold", "e.click()")
        browser.await_timelines()
        check(browser.each("html", "e.scrollWidth") == [size[0]], f"{name}, {words}: unfolded, it is too wide")
        audit(browser, axe, f"{name}, {words}")


def works_without_scripts(browser, page):
    browser.open(page, scripts=False)
    for heading in sorted(HEADINGS):
        check(heading in browser.text("h2"), f"without scripts there is no panel {heading}")
    for part in (".cause", ".diagram .violation", ".cluster .marked", ".command", ".overview .graph", ".unscripted .graph"):
        check(browser.count(part), f"without scripts there is no {part}")
    check(browser.each("html", "e.scrollHeight")[0] <= HEIGHTS["of-run"], "without scripts the page is too long")
    check(not browser.count("button"), "without scripts there are buttons")
    browser.click(".unscripted > details > summary")
    check("message" in browser.text(".events td"), "without scripts a click shows no messages")


def prints(browser, path):
    browser.send("Emulation.setEmulatedMedia", media="print")
    check(browser.count(".lanes rect") and not browser.count(".controls"), "the lanes are not printed alone")
    browser.evaluate("document.getElementById('view-executive').click()")
    pdf = printed(browser)
    path.write_bytes(pdf)
    sheets = pdf.count(b"/Type /Page\n") or pdf.count(b"/Type /Page ")
    check(sheets == 1, f"{path.name} takes {sheets} sheets")


def quick(browser, page, name):
    """Checks that the first panel appears quickly and that scrolling does not block."""
    work = "(() => { const from = performance.now(); let x = 0; for (let i = 0; i < 3e7; i++) x = (x * 31 + i) | 0; " \
           "return performance.now() - from + (x & 0); })()"
    slow = min(max(1, min(browser.evaluate(work) for _ in range(ATTEMPTS)) / WORK_MS), SLOW_MAX)
    painted = longest = float("inf")
    for attempt in range(ATTEMPTS):
        if attempt > 0:
            print(f"retried: speed of {name} in a browser: first paint {painted:.0f} ms, longest task {longest:.0f} ms")
            browser.open(page)
        paint = browser.evaluate(
            """new Promise(done => { new PerformanceObserver(list => done(list.getEntries()[0].startTime))
            .observe({type: 'paint', buffered: true}); setTimeout(() => done(1e9), 20000); })"""
        )
        task = browser.evaluate(
            """new Promise(done => { const tasks = []; new PerformanceObserver(list =>
            list.getEntries().forEach(e => tasks.push(e.duration))).observe({type: 'longtask'});
            let y = 0; const step = () => { scrollTo(0, y += 900); y < document.body.scrollHeight
            ? setTimeout(step, 16) : setTimeout(() => done(Math.max(0, ...tasks)), 120); }; step(); })"""
        )
        painted, longest = min(painted, paint), min(longest, task)
        if painted < FIRST_PAINT_MS * slow and longest < TASK_MS * slow:
            break
    print(f"{name}: first paint {painted:.0f} ms, longest task while scrolling {longest:.0f} ms, "
          f"on a machine {slow:.1f} times as slow as a quiet one")
    check(painted < FIRST_PAINT_MS * slow, f"{name}: the first paint came after {painted:.0f} ms")
    check(longest < TASK_MS * slow, f"{name}: a task took {longest:.0f} ms while scrolling")


def printed(browser):
    browser.send("Emulation.setEmulatedMedia", media="", features=[])
    browser.send("Emulation.clearDeviceMetricsOverride")
    data = browser.send("Page.printToPDF", printBackground=True, paperWidth=8.27, paperHeight=11.69, preferCSSPageSize=True)
    return base64.b64decode(data["data"])


def navigates(browser, name):
    """Tests the bar by keyboard, and links."""
    where = "(document.activeElement.textContent || document.activeElement.id).trim().slice(0, 40)"
    browser.evaluate("document.activeElement.blur()")
    browser.key("Tab")
    check(browser.evaluate(where) == "Skip to the verdict", f"{name}: the first focus is {browser.evaluate(where)!r}")
    browser.key("Tab")
    check(browser.evaluate("document.activeElement.id") == "view-debug", f"{name}: the second focus is not the choice of view")
    browser.key("ArrowLeft")
    check(browser.evaluate("document.getElementById('view-on-call').checked"), f"{name}: an arrow does not choose a view")
    browser.key("ArrowRight")
    browser.key("Tab")
    browser.key("Enter")
    check(browser.evaluate("document.querySelector('.contents').open"), f"{name}: Enter does not open the contents")
    browser.key("Escape")
    check(not browser.evaluate("document.querySelector('.contents').open"), f"{name}: Escape does not close the contents")
    stuck = browser.evaluate("[...document.querySelectorAll('a[href^=\"#\"]')].filter(a => !document.getElementById(a.hash.slice(1))).length")
    check(stuck == 0, f"{name}: {stuck} links have no target")


def shown_time(browser):
    """The range of the timeline, in seconds."""
    return [float(number) for number in re.findall(r"([\d.]+) s", browser.text(".status [role=status]"))]


def selects(browser):
    """Checks that lanes, list and details follow one selection. The anomaly is a stale read."""
    start, end = shown_time(browser)
    read = browser.text(".selected")
    check("read" in read and 0 < start < end < 60, f"the timeline does not open at the anomaly: {read}")
    check(browser.count(".lanes .operation .involved") >= 3, "bars are missing")
    browser.each(".lanes", "e.focus()")
    browser.key("ArrowDown")
    check(browser.text(".selected") != read, "an arrow does not select the next event")
    browser.key("ArrowUp")
    check(browser.text(".selected") == read, "an arrow does not select the previous event")
    browser.click(".lanes .fault rect")
    check("partition" in browser.text(".selected") and "partition" in browser.text(".row.current"), "a click selects no fault")
    browser.click(".row.state")
    check(browser.count(".lanes .state .current") == 1, "the lanes do not follow the list")
    browser.click("[data-key='a']")
    check(browser.text(".selected") == read, "the button for the anomaly does not select the read")


def zooms(browser):
    def shows(start, end):
        return all(abs(got - share * whole) < 0.01 for got, share in zip(shown_time(browser), (start, end)))

    browser.click("[data-key='0']")
    whole = shown_time(browser)[1]
    browser.key("+")
    for key, start in [("ArrowLeft", 0), ("ArrowRight", 0.5)]:
        for _ in range(4):
            browser.key(key)
        check(shows(start, start + 0.5), f"after + and {key} the range is {shown_time(browser)}")
    browser.drag(".lanes > svg", 0.5, 0.6)
    start, end = shown_time(browser)
    check(0.7 * whole < start < end < 0.8 * whole, f"a drag selects {start} to {end}")
    browser.click("#over-time")
    browser.drag(".fold [aria-label='Latency over time']", 0.15, 0.25)
    check(shown_time(browser)[1] < 0.3 * whole, "the timeline does not follow a chart")
    browser.click("#blast-radius")
    widths = browser.each(".fold .plane", "e.clientWidth / e.parentNode.clientWidth")
    check(len(widths) == 2 and min(widths) > 5, f"the charts do not zoom together: {widths}")
    check(browser.each("html", "e.scrollWidth <= innerWidth") == [True], "a zoomed chart widens the page")
    browser.click("[data-key=a]")


def filters(browser):
    browser.key("/")
    browser.send("Input.insertText", text="APPEND message")
    rows = browser.each(".row", "e.textContent")
    check(rows and all("Append" in row for row in rows), "the list does not follow the filter by text")
    check(browser.count(".lanes .arrow") and not browser.count(".lanes .operation rect"), "the lanes are not filtered")
    browser.each(".controls select", "(e.value = 1, e.dispatchEvent(new Event('input', {bubbles: true})))")
    places = browser.each(".row .place", "e.textContent")
    check(places and all("n2" in place for place in places), "the list does not follow the filter by node")
    browser.click("[data-kind=message]")
    check(not browser.count(".row"), "messages cannot be hidden")


def follows_time(browser: Browser, page: pathlib.Path, other_page: pathlib.Path) -> None:
    """Moves the cluster view of a stale read. The first partition begins after 5 s."""

    def seconds() -> float:
        return float(browser.text(".cluster-time").split()[0])

    def state() -> list[str]:
        return browser.each(".cluster h2, .cluster-map, .cluster-notes", "e.innerHTML")

    browser.open(page, scripts=False)
    violation = state()
    browser.open(other_page, scripts=False)
    browser.open(page, fragment="#view=on-call&t=3")
    check(seconds() == 3 and browser.count("#view-on-call:checked"), "a fragment does not restore the view")
    check(not browser.count(".cluster-map :is(.cut, .marked)"), "the cluster shows the partition too early")
    browser.evaluate("dispatchEvent(new Event('beforeprint'))")
    check(state() == violation, "the printed cluster differs from the one without scripts")
    browser.evaluate("dispatchEvent(new Event('afterprint'))")
    browser.click(".cluster-player button")
    browser.evaluate("new Promise(done => setTimeout(() => requestAnimationFrame(done), 50))")
    check(seconds() > 3, "the cluster view does not play")
    browser.click(".first-screen .diagram [data-ns]")
    browser.key("ArrowDown")
    second = browser.each(".first-screen .diagram [data-ns]", "e.dataset.ns / 1e9")[1]
    check(abs(seconds() - second) < 0.002, f"the second row leads to {seconds()} s")
    check(browser.count(".diagram [aria-current]") == 1, "the selected row is not marked")
    check(browser.evaluate("location.hash") == f"#view=on-call&t={second}", "the address lacks the time")
    browser.click(".overview .area")
    check(25 < seconds() < 35, f"the middle of the overview leads to {seconds()} s")
    browser.click("[data-key='0']")
    browser.click(".lanes .fault rect")
    check(browser.text(".selected .time").startswith(f"{seconds():.3f}"), "the cluster does not follow the timeline")
    check(browser.count(".cluster-map .cut") == 4, "the links are not cut when a partition begins")
    browser.click(".cluster-player input")
    check(25 < seconds() < 35, f"the middle of the slider leads to {seconds()} s")
    browser.click(".cluster-player button:last-child")
    check(state() == violation, "Reset does not return to the violation")
    check(not browser.complaints(), f"{page.stem}: {browser.complaints()}")


def explore(browser, page, axe, artifacts):
    works_without_scripts(browser, page)
    browser.open(page)
    navigates(browser, page.stem)
    audit(browser, axe, page.stem)
    for test in (selects, zooms, filters):
        test(browser)
    check(not browser.complaints(), f"{page.stem}: {browser.complaints()}")
    browser.open(page)
    prints(browser, artifacts / "executive.pdf")


def shows_a_miss(browser, page, axe, artifacts):
    """The run is valid, and misses its availability because of partitions."""
    for words, size, dark in [("phone-dark", PHONE, True), ("desk", DESK, False)]:
        browser.open(page, size=size, dark=dark)
        browser.picture(artifacts / f"missed-{words}.png", whole=False)
        for view in ("debug", "on-call"):
            browser.evaluate(f"document.getElementById('view-{view}').click()")
            where, verdict = f"{words}, {view}", browser.text(".verdict")
            check(verdict.startswith("MISSED") and "availability" in verdict, f"{where}: the headline is {verdict}")
            check("partition" in browser.text(".ruling"), f"{where}: no fault is named")
            check(browser.count(".cluster-map .cut") == 4, f"{where}: the cluster view shows no partition")
            [bottom] = browser.each(".missed .graph", "e.getBoundingClientRect().bottom")
            check(bottom <= size[1], f"{where}: the chart of the miss ends at {bottom}")
            # The chart of the miss is on the first screen, and its card does not repeat it.
            limits = browser.count(":is(.missed, .objective) .plane .by-limit")
            check(limits == browser.count(".objective") > 2, f"{where}: a limit is not drawn")
        labels = [box for box in browser.each(".graph text", "e.getBoundingClientRect().toJSON()") if box["width"]]
        check(all(0 < box["left"] and box["right"] < size[0] and box["height"] >= 10 for box in labels),
              f"{words}: a label of a chart cannot be read")
        audit(browser, axe, f"missed, {words}")
        browser.evaluate("document.getElementById('view-executive').click()")
        check("MISSED" in browser.text(".gist") and not browser.count(".first-screen"), f"{words}: no executive summary")
        audit(browser, axe, f"missed, {words}, executive")
    browser.open(page)
    browser.click("#timeline")
    browser.await_timelines()
    rows = set(browser.each(".lanes .operation rect", "e.y.baseVal.value"))
    check(len(rows) > browser.text(".lanes .lane-name").count("client") + 1, "concurrent operations share a row")
    prints(browser, artifacts / "missed-executive.pdf")


def shows_values(browser: Browser, page: pathlib.Path) -> None:
    """Reads a chart on a phone by mouse, keyboard and touch."""
    browser.open(page, size=PHONE)
    chart = ".overview figure .area"
    browser.click(chart)
    clicked = browser.text(".readout")
    check("successful" in clicked and "/s" in clicked, f"the pointer shows {clicked!r}")
    browser.key("ArrowRight", shift=True)
    check(browser.text(".readout") not in ("", clicked), "an arrow key does not move through a chart")
    browser.key("Escape")
    check(not browser.text(".readout"), "Escape does not hide a chart's values")
    box = browser.each(chart, "e.getBoundingClientRect().toJSON()")[0]
    check(box["left"] > 0 and box["right"] < PHONE[0], "the whole run does not fit a phone")
    browser.send("Input.dispatchTouchEvent", type="touchStart", touchPoints=[{"x": box["x"] + 50, "y": box["y"] + 20}])
    browser.send("Input.dispatchTouchEvent", type="touchEnd", touchPoints=[])
    check("successful" in browser.text(".readout"), "a touch shows no values")


def reveals_steps(browser, report):
    browser.open(report)
    check(not browser.count(".outcome"), "a game day shows an answer before a click")
    browser.click("#s2")
    browser.await_timelines()
    check(browser.count(".outcome") == browser.count(".lanes") == 1, "a click does not show the run of one step")


def keeps_notes(browser, brief, postmortem):
    """Types into the pages of a game day with the keyboard, and checks that the text stays."""
    browser.open(brief)
    browser.evaluate("document.getElementById('said-1').focus()")
    browser.send("Input.insertText", text="n2 takes over <b>")
    browser.evaluate("document.querySelector('input[type=checkbox]').click()")
    browser.evaluate("document.getElementById('saw-1').focus()")
    browser.send("Input.dispatchKeyEvent", type="rawKeyDown", key="t", code="KeyT", modifiers=1)
    browser.open(brief)
    value = "document.getElementById('{}').value"
    check(browser.evaluate(value.format("said-1")) == "n2 takes over <b>", "a note is lost when the page is reloaded")
    check(browser.evaluate("document.querySelector('input[type=checkbox]').checked"), "a checked box is lost")
    stamp = browser.evaluate(value.format("saw-1"))
    check(len(stamp) == 9 and stamp.count(":") == 2, f"Alt+T inserts no time but {stamp!r}")
    saved = browser.evaluate("document.documentElement.outerHTML")
    check("n2 takes over &lt;b&gt;</textarea>" in saved, "a saved page does not contain the notes")
    browser.open(postmortem)
    check(browser.evaluate(value.format("said-1")) == "n2 takes over <b>", "the post-mortem does not take over the notes")


def keeps_answers(browser, brief):
    """Checks that the answer of a step is neither shown nor printed before a click."""
    browser.open(brief)
    for is_revealed in (False, True):
        for media in ("screen", "print"):
            browser.send("Emulation.setEmulatedMedia", media=media)
            is_shown = browser.evaluate("document.querySelector('.answer h3').checkVisibility()")
            check(is_shown == is_revealed, f"{media}: an answer is {'shown before' if is_shown else 'hidden after'} a click")
        browser.evaluate("document.querySelector('.answer summary').click()")
    browser.send("Emulation.setEmulatedMedia", media="")


def plays(browser, page):
    """Moves the time of a dashboard. Its owner crashes at 12 s, and a page fires before 20 s."""
    browser.open(page, scripts=False)
    check("down" in browser.text(".changes li") and not browser.count("button"), "without scripts the run is not whole")
    browser.open(page)
    for now, has_begun in [("10.5 s", False), ("20.5 s", True)]:
        for _ in range(2):
            browser.key("ArrowRight", shift=True)
        check(browser.text("#now") == now, f"arrows lead to {browser.text('#now')}, not to {now}")
        for media in ("print", "screen"):
            browser.send("Emulation.setEmulatedMedia", media=media)
            signs = ["down" in browser.text(".changes li, .states b"), "Page" in browser.text("#firing"),
                     " s" in browser.text(".plots figure:nth-child(4) .value-axis")]
            check(signs == [has_begun] * 3, f"{media}, at {now}: node, page and scale show {signs}")
        drawn = max(browser.each("path.values", "e.getBBox().x + e.getBBox().width"))
        check(abs(drawn / 1000 * 60 - float(now[:-2])) < 0.1, f"at {now} the lines end at {drawn}")
    for share, is_past in [(0.3, True), (0.4, False)]:
        browser.drag("#played .area", share, share)
        check(bool(browser.text(".readout")) == is_past, f"at {now}, {share:.0%} of a chart shows {browser.text('.readout')!r}")
    browser.key(" ", code="Space")
    browser.evaluate("new Promise(done => setTimeout(done, 600))")
    check(browser.text("#now") != now, "Space does not play")
    browser.click("[data-key=end]")
    check((browser.text("#now"), browser.text("#play span")) == ("60 s", "Play"), "a click does not lead to the end")


def reveals_faults(browser, page, axe):
    browser.open(page)
    browser.key("End")
    answer = "crash"
    check(answer not in browser.evaluate("document.body.innerText"), "the answer shows before it is revealed")
    check(not any(browser.each(".fault-spans", "e.getBoundingClientRect().width")), "a fault is drawn before it is revealed")
    browser.key("r")
    check(answer in browser.evaluate("document.body.innerText"), "the answer does not show when it is revealed")
    check(browser.count("#played .fault-spans") == browser.count("#played .area") > 5, "a chart lacks the fault")
    browser.click(".remedy summary")
    check(browser.count(".remedy path.values"), "a remedy has no charts")
    audit(browser, axe, page.stem)
    check(not browser.complaints(), f"{page.stem}: {browser.complaints()}")


@contextlib.contextmanager
def started(chromium):
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as profile:
        browser = Browser(chromium, profile)
        try:
            yield browser
        finally:
            browser.process.terminate()
            browser.process.wait()


def leads_to_runs(browser, page):
    """Checks that the keyboard leads from the second point of a comparison to the command of its run."""
    browser.open(page)
    browser.evaluate("document.querySelector('.heat a[href=\"#point-2\"]').focus()")
    browser.key("Enter")
    browser.evaluate("new Promise(done => requestAnimationFrame(() => setTimeout(done, 100)))")
    shown = browser.text(".compared-point[open]:has(#point-2) dl code")
    check("--set client.attempts=" in shown, f"{page.stem}: a point leads to {shown!r}")


def links_to_reports(browser: Browser, page: pathlib.Path, axe: str) -> None:
    """Checks that an index is accessible, and that each of its entries links to a file."""
    browser.open(page)
    audit(browser, axe, page.stem)
    links = browser.each(".index h3", "decodeURIComponent(e.querySelector('a').pathname)")
    check(links and all(map(os.path.isfile, links)), f"{page.stem} links to {links}")


def take_tall_picture(chromium, page, picture):
    with started(chromium) as browser:
        browser.open(pathlib.Path(page).resolve(), size=(DESK[0], 1250))
        browser.picture(pathlib.Path(picture), whole=False)


def take_charts(chromium: str, page: str, picture: str, *ids: str) -> None:
    """A picture of only the charts with these ids."""
    selectors = json.dumps([f"#{name}-numbers" for name in ids])
    with started(chromium) as browser:
        browser.open(pathlib.Path(page).resolve(), size=(DESK[0], 200))
        parts = f"{selectors}.map(s => document.querySelector(s).parentElement)"
        browser.each("main", f"e.replaceChildren(...{parts})")
        browser.each("nav, .numbers-of", "e.remove()")
        browser.picture(pathlib.Path(picture))


def take_pictures(chromium, page, first_screen, timeline=None):
    with started(chromium) as browser:
        browser.open(pathlib.Path(page).resolve())
        if pathlib.Path(page).name.startswith("dashboard"):
            browser.key("End")
        browser.picture(pathlib.Path(first_screen), whole=False)
        if timeline:
            browser.each("#timeline", "e.scrollIntoView()")
            browser.picture(pathlib.Path(timeline), whole=False)


def main():
    if sys.argv[1] == "--pictures":
        return take_pictures(*sys.argv[2:])
    if sys.argv[1] == "--tall-picture":
        return take_tall_picture(*sys.argv[2:])
    if sys.argv[1] == "--charts":
        return take_charts(*sys.argv[2:])
    chromium, axe, artifacts, *pages = sys.argv[1:]
    artifacts = pathlib.Path(artifacts)
    artifacts.mkdir(parents=True, exist_ok=True)
    axe = pathlib.Path(axe).read_text(encoding="utf-8")
    began = time.monotonic()
    with started(chromium) as browser:
        named = {page.stem: page.resolve() for page in map(pathlib.Path, pages)}
        for page in named.values():
            fits(browser, page, artifacts)
            if ALL_CASES:
                in_every_mode(browser, page, axe, artifacts)
        explore(browser, named["stale-local-read"], axe, artifacts)
        follows_time(browser, named["stale-local-read"], named["index"])
        shows_a_miss(browser, named["missed"], axe, artifacts)
        shows_values(browser, named["stale-local-read"])
        leads_to_runs(browser, named["curves"])
        leads_to_runs(browser, named["heat-maps"])
        links_to_reports(browser, named["index"], axe)
        reveals_steps(browser, named["gameday-report"])
        keeps_notes(browser, named["gameday-brief"], named["gameday-postmortem"])
        keeps_answers(browser, named["gameday-brief"])
        plays(browser, named["dashboard-1"])
        reveals_faults(browser, named["facilitator-1"], axe)
    print(f"{len(pages)} pages tested in {time.monotonic() - began:.0f} s; screenshots in {artifacts}")
    sys.exit(1 if failures else 0)


if __name__ == "__main__":
    main()
