#!/usr/bin/env python3
"""A node for each of Maelstrom's workloads, with the defect that the arguments name. `sums` makes it a counter."""
import ctypes
import json
import os
import signal
import sys
import threading
import uuid

sums = "sums" in sys.argv
defect = sys.argv[-1]
RUNTIMES = {
    "has-a-thread-of-tokio": b"tokio-rt-worker",
    "has-a-thread-of-older-tokio": b"tokio-runtime-w",
    "has-a-thread-of-java": b"VM Thread",
}
libc = ctypes.CDLL(None)
me, nodes = None, []
elements, store, log, total, made = [], {}, {}, 0, 0


def send(dest, body, src=None):
    print(json.dumps({"src": src or me, "dest": dest, "body": body}), flush=True)


def flood(message, seen_at):
    """Passes a message on to all other nodes."""
    for node in nodes:
        if node not in (me, seen_at):
            send(node, {"type": "broadcast", "message": message})


def wait_like_a_runtime():
    """Waits for 10 seconds at a time, as threads of these runtimes do."""
    libc.prctl(15, RUNTIMES[defect], 0, 0, 0)
    futex = {"x86_64": 202}.get(os.uname().machine, 98)
    word, seconds = ctypes.c_int(0), (ctypes.c_long * 2)(9, 999_999_000)
    while True:
        libc.syscall(futex, ctypes.byref(word), 128, 0, seconds, None, 0)


def replace_a_thread():
    """Ends the thread of the last call, and starts another one. Only the ninth one has a timer."""
    global made
    made += 1
    if store:
        store["event"].set()
        store["thread"].join()
    store["event"] = threading.Event()
    store["thread"] = threading.Thread(target=store["event"].wait, args=[20 if made == 9 else None], daemon=True)
    store["thread"].start()


def transact(operations):
    done = []
    for function, key, value in operations:
        if function == "r":
            done.append([function, key, store.get(key)])
        else:
            store[key] = value if function == "w" else [*(store.get(key) or []), value]
            done.append([function, key, value])
    return done[:-1] if defect == "drops-an-operation" else done


def answer(source, body):
    """The reply to a request; None for a message that needs none."""
    global me, nodes, total, made
    kind = body["type"]
    if kind == "init":
        me, nodes = body["node_id"], body["node_ids"]
        if defect == "has-a-timer":
            threading.Timer(0.2, sys.stderr.flush).start()
        if defect == "has-a-timerfd":
            libc.timerfd_settime(libc.timerfd_create(1, 0), 0, (ctypes.c_long * 4)(1, 0, 1, 0), None)
        if defect == "has-an-alarm":
            signal.signal(signal.SIGALRM, lambda *_: None)
            signal.alarm(20)
        if defect == "has-a-posix-timer":
            ctypes.CDLL("librt.so.1").timer_create(1, None, ctypes.byref(ctypes.c_void_p()))
        if defect in RUNTIMES:
            threading.Thread(target=wait_like_a_runtime, daemon=True).start()
        return {}
    if kind == "topology":
        return {}
    if me is None:
        sys.exit("a request came before init")
    if kind == "echo":
        return {"echo": "another text" if defect == "echoes-another-text" else body["echo"]}
    if kind == "generate":
        made += 1
        if defect == "draws-numbers":
            return {"id": str(uuid.uuid4())}
        return {"id": made if defect == "counts-alone" else f"{me}-{made}"}
    if kind == "broadcast":
        if body["message"] not in elements:
            elements.append(body["message"])
            flood(body["message"], source)
        if defect == "forgets" and me == "n2" and len(elements) % 50 == 0:
            elements.clear()
        return {} if "msg_id" in body else None
    if kind == "add" and "element" in body:
        elements.append(body["element"])
        return {}
    if kind == "add":
        total += 0 if defect == "loses-an-add" and body["delta"] == 3 else body["delta"]
        return {}
    if kind == "read" and "key" not in body:
        return {"messages": elements, "value": total if sums else elements}
    if kind == "read":
        if body["key"] not in store or (defect == "forgets-keys" and store[body["key"]] % 5 == 0):
            return {"type": "error", "code": 20, "text": "there is no such key"}
        return {"value": store[body["key"]]}
    if kind == "write":
        store[body["key"]] = body["value"]
        return {}
    if kind == "cas":
        if body["key"] not in store:
            return {"type": "error", "code": 20, "text": "there is no such key"}
        if store[body["key"]] != body["from"] and defect != "swaps-anyway":
            return {"type": "error", "code": 22, "text": "it has another value"}
        store[body["key"]] = body["to"]
        return {}
    if kind == "txn":
        return {"txn": transact(body["txn"])}
    if kind == "send":
        entries = log.setdefault(body["key"], [])
        made += 1
        if not (defect == "loses-the-last-entries" and made > 60):
            entries.append([made, body["msg"]])
        return {"offset": made}
    if kind == "poll":
        after = {key: [e for e in log.get(key, []) if e[0] >= at] for key, at in body["offsets"].items()}
        return {"msgs": {key: entries[:3] for key, entries in after.items() if entries}}
    if kind == "commit_offsets":
        store.update(body["offsets"])
        return {}
    if kind == "list_committed_offsets":
        return {"offsets": {key: store[key] for key in body["keys"] if key in store}}
    return None


for line in sys.stdin:
    request = json.loads(line)
    source, body = request["src"], request["body"]
    reply = answer(source, body)
    if reply is None:
        continue
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], **reply}
    if body["type"] not in ("init", "topology"):
        if defect == "prints":
            print("got", body["type"], flush=True)
        if defect == "replaces-a-thread":
            replace_a_thread()
        if defect == "is-slow":
            sum(range(200_000))
        if defect == "has-no-name":
            print(json.dumps({"src": None, "dest": source, "body": reply}), flush=True)
            continue
        if defect == "knows-a-stranger":
            send("n99", {"type": "hello"})
        if defect == "knows-n0":
            send("n0", {"type": "hello"})
        if defect == "answers-nothing":
            reply["in_reply_to"] = 1_000_000
        if defect == "answers-twice":
            send(source, reply)
        if defect == "answers-late" and body["msg_id"] > 1:
            send(source, {**reply, "in_reply_to": 1})
        if defect == "adds-a-key":
            print(json.dumps({"colour": "red", "src": me, "dest": source, "body": reply}), flush=True)
            continue
        if defect == "adds-a-field":
            reply["colour"] = "red"
        if defect == "has-a-list-as-body":
            send(source, ["echo_ok"])
        if defect == "writes-half-a-character":
            reply["note"] = "\ud800"
        if defect == "stops" and me == "n1":
            sys.exit("out of ideas")
    send(source, reply)
