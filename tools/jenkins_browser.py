"""Serves reports on loopback with Jenkins's default content security policy, to a real Chromium.

Under that policy, each page must look exactly as it does from a file without scripts. A page that
has lost its stylesheet must still show its verdict on the first screen.

usage: jenkins_browser.py CHROMIUM ARTIFACTS FOLDER PAGE...    (pages are relative to the folder)
"""

import functools
import http.server
import pathlib
import sys
import threading

from browser import DESK, Browser, check, failures, started

POLICY = "sandbox allow-same-origin; default-src 'none'; img-src 'self'; style-src 'self';"
PARTS = """.verdict, .mark svg, .cause, .index-cause, .diagram *, .cluster-map *, .graph,
.graph :is(svg, path, text)"""
LOOK = """[e.getBoundingClientRect().toJSON(),
...['color', 'fill', 'stroke'].map(name => getComputedStyle(e)[name])]"""


class Jenkins(http.server.SimpleHTTPRequestHandler):
    has_stylesheets = True

    def do_GET(self) -> None:
        if self.path.endswith(".css") and not self.has_stylesheets:
            return self.send_error(404)
        return super().do_GET()

    def end_headers(self) -> None:
        self.send_header("Content-Security-Policy", POLICY)
        self.send_header("X-Content-Type-Options", "nosniff")
        self.send_header("Cache-Control", "no-store")
        super().end_headers()

    def log_message(self, *_: object) -> None:
        pass


def open_served(browser: Browser, url: str) -> None:
    """Only the policy turns scripts off."""
    browser.events.clear()
    browser.send("Emulation.setScriptExecutionDisabled", value=False)
    browser.send("Page.navigate", url=url)
    while not any(event.get("method") == "Page.loadEventFired" for event in browser.events):
        browser.events.append(browser.receive())


def main() -> None:
    chromium, artifacts, folder, *pages = sys.argv[1:]
    pathlib.Path(artifacts).mkdir(parents=True, exist_ok=True)
    handler = functools.partial(Jenkins, directory=folder)
    with (
        http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server,
        started(chromium) as browser,
    ):
        threading.Thread(target=server.serve_forever, daemon=True).start()
        online = {"offline": False, "latency": 0, "downloadThroughput": -1, "uploadThroughput": -1}
        browser.send("Network.emulateNetworkConditions", **online)
        for number, page in enumerate(pages, 1):
            browser.open(pathlib.Path(folder, page).resolve(), scripts=False)
            expected = browser.each(PARTS, LOOK)
            url = f"http://127.0.0.1:{server.server_port}/{page}"
            Jenkins.has_stylesheets = True
            open_served(browser, url)
            browser.picture(pathlib.Path(artifacts, f"jenkins-{number}.png"), whole=False)
            check(
                len(expected) > 2 and browser.each(PARTS, LOOK) == expected,
                f"{page} looks different under Jenkins",
            )
            check(not browser.count(".unstyled"), f"{page} says that it has no styles")
            Jenkins.has_stylesheets = False
            open_served(browser, url)
            browser.picture(pathlib.Path(artifacts, f"jenkins-{number}-alone.png"), whole=False)
            bottoms = browser.each(".verdict", "e.getBoundingClientRect().bottom")
            check(
                bottoms and bottoms[0] < DESK[1] / 2,
                f"{page}: without its stylesheet, the verdict ends at {bottoms}",
            )
            check(browser.count(".unstyled"), f"{page} does not say that it has no styles")
        server.shutdown()
    print(f"{len(pages)} pages were served as Jenkins does")
    sys.exit(1 if failures else 0)


if __name__ == "__main__":
    main()
