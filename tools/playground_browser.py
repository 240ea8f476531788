"""Tests the playground from file:// in an offline Chromium, and times its first result.

usage: playground_browser.py CHROMIUM PAGE ARTIFACTS
"""

import json
import pathlib
import sys
import time

from browser import PHONE, Browser, check, failures, started

WAIT_S = 120
HASH = "document.getElementById('trace-hash')?.textContent"
MARKUP = "<img src=x><b id=injected>"
# Makes the command `reset` end the instance of the module, as a panic does.
TRAP = """{
  const call = Simulator.prototype.call;
  Simulator.prototype.call = function (message) {
    if (message.ask?.request.command?.type !== 'reset') return call.call(this, message);
    this.call = null;
    throw new Error('a panic for the test');
  };
}"""


def wait_for(browser: Browser, expression: str) -> None:
    deadline = time.monotonic() + WAIT_S
    while not browser.evaluate(f"Boolean({expression})"):
        if time.monotonic() > deadline:
            message = browser.text("#mistakes, #problem")
            raise SystemExit(f"timed out: {expression}; the page says: {message}")
        time.sleep(0.02)


def fill(browser: Browser, name: str, value: str) -> None:
    field = f"document.getElementById('chooser').elements.{name}"
    browser.evaluate(f"{field}.value = {json.dumps(value)}")
    browser.evaluate(f"{field}.dispatchEvent(new Event('change'))")


def wait_for_new_run(browser: Browser, old_hash: str) -> str:
    wait_for(browser, f"{HASH} !== '{old_hash}' && !document.querySelector('.is-busy')")
    return str(browser.evaluate(HASH))


def evaluate_in_worker(browser: Browser, expression: str) -> None:
    page_session = browser.session
    browser.send(
        "Target.setAutoAttach", autoAttach=True, waitForDebuggerOnStart=False, flatten=True
    )
    attached = [one for one in browser.events if one.get("method") == "Target.attachedToTarget"]
    browser.session = attached[-1]["params"]["sessionId"]
    browser.evaluate(expression)
    browser.session = page_session


def plays(browser: Browser, artifacts: pathlib.Path) -> None:
    first = browser.evaluate(HASH)
    fill(browser, "variant", "stale_local_read")
    broken = wait_for_new_run(browser, first)
    check(browser.count(".verdict.is-bad") == 1, "the broken variant of Raft does not fail")
    link = "document.querySelector('#map [data-link]')"
    browser.evaluate(f"{link}.dispatchEvent(new Event('click', {{bubbles: true}}))")
    cut = wait_for_new_run(browser, broken)
    check(browser.count(".history li") == 1, "a click on a link is not listed as a move")
    browser.picture(artifacts / "playground.png")
    fill(browser, "scenario", "retries/retry-storm")
    wait_for_new_run(browser, cut)
    check("retry-storm" in browser.text("#head"), "another scenario does not open")


def edits(browser: Browser, artifacts: pathlib.Path) -> None:
    before = browser.evaluate(HASH)
    text = browser.evaluate("document.getElementById('chooser').elements.text.value")
    browser.click("#chooser summary")
    fill(browser, "text", f'"{MARKUP}" = 1\n{text}')
    browser.click("#chooser details button")
    wait_for(browser, "!document.getElementById('mistakes').hidden")
    check(MARKUP in browser.text("#mistakes"), "a mistake is not quoted as text")
    check(browser.evaluate(HASH) == before, "a mistake ends the current sandbox")
    browser.picture(artifacts / "playground-mistake.png", whole=False)
    fill(browser, "text", text.replace('title = "', f'title = "{MARKUP}', 1))
    fill(browser, "seed", "7")
    browser.click("#chooser details button")
    wait_for_new_run(browser, before)
    check(MARKUP in browser.text("#head"), "an edited title is not shown as text")
    check(not browser.count("#mistakes"), "a corrected mistake is still shown")


def recovers(browser: Browser) -> None:
    before = browser.evaluate(HASH)
    browser.evaluate("send({type: 'act', move: 'surge', multiplier: 2})")
    played = wait_for_new_run(browser, before)
    evaluate_in_worker(browser, TRAP)
    browser.evaluate("send({type: 'reset'})")
    check("a panic for the test" in browser.text("#problem"), "a panic is not reported")
    check(browser.evaluate(HASH) == played, "a panic loses the earlier moves")


def main(chromium: str, page: pathlib.Path, artifacts: pathlib.Path) -> None:
    artifacts.mkdir(parents=True, exist_ok=True)
    with started(chromium) as browser:
        browser.open(page)
        wait_for(browser, HASH)
        seconds = browser.evaluate("performance.now()") / 1000
        print(f"{page.stat().st_size / 1e6:.1f} MB, first result after {seconds:.1f} s")
        plays(browser, artifacts)
        edits(browser, artifacts)
        recovers(browser)
        check(not browser.complaints(), f"the browser complains: {browser.complaints()}")
        check(not browser.requests(), f"the page makes requests: {browser.requests()}")
        browser.open(page, size=PHONE)
        wait_for(browser, HASH)
        width = browser.evaluate("document.documentElement.scrollWidth")
        check(width <= PHONE[0], "the page is wider than a phone")
    sys.exit(1 if failures else 0)


if __name__ == "__main__":
    main(sys.argv[1], pathlib.Path(sys.argv[2]).resolve(), pathlib.Path(sys.argv[3]))
