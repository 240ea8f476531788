"""A node for Maelstrom's echo that shows its secrets in its log, in messages and in answers."""

import json
import os
import sys

WORD = os.environ["WORD"]
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    print("has", WORD, "and password=CANARY2", file=sys.stderr, flush=True)
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], "api_key": "CANARY3"}
    if "echo" in body:
        reply["echo"] = WORD if body["msg_id"] % 5 == 0 else body["echo"]
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
