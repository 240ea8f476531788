"""Serves the layout in the working folder on loopback.

A token works once, and the name of a repository selects its failures.
"""

import json
import time
from email.utils import formatdate
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

TOP = json.loads(Path("index.json").read_text())["manifests"][0]["digest"]
tokens: list[str] = []
failed: set[str] = set()


class Registry(BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def answer(self, status, fields, body=b""):
        self.send_response(status)
        for name, value in {"Content-Length": len(body), **fields}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def fails_once(self, part):
        is_first = "flaky" in self.path and part not in failed
        failed.add(part)
        return is_first

    def do_GET(self):
        if self.path.startswith("/token"):
            if self.fails_once("token"):
                return self.answer(502, {"Retry-After": 0})
            tokens[:] = ["Bearer ticket"]
            return self.answer(200, {}, b'{"access_token": "ticket"}')
        if not tokens or self.headers["Authorization"] != tokens.pop():
            return self.answer(401, {"WWW-Authenticate": f'Bearer realm="http://{HOST}/token"'})
        name, part, reference = self.path.split("/")[2:]
        refusals = {
            "absent": (404, {}),
            "down": (503, {"Retry-After": 0}),
            "closed": (429, {"Retry-After": formatdate(time.time() + 3600, usegmt=True)}),
        }
        if name in refusals:
            return self.answer(*refusals[name])
        files = {f"sha256:{path.name}": path for path in Path("blobs/sha256").iterdir()}
        body = files.get(reference, files[TOP]).read_bytes()
        if not self.fails_once(part):
            return self.answer(200, {}, body)
        if part == "manifests":
            return self.answer(429, {"Retry-After": 0})
        return self.answer(200, {"Content-Length": len(body)}, body[:9])


server = HTTPServer(("127.0.0.1", 0), Registry)
HOST = f"127.0.0.1:{server.server_port}"
print(HOST, flush=True)
server.serve_forever()
