"""Plays a sandbox and a game day of `wrack play` in a real Chromium, with mouse and keyboard.

usage: play_browser.py CHROMIUM AXE ARTIFACTS WRACK FOLDER
       play_browser.py --pictures CHROMIUM PICTURES WRACK FOLDER
"""

import contextlib
import json
import pathlib
import subprocess
import sys
import time
from collections.abc import Iterator

from browser import DESK, PHONE, Browser, audit, check, failures, started

WAIT_SECONDS = 60
MARKUP = "<img src=x onerror=alert(1)>"


class Address:
    """A URL in the place of a file, for `Browser.open`."""

    def __init__(self, url: str) -> None:
        self.url = url

    def as_uri(self) -> str:
        return self.url


@contextlib.contextmanager
def serving(wrack: str, name: str, folder: pathlib.Path, count: int) -> Iterator[list[str]]:
    """Starts a server, and yields its URLs."""
    command = [wrack, "play", name, "--out", str(folder)]
    with subprocess.Popen(
        command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True
    ) as server:
        try:
            assert server.stdout is not None
            yield [server.stdout.readline().split()[-1] for _ in range(count)]
        finally:
            server.terminate()


def await_text(browser: Browser, selector: str, words: str) -> None:
    deadline = time.monotonic() + WAIT_SECONDS
    while words not in browser.text(selector) and time.monotonic() < deadline:
        time.sleep(0.05)
    check(
        words in browser.text(selector),
        f"{selector} lacks {words!r}: {browser.text(selector)[:300]}",
    )


def click(browser: Browser, selector: str) -> None:
    """Clicks once the page has its answers, which can move the element."""
    browser.evaluate("queue")
    browser.click(selector)


def click_link(browser: Browser, start: str, end: str) -> None:
    """Clicks halfway along a link, which may be curved."""
    browser.evaluate("queue")
    link = f'[data-link="{start}"][data-to="{end}"]'
    point = browser.evaluate(f"""(() => {{
        const path = document.querySelector('{link} path');
        path.scrollIntoView({{block: 'center'}});
        const middle = path.getPointAtLength(path.getTotalLength() / 2);
        return DOMPoint.fromPoint(middle).matrixTransform(path.getScreenCTM()).toJSON();
    }})()""")
    for kind in ("mousePressed", "mouseReleased"):
        browser.mouse(kind, point["x"], point["y"])


def press(browser: Browser, label: str) -> None:
    """Clicks the button whose text begins with these words."""
    browser.evaluate("queue")
    buttons = "[...document.querySelectorAll('button')]"
    button = f"{buttons}.find(e => e.textContent.startsWith({json.dumps(label)}))"
    # A poll can replace the button, so the selector must also find its successor.
    command = browser.evaluate(f"{button}.closest('[data-command], [data-skip]').dataset.command")
    skip = browser.evaluate(f"{button}.dataset.skip")
    if skip:
        click(browser, f'[data-skip="{skip}"]')
        return
    holder = f"[data-command='{command}']"
    click(browser, f"button{holder}, {holder} button")


def look(
    browser: Browser, url: str, name: str, axe: str, artifacts: pathlib.Path, words: str
) -> None:
    """Opens a page on a phone and on a desktop, where it stays open."""
    for size in (PHONE, DESK):
        browser.open(Address(url), size=size)
        await_text(browser, "body", words)
        check(
            browser.each("html", "e.scrollWidth") == [size[0]],
            f"{name} is too wide on {size[0]} px",
        )
        check(not browser.complaints(), f"{name}: {browser.complaints()}")
    check(
        all(request.startswith(url.rsplit("/", 1)[0]) for request in browser.requests()),
        f"{name}: {browser.requests()}",
    )
    audit(browser, axe, name)
    browser.picture(artifacts / f"{name}.png")


def plays_a_sandbox(browser: Browser, url: str, axe: str, artifacts: pathlib.Path) -> None:
    look(browser, url, "sandbox", axe, artifacts, "None yet")
    before = browser.text("#summary")
    click(browser, '[data-node="store"]')
    await_text(browser, "#controls", "Act on store")
    press(browser, "Crash store")
    await_text(browser, "#history", "Crash store")
    check(browser.text("#summary") != before, "a crash does not change the verdict")
    press(browser, "Forward 5 s")
    await_text(browser, '[data-node="store"]', "down")
    press(browser, "End it now")
    await_text(browser, "#history", "until 7.0 s")
    click_link(browser, "owner-2", "clients")
    await_text(browser, "#history", "Cut the link")
    browser.evaluate("document.querySelector('[data-stops]').focus()")
    browser.key("ArrowRight")
    await_text(browser, "#history", "Set workload.rate to 75/s")
    check(not browser.complaints(), f"sandbox: {browser.complaints()}")


def join(browser: Browser, url: str, player: str) -> None:
    """Opens the team's page under a name, which this tab then remembers."""
    browser.open(Address(url))
    click(browser, "#join input")
    browser.send("Input.insertText", text=player)
    click(browser, "#join button")
    await_text(browser, "#history", "What the team did")


def choose(browser: Browser, selector: str, value: str) -> None:
    browser.evaluate(f"document.querySelector({json.dumps(selector)}).value = {json.dumps(value)}")


def plays_a_day(
    browser: Browser, other: Browser, urls: list[str], axe: str, artifacts: pathlib.Path
) -> None:
    """Two players share a step, and the first browser then becomes the facilitator's."""
    team, facilitator = urls
    join(browser, team, "first player")
    join(other, team, MARKUP)
    look(browser, team, "exercise", axe, artifacts, "Firing: Page")
    check(browser.count("#play") == 0, "a player can pause an exercise")
    click(browser, '[data-node="lease"]')
    await_text(browser, "#inspector", "refused a bid")
    click(browser, '[data-node="owner-2"]')
    await_text(browser, "#controls", "Act on owner-2")
    press(browser, "Fail over to owner-2")
    press(browser, "Fail over to owner-2")
    await_text(other, "#history", "Fail over to owner-2 (first player)")
    choose(other, "#diagnosis [name=component]", "owner-1")
    choose(other, "#diagnosis [name=kind]", "host")
    press(other, "Record the diagnosis")
    await_text(browser, "#history", f"owner-1: a dead or hung host. ({MARKUP})")
    other.evaluate("document.getElementById('time').focus()")
    other.key("Home")
    await_text(other, "#now", "0.0 s of")
    check(other.text("#history").count("Fail over") == 1, "the past changes the team's actions")
    check(not browser.text("#now").startswith("0.0 s"), "one player's past shows on another page")
    click(other, "#present")
    look(browser, facilitator, "facilitator", axe, artifacts, "The team's diagnosis")
    press(browser, "Forward 5 s")
    await_text(other, "#history", "done")
    press(browser, "Reveal the answer")
    click(browser, "#confirm")
    await_text(browser, "#facilitation", "The host of owner-1 died")
    press(browser, "Show the answer to the team")
    await_text(other, "#reveal", "The host of owner-1 died")
    check(not other.complaints(), f"second player: {other.complaints()}")
    look(browser, facilitator + "postmortem.html", "exercise-postmortem", axe, artifacts, MARKUP)
    await_text(browser, "main", "It diagnosed 1 incident correctly")


@contextlib.contextmanager
def online(chromium: str) -> Iterator[Browser]:
    with started(chromium) as browser:
        browser.send(
            "Network.emulateNetworkConditions",
            offline=False,
            latency=0,
            downloadThroughput=-1,
            uploadThroughput=-1,
        )
        yield browser


def take_pictures(chromium: str, pictures: str, wrack: str, folder: str) -> None:
    """Takes the pictures of the manual."""
    with online(chromium) as browser:
        for name, picture, node in [
            ("shop-day", "game-day", "api-1"),
            ("studies/overload", "sandbox", "owner-1"),
        ]:
            with serving(wrack, name, pathlib.Path(folder), 1) as urls:
                if picture == "game-day":
                    join(browser, urls[0], "on call")
                browser.open(Address(urls[0]), size=(1400, 900))
                await_text(browser, "#map", node)
                if picture == "sandbox":
                    press(browser, "Multiply the load by 5")
                    press(browser, "Forward 5 s")
                click(browser, f'[data-node="{node}"]')
                await_text(browser, "#controls", f"Act on {node}")
                browser.evaluate("scrollTo(0, 0)")
                browser.picture(pathlib.Path(pictures) / f"{picture}.png", whole=False)


def main() -> None:
    if sys.argv[1] == "--pictures":
        take_pictures(*sys.argv[2:])
        return
    chromium, axe_path, artifacts_path, wrack, folder_path = sys.argv[1:]
    axe = pathlib.Path(axe_path).read_text(encoding="utf-8")
    artifacts = pathlib.Path(artifacts_path)
    folder = pathlib.Path(folder_path)
    artifacts.mkdir(parents=True, exist_ok=True)
    with online(chromium) as browser:
        with serving(wrack, "training/owner-is-lost", folder, 1) as urls:
            plays_a_sandbox(browser, urls[0], axe, artifacts)
        with serving(wrack, "on-call", folder, 2) as urls, online(chromium) as other:
            plays_a_day(browser, other, urls, axe, artifacts)
    sys.exit(1 if failures else 0)


if __name__ == "__main__":
    main()
