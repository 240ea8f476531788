"""A client program for store.py. usage: client.py HOW_IT_REPORTS_A_MISMATCH"""

import json
import sys
from http.client import HTTPConnection


def execute(function, key, value, address, **_):
    expected, value = value if function == "cas" else (None, value)
    connection = HTTPConnection(address, 8080, timeout=1)
    headers = {} if expected is None else {"If-Match": str(expected)}
    body = None if function == "read" else str(value)
    try:
        connection.request("PUT" if body else "GET", "/" + key, body, headers)
    except ConnectionRefusedError:
        return {"fail": "connection refused"}
    response = connection.getresponse()
    if response.status == 412:
        return json.loads(sys.argv[1])
    if response.status == 421:
        return {"fail": "not the leader"}
    return {"ok": json.loads(response.read() or "null")}


for line in sys.stdin:
    print(json.dumps(execute(**json.loads(line))), flush=True)
