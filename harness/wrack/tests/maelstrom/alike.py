"""A node that relies on how Maelstrom behaves. Arguments name its workload, habits and defects."""

import json
import sys
from collections.abc import Generator
from typing import Any

Body = dict[str, Any]
# Yields a receiver and a request, gets the answer, and returns the fields of its own reply.
Task = Generator[tuple[str, Body], Body, Body]

workload, *habits = sys.argv[1:]
me = ""
peers: list[str] = []
waiting: dict[int, tuple[Task, Body]] = {}
counts: dict[str, int] = {}
store: dict[Any, Any] = {}
elements: list[int] = []


def count(what: str) -> int:
    counts[what] = counts.get(what, 0) + 1
    return counts[what]


def send(dest: str, body: Any, src: str = "") -> None:
    print(json.dumps({"src": src or me, "dest": dest, "body": body}), flush=True)


def hear(news: list[int]) -> None:
    """Takes a number that counts the messages of the sender, and an element."""
    if "trusts-the-order" in habits and news[0] < counts.get("heard", 0):
        return
    counts["heard"] = news[0]
    elements.append(news[1])


def broadcast(body: Body) -> Body:
    if body["type"] == "read":
        return {"messages": elements or None}
    if body["message"] or "drops-zero" not in habits:
        elements.append(body["message"])
    news = [count("told"), body["message"]]
    for peer in peers:
        send(peer, [news, {"news": news}, {"type": None, "news": news}][news[0] % 3])
    return {}


def log(body: Body) -> Body:
    if body["type"] == "send":
        entries = store.setdefault(int(body["key"]), [])
        entries.append([len(entries), body["msg"]])
        return {"offset": len(entries) - 1}
    if body["type"] == "list_committed_offsets":
        return {"offsets": dict.fromkeys(body["keys"], -1)}
    if body["type"] == "commit_offsets":
        code = 10 if "never-commits" in habits else [11, 13, None][count("commit") % 3]
        return {"type": "error", "code": code} if code else {}
    if "hesitates" in habits and count("poll") % 4:
        return {"msgs": None}
    found = {key: store.get(int(key), [])[at : at + 2] for key, at in body["offsets"].items()}
    if "mixes-logs" in habits:
        found = dict.fromkeys(found, next(iter(found.values())))
    return {"msgs": found}


def counter(body: Body) -> Task:
    service = "seq-kv" if "seq-kv" in habits else "lin-kv"
    if body["type"] == "read" and "writes-first" in habits:
        yield service, {"type": "write", "key": me, "value": count("fence")}
    while True:
        old = (yield service, {"type": "read", "key": "sum"}).get("value", 0)
        if body["type"] == "read":
            return {"value": old}
        new = old + body["delta"]
        change = {"type": "cas", "from": old, "to": new, "create_if_not_exists": True}
        if "overwrites" in habits:
            change = {"type": "write", "value": new}
        if (yield service, {"key": "sum", **change})["type"] != "error":
            return {}


def transaction(parts: list[list[Any]]) -> Body:
    for part in parts:
        if part[0] == "w":
            store[part[1]] = part[2]
        part[2] = store.get(part[1])
    return {"txn": parts}


def serve(body: Body) -> Task:
    if body["type"] in ("init", "topology"):
        if f"pings-at-{body['type']}" in habits:
            for peer in peers:
                yield peer, {"type": "ping"}
        return {}
    if body["type"] == "ping":
        return {}
    if workload == "g-counter":
        return (yield from counter(body))
    if workload == "unique-ids":
        return {"id": [(1 << 70) + int(me[1:]), {"serial": (1 << 90) + count("id")}]}
    if workload == "txn-rw-register":
        return transaction(body["txn"])
    return log(body) if workload == "kafka" else broadcast(body)


def resume(task: Task, request: Body, answer: Any) -> None:
    try:
        dest, question = task.send(answer)
    except StopIteration as end:
        asked = request["body"]
        reply = {
            "type": asked["type"] + "_ok",
            "in_reply_to": asked["msg_id"],
            **end.value,
        }
        send(request["src"], reply)
        if "chats" in habits and asked["type"] == "broadcast":
            send(request["src"], {"type": "thanks"})
    else:
        number = count("asked")
        waiting[number] = task, request
        send(dest, {"msg_id": number, **question})


for line in sys.stdin:
    message = json.loads(line)
    me, body = message["dest"], message["body"]
    assert "needs-id" not in habits or isinstance(message["id"], int)
    if isinstance(body, list) or "news" in body:
        hear(body if isinstance(body, list) else body["news"])
    elif "in_reply_to" in body:
        resume(*waiting.pop(body["in_reply_to"]), body)
    elif workload == "lin-kv" and body["type"] != "init":
        send("lin-kv", body, src=message["src"])
    else:
        peers += [node for node in body.get("node_ids", []) if node != me]
        resume(serve(body), message, None)
