"""A store with a leader. usage: store.py ADDRESS HOW_STANDBYS_ANSWER ADDRESSES...

The last address leads. Port 8080 has the data, and port 8081 the role.
"""

import sys
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

address, manner, *addresses = sys.argv[1:]
leader = addresses[-1]
values = {}
# The default backlog of 5 can overflow while Wrack stalls the server, and requests then time out.
HTTPServer.request_queue_size = 128


class Api(BaseHTTPRequestHandler):
    def answer(self, status, body=b""):
        self.send_response(status)
        if status == 307:
            self.send_header("Location", f"http://{leader}:8080{self.path}")
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        if self.server.server_port == 8081:
            return self.answer(200, b"true" if address == leader else b"false")
        if address != leader:
            return self.answer(int(manner))
        self.answer(200 if self.path in values else 404, values.get(self.path, b""))

    def do_PUT(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        if address != leader:
            return self.answer(int(manner))
        expected = self.headers["If-Match"]
        if expected and values.get(self.path) != expected.encode():
            return self.answer(412)
        values[self.path] = body
        self.answer(200)

    def log_message(self, *_):
        pass


if address == leader or manner != "closed":
    threading.Thread(target=HTTPServer(("", 8080), Api).serve_forever).start()
HTTPServer(("", 8081), Api).serve_forever()
