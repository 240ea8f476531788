"""Makes the first of the given etcd members the leader, like `etcdctl move-leader`."""

import json
import sys
from http.client import HTTPConnection
from typing import Any


def call(address: str, method: str, **body: str) -> Any:
    connection = HTTPConnection(address, 2379, timeout=10)
    connection.request("POST", f"/v3/maintenance/{method}", json.dumps(body))
    return json.load(connection.getresponse())


addresses = {call(address, "status")["header"]["member_id"]: address for address in sys.argv[1:]}
first = call(sys.argv[1], "status")
wanted = first["header"]["member_id"]
call(addresses[first["leader"]], "transfer-leadership", targetID=wanted)
if call(sys.argv[1], "status")["leader"] != wanted:
    sys.exit("the leadership did not move")
