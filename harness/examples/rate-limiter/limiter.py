"""A rate limiter on Redis, with one bug. docs/start/test-suite.md finds and fixes it."""

from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import redis

LIMIT = 3
COUNT = """
local count = redis.call('incr', KEYS[1])
redis.call('expire', KEYS[1], 60, 'nx')
return count
"""

cache = redis.Redis(host="cache", socket_timeout=1, socket_connect_timeout=1)
script = cache.script_load(COUNT)


class Api(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        try:
            count = cache.evalsha(script, 1, self.path)
            self.send_response(200 if count <= LIMIT else 429)
        except redis.RedisError as error:
            print(f"ERROR cannot count the request: {error}", flush=True)
            self.send_response(503)
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass


ThreadingHTTPServer(("", 8000), Api).serve_forever()
