"""Tests reports in a real Chromium, which is offline.

Each page is opened without and with scripts, at desktop and phone width, in light and dark mode, printed, used
by keyboard, and audited for accessibility (axe-core). Screenshots are kept as artifacts.

The script controls the browser over its debugging pipe, so it needs only Python's standard library.

usage: browser.py CHROMIUM AXE ARTIFACTS PAGE...
"""

import base64
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import time

DESK = (1280, 900)
PHONE = (390, 844)
# Headings that the report of a run must have without scripts.
HEADINGS = {"Impact", "Anomalies", "Guarantees", "Blast radius", "Faults", "Nodes", "Latency and throughput",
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

    def open(self, page, size=DESK, scripts=True, dark=False):
        self.events.clear()
        scheme = {"name": "prefers-color-scheme", "value": "dark" if dark else "light"}
        motion = {"name": "prefers-reduced-motion", "value": "reduce"}
        self.send("Emulation.setEmulatedMedia", media="screen", features=[scheme, motion])
        self.send("Emulation.setScriptExecutionDisabled", value=not scripts)
        width, height = size
        self.send("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=False)
        self.send("Page.navigate", url=page.as_uri())
        while not any(event.get("method") == "Page.loadEventFired" for event in self.events):
            self.events.append(self.receive())

    def key(self, key, code=None, shift=False):
        known = {"Tab": 9, "Enter": 13, "Escape": 27, "ArrowLeft": 37, "ArrowRight": 39}
        common = {"key": key, "code": code or key, "windowsVirtualKeyCode": known[key], "modifiers": 8 if shift else 0}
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


def look(browser, page, axe, artifacts, name):
    is_run = "of-run" in page.read_text(encoding="utf-8")[:400_000]

    # Without scripts all panels are there.
    browser.open(page, scripts=False)
    body = browser.send("DOM.getDocument", depth=0)
    html = browser.send("DOM.getOuterHTML", nodeId=body["root"]["nodeId"])["outerHTML"]
    if is_run:
        for heading in sorted(HEADINGS):
            check(f">{heading}" in html, f"{name}: without scripts there is no panel \"{heading}\"")
    check(not browser.complaints(), f"{name}: without scripts: {browser.complaints()}")
    browser.picture(artifacts / f"{name}-without-scripts.png")

    # With scripts there are no errors and no requests, and the first panel appears quickly.
    browser.open(page)
    check(not browser.requests(), f"{name} requests {browser.requests()}")
    quick(browser, page, name)
    begin = time.monotonic()
    if is_run:
        waits = "document.querySelectorAll('.found-table tbody tr').length"
        while browser.evaluate(waits) == 0 and time.monotonic() - begin < 60:
            time.sleep(0.05)
        check(browser.evaluate(waits) > 0, f"{name}: the operations are not unpacked")
        browser.evaluate("scrollTo(0, 0)")
        interact(browser, name)
    check(not browser.complaints(), f"{name}: {browser.complaints()}")

    # Light, dark, phone: a screenshot and an audit of each.
    for words, size, dark in [("light", DESK, False), ("dark", DESK, True), ("phone", PHONE, False)]:
        browser.open(page, size=size, dark=dark)
        browser.picture(artifacts / f"{name}-{words}.png")
        wide = browser.evaluate("document.documentElement.scrollWidth")
        check(wide <= size[0], f"{name} is {wide} px wide on {size[0]} px")
        browser.evaluate(axe)
        found = browser.evaluate("axe.run(document).then(r => r.violations.map(v => [v.id, v.nodes.slice(0, 3)"
                                 ".map(n => n.target.join(' ') + ' ' + n.failureSummary.slice(0, 160))]))")
        check(not found, f"{name}, {words}: {json.dumps(found)[:1500]}")

    # Printed: the whole page, and the executive view on one sheet.
    browser.open(page)
    pdf = printed(browser)
    (artifacts / f"{name}.pdf").write_bytes(pdf)
    if is_run:
        browser.evaluate("document.getElementById('view-executive').click()")
        pdf = printed(browser)
        (artifacts / f"{name}-executive.pdf").write_bytes(pdf)
        sheets = pdf.count(b"/Type /Page\n") or pdf.count(b"/Type /Page ")
        check(sheets == 1, f"{name}: the executive view takes {sheets} sheets")


def quick(browser, page, name):
    """Checks that the first panel appears quickly and that scrolling does not block."""
    work = "(() => { const from = performance.now(); let x = 0; for (let i = 0; i < 3e7; i++) x = (x * 31 + i) | 0; " \
           "return performance.now() - from + (x & 0); })()"
    slow = min(max(1, min(browser.evaluate(work) for _ in range(ATTEMPTS)) / WORK_MS), SLOW_MAX)
    painted = longest = float("inf")
    for attempt in range(ATTEMPTS):
        if attempt > 0:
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
        if painted < FIRST_PAINT_MS and longest < TASK_MS:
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


def interact(browser, name):
    """Tests keyboard navigation, buttons, filters and links."""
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
    before = browser.evaluate("document.querySelector('.plane').getAttribute('viewBox')")
    browser.evaluate("[...document.querySelectorAll('.tools button')].find(b => b.textContent === 'Zoom in').click()")
    after = browser.evaluate("document.querySelector('.plane').getAttribute('viewBox')")
    check(before != after, f"{name}: zooming has no effect")
    some = "[...document.querySelectorAll('.found')].map(e => e.textContent).join()"
    before = browser.evaluate(some)
    browser.evaluate("{ const s = document.querySelector('.filters select'); s.selectedIndex = 1; s.dispatchEvent(new Event('change')); }")
    check(before != browser.evaluate(some) or "of 0 " in before, f"{name}: a filter has no effect")
    stuck = browser.evaluate("[...document.querySelectorAll('a[href^=\"#\"]')].filter(a => !document.getElementById(a.hash.slice(1))).length")
    check(stuck == 0, f"{name}: {stuck} links have no target")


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


def main():
    chromium, axe, artifacts, *pages = sys.argv[1:]
    artifacts = pathlib.Path(artifacts)
    artifacts.mkdir(parents=True, exist_ok=True)
    axe = pathlib.Path(axe).read_text(encoding="utf-8")
    began = time.monotonic()
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as profile:
        browser = Browser(chromium, profile)
        try:
            for page in map(pathlib.Path, pages):
                look(browser, page.resolve(), axe, artifacts, page.stem)
            days = {page.stem: page for page in map(pathlib.Path, pages)}
            keeps_notes(browser, *(days[f"gameday-{name}"].resolve() for name in ("brief", "postmortem")))
            keeps_answers(browser, days["gameday-brief"].resolve())
        finally:
            browser.process.terminate()
            browser.process.wait()
    print(f"{len(pages)} pages tested in {time.monotonic() - began:.0f} s; screenshots in {artifacts}")
    sys.exit(1 if failures else 0)


main()
