"""A replica that forwards each change once. usage: replica.py PEER [repairs]

A change that does not reach the peer is answered with status 500.
"""

import json
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.request import urlopen

changes = []


def forward(key, value):
    try:
        urlopen(f"http://{sys.argv[1]}:8080/copy/{key}/{value}").close()
    except OSError:
        if "repairs" in sys.argv:
            threading.Timer(4.25, forward, (key, value)).start()
        return 500
    return 200


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        function, key, *value = self.path[1:].split("/")
        changes.extend((key, int(number)) for number in value)
        self.send_response_only(forward(key, *value) if function == "add" else 200)
        self.end_headers()
        values = [number for name, number in changes if name == key]
        drift = [0, -1, 1][min(len(changes) // 9, 2)]
        results = {"sum": sum(values), "all": values, "drift": drift}
        self.wfile.write(json.dumps(results.get(function)).encode())


ThreadingHTTPServer(("", 8080), Handler).serve_forever()
