"""A shop with registers and orders. Variables of its environment plant bugs."""

import contextlib
import json
import os
import signal
import socket
import sys
import time

TIMEOUT = float(os.environ.get("TIMEOUT", 30))
registers, orders = {}, []


def call(method, url, body="", key=None):
    """Returns the status and the body of one exchange; the status is 0 without an answer."""
    server, _, path = url.partition("/")
    host, _, port = server.partition(":")
    head = f"{method} /{path} HTTP/1.1\r\nHost: {server}\r\nConnection: close\r\n"
    head += f"Content-Length: {len(body)}\r\n"
    head += f"Idempotency-Key: {key}\r\n" if key else ""
    try:
        with socket.create_connection(
            (host.encode(), int(port or 80)), timeout=TIMEOUT
        ) as connection:
            connection.sendall(f"{head}\r\n{body}".encode())
            answer = connection.makefile().read()
        return int(answer[9:12]), answer.partition("\n\n")[2]
    except (OSError, ValueError) as error:
        print("no answer:", error, flush=True)
        return 0, ""


def place(order):
    number = len(orders)
    orders.append({**order, "refunds": 0})
    key = f"order-{number}" if os.environ.get("KEYS") == "yes" else None
    for _ in range(3 if "PAY" in os.environ else 0):
        status, _ = call("POST", os.environ["PAY"], json.dumps({"order": number}), key)
        print("charge:", status, flush=True)
        if status == 200:
            break
    return 200, {"id": number}


def handle(method, path, body):
    match method, path.split("/")[1:]:
        case "PUT", ["kv", key]:
            registers[key] = body
        case "GET", ["kv", key]:
            return 200, registers.get(key)
        case "POST", ["orders"]:
            return place(body)
        case "POST", ["orders", number, "cancel"]:
            if orders[int(number)]["refunds"] and os.environ.get("REFUNDS") != "again":
                return 409, None
            orders[int(number)]["refunds"] += 1
        case "GET", ["refunded-twice"]:
            return 200, [number for number, order in enumerate(orders) if order["refunds"] > 1]
        case "GET", ["ordered-twice"]:
            numbers = [order["order"] for order in orders]
            return 200, [number for number in numbers if numbers.count(number) > 1]
    return 200, None


def serve():
    server = socket.create_server(("", 8080))
    while True:
        with server.accept()[0] as connection, connection.makefile("rb") as lines:
            head = list(iter(lambda: lines.readline().decode().strip(), ""))
            length = sum(
                int(line[15:]) for line in head if line.lower().startswith("content-length:")
            )
            if head:
                status, answer = handle(
                    *head[0].split()[:2], json.loads(lines.read(length) or "null")
                )
                text = json.dumps(answer)
                head = f"HTTP/1.1 {status} X\r\nConnection: close\r\nContent-Length: {len(text)}"
                with contextlib.suppress(OSError):
                    connection.sendall(f"{head}\r\n\r\n{text}".encode())


def stop(*_):
    print("SIGTERM", flush=True)
    if os.environ.get("STOPS") != "never":
        sys.exit(0)


match sys.argv[1:]:
    case ["call", method, url, *body]:
        status, answer = call(method, url, *body)
        print(answer)
        is_absent = answer == "null" and method == "GET"
        sys.exit({200: 27 if is_absent else 0, 409: 9}.get(status, 1))
    case ["serve", *shown]:
        time.sleep(float(os.environ.get("WAITS", 0)))
        print(os.path.basename(os.getcwd()), *(os.environ[name] for name in shown), flush=True)
        signal.signal(signal.SIGTERM, stop)
        serve()
