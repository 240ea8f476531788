"""Charges each order at an API over HTTPS, and repeats a call that gets no answer."""

import http.client
import json
import os
import ssl
from http.server import BaseHTTPRequestHandler, HTTPServer
from itertools import count

context = ssl.create_default_context(cafile=os.environ["BUNDLE"])
context.verify_flags |= ssl.VERIFY_X509_STRICT
numbers = count()


def charge(number):
    api = http.client.HTTPSConnection("api.pay.example", timeout=0.3, context=context)
    body = json.dumps({"order": number, "meta": {"once": f"b{number}"}})
    api.request("POST", f"/charges?once=q{number}", body, {"Once": f"h{number}"})
    return api.getresponse().status


class Orders(BaseHTTPRequestHandler):
    def do_POST(self):
        number = next(numbers)
        for _ in range(3):
            try:
                if charge(number) == 200:
                    break
            except OSError as error:
                print(error, flush=True)
        self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Length: 1\r\n\r\n1")


HTTPServer(("", 8080), Orders).serve_forever()
