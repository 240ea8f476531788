# Pairs of a caller and a target. Each end prints what it has seen of its connection.
import errno
import hashlib
import os
import socket
import struct
import sys
import threading
import time

GET = b"GET /a?b HTTP/1.1\r\nhOsT:  odd \r\nX: 1\r\nX: \xff\r\n\r\n"
OK = b"HTTP/1.1 200 Fine\r\ncontent-LENGTH:2\r\n\r\nok"
POST = b"POST / HTTP/1.1\r\nContent-Length: 4\r\n\r\n"
EXPECT = POST[:-2] + b"Expect: 100-continue\r\n\r\n"
CHUNKED = b"Transfer-Encoding: chunked\r\n\r\n1;x\r\na\r\n"
UPGRADE = b"GET / HTTP/1.1\r\nUpgrade: websocket\r\n\r\n"


def read(peer):
    return peer.recv(999)


def shut(peer):
    peer.shutdown(socket.SHUT_WR)


def reset(peer):
    peer.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))


def peek(peer):
    return peer.recv(1, socket.MSG_PEEK)


def idle(_):
    time.sleep(0.05)


def hang(_):
    time.sleep(60)


def tell_addresses(peer):
    peer.sendall(repr([peer.getsockname(), peer.getpeername()]).encode())


def compare_addresses(peer):
    return read(peer).decode() == repr([peer.getpeername(), peer.getsockname()])


def keep_writing(peer):
    for _ in range(400):
        peer.sendall(b"x")
        time.sleep(0.02)


def flood(peer):
    peer.settimeout(0.1)
    for _ in range(999):
        peer.sendall(bytes(65536))


def digest(peer):
    return hashlib.md5(peer.makefile("rb").read()).hexdigest()


def keep_alive(peer):
    for option in socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL, socket.TCP_KEEPCNT:
        peer.setsockopt(socket.IPPROTO_TCP, option, 1)
    peer.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)


def dialogue(*turns):
    """The ends send in turn, each after it has read. Then the target closes."""
    caller, target = (
        [turn if place % 2 == end else read for place, turn in enumerate(turns)] for end in (0, 1)
    )
    return [*caller, read], target


# The steps of the caller, and those of the target. Bytes are sent.
PROBES = {
    "addresses": ([tell_addresses], [compare_addresses]),
    "closed port": ([], None),
    "loopback only": ([], []),
    "exact bytes": dialogue(GET, OK, POST + b"body", OK),
    "head": dialogue(b"HEAD / HTTP/1.1\r\n\r\n", OK[:-2], GET, OK),
    "continue": dialogue(EXPECT, b"HTTP/1.1 100 Go on\r\n\r\n", b"body", OK),
    "no continue": dialogue(EXPECT, b"HTTP/1.1 417 No\r\n\r\n"),
    "streams": dialogue(
        b"PUT / HTTP/1.1\r\n" + CHUNKED, b"HTTP/1.1 200 OK\r\n" + CHUNKED, b"0\r\n\r\n", b"0\r\n"
    ),
    "bad chunk": dialogue(b"PUT / HTTP/1.1\r\n" + CHUNKED + b"?\r\n", OK, b"more", b"more"),
    "half a head": dialogue(GET[:-2], b"HTTP/1.1 408 Late\r\n\r\n"),
    "pipeline": dialogue(GET * 3, OK * 3),
    "websocket": dialogue(UPGRADE, b"HTTP/1.1 101 Yes\r\n\r\n", GET[:9], b"\x81\x00"),
    "tls": dialogue(b"\x16\x03\x01\x00\x01\x01", b"\x16\x03\x03\x00\x01\x02"),
    "no line": dialogue(b"GET key", b"value"),
    "greeting": ([read, b"HELO\r\n"], [b"220\r\n", read, read]),
    "caller shuts": ([GET, shut, read, read], [read, read, OK]),
    "target shuts": ([read, b"still here"], [shut, read, read]),
    "caller resets": ([GET, read, reset], [read, OK, read]),
    "target resets": ([GET, read], [read, reset]),
    "unread": ([GET, read], [peek]),
    "idle close": ([GET, read, read, keep_writing], [read, OK, idle]),
    "caller leaves": ([GET], [read, read, keep_writing]),
    "large": ([GET, digest], [read, bytes(range(256)) * 1500]),
    "back pressure": ([flood], [hang]),
}
# These end with the faults.
LASTING = {
    "cut": ([hang], [keep_alive, read]),
    "crash": ([read], [hang]),
    "crash with unread": ([b"x", read], [hang]),
}
ALL = PROBES | LASTING
PORTS = {name: 9000 + place for place, name in enumerate(ALL)}


def play(name, connect, steps):
    seen = []
    try:
        with connect() as peer:
            for step in steps:
                seen.append(step(peer) if callable(step) else peer.sendall(step))
    except OSError as error:
        seen.append(errno.errorcode.get(error.errno, "blocks"))
    os.write(1, f"probe {name}: {[one for one in seen if one is not None]}\n".encode())


def spawn(work, *arguments):
    thread = threading.Thread(target=work, args=arguments)
    thread.start()
    return thread


def listen(name, listener):
    for _ in range(2):
        peer = listener.accept()[0]
        spawn(play, name, lambda peer=peer: peer, ALL[name][1])


def call(name):
    play(name, lambda: socket.create_connection(("target", PORTS[name])), ALL[name][0])
    if name == "crash":
        time.sleep(0.1)
        play("down", lambda: socket.create_connection(("target", 8080)), [])


def call_all():
    for thread in [spawn(call, name) for name in PROBES]:
        thread.join()


if sys.argv[1] == "target":
    for name, port in PORTS.items():
        address = "127.0.0.1" if name == "loopback only" else ""
        if ALL[name][1] is not None:
            spawn(listen, name, socket.create_server((address, port)))
else:
    for name in LASTING:
        spawn(call, name)
    call_all()
    if sys.argv[1] == "virtual":
        threading.Timer(1, call_all).start()
