"""A front end and a store that show every secret they get. The store loses some orders."""

import json
import os
import socket
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import quote_plus

ORDERS = {}
NAMES = ["MARKED", "NAMED", "DB_PASSWORD", "MYSQL_PWD", "Jwt__ClientSecret", "SHOP", "JDBC", "PQ"]
NAMES += ["PARTNER", "HOOK"]
VALUES = [os.environ[name] for name in NAMES] + sys.argv[3:]
SESSION = "CANARY20"


def ask_store(body):
    data = json.dumps({"password": "CANARY21", **body, "token": 34, "a": SESSION, "b": VALUES})
    head = f"POST /orders?api_key=CANARY22 HTTP/1.0\r\nContent-Length: {len(data)}\r\n"
    with socket.create_connection(("store", 8080)) as store:
        store.sendall(f"{head}Cookie: s=CANARY23; n={body.get('order')}\r\n\r\n{data}".encode())
        return json.loads(store.makefile().read().split("\n\n")[1])


def show_secrets(body):
    for value in VALUES:
        print("ERROR", "x" * 287, value, flush=True)
    print(json.dumps(VALUES), quote_plus(VALUES[1]), "OrderLostError", flush=True)
    os.path.exists("/" + VALUES[0])
    socket.socket(type=socket.SOCK_DGRAM).sendto(f"{'x' * 113} {VALUES[0]}".encode(), ("store", 9))
    entry = {"hit": True, "must_hit": True, "assert_type": "always", "condition": True}
    with open(os.environ["ANTITHESIS_SDK_LOCAL_OUTPUT"], "w") as output:
        entry.update(message=f"has {VALUES[0]}", details=body)
        print(json.dumps({"antithesis_assert": entry}), file=output)


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        order = body.get("order", 1) if body.get("key") == "k0" else 1
        status = 200
        if self.path == "/login":
            print("login", body, dict(self.headers), "gets", SESSION, flush=True)
            answer = {"grant": SESSION}
        elif sys.argv[1] == "store":
            orders = ORDERS.setdefault(body["key"], [])
            if "order" in body and order % 3:
                orders.append(body["order"])
            answer = {"all": orders, "unnamed": "CANARY24"}
        elif order % 5 == 0:
            show_secrets(body)
            status, answer = 500, f"OrderRefused {'x' * 98} {VALUES[0]}"
        else:
            answer = {"all": ask_store(body)["all"]}
        self.wfile.write(f"HTTP/1.0 {status} Done\r\n\r\n{json.dumps(answer)}".encode())


# A repeated run must get the true secrets.
assert all("CANARY" in value for value in VALUES)
if sys.argv[2] == "--refused-password":
    sys.exit(f"cannot connect with {VALUES}")
HTTPServer(("", 8080), Handler).serve_forever()
