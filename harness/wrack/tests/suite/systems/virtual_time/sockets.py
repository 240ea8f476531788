"""Prints what sockets do. The output must be the same in real and in virtual time."""

import errno
import fcntl
import os
import select
import signal
import socket
import struct
import sys
import tempfile
import termios
import threading
import time
from socket import IPPROTO_IP, IPPROTO_TCP, SOL_SOCKET

SHORT = 0.03
ALL = select.POLLIN | select.POLLOUT | select.POLLRDHUP
IP_PKTINFO, IP_RECVERR, IP_RECVTTL, UDP_SEGMENT = 8, 11, 12, 103


def show(name, *calls):
    results = []
    for call in calls:
        try:
            results.append(call())
        except OSError as error:
            results.append(errno.errorcode.get(error.errno, "timeout"))
    print(name, *results, flush=True)


def new(*options, kind=socket.SOCK_STREAM):
    one = socket.socket(type=kind)
    for option in options:
        one.setsockopt(SOL_SOCKET, option, 1)
    return one


def listening(*options, port=0):
    one = new(*options)
    one.bind(("127.0.0.1", port))
    one.listen()
    return one


def connected(*options):
    with listening(*options) as listener:
        client = socket.create_connection(listener.getsockname())
        return client, listener.accept()[0]


def ready(one):
    time.sleep(SHORT)
    poll = select.poll()
    poll.register(one, ALL)
    return sum(events for _, events in poll.poll(0))


def linger(one, seconds):
    one.setsockopt(SOL_SOCKET, socket.SO_LINGER, struct.pack("2i", 1, seconds))


def fill(one):
    one.setsockopt(SOL_SOCKET, socket.SO_SNDBUF, 8_192)
    for _ in range(3):
        try:
            while one.send(bytes(4_096), socket.MSG_DONTWAIT):
                pass
        except BlockingIOError:
            time.sleep(SHORT)


def unread(one):
    return struct.unpack("i", fcntl.ioctl(one, termios.FIONREAD, bytes(4)))[0]


def ports():
    for options in [(), (socket.SO_REUSEADDR,)]:
        client, server = connected(*options)
        port = server.getsockname()[1]
        server.close()
        client.recv(1)
        client.close()
        show(
            "time wait",
            lambda port=port: bool(listening(port=port)),
            lambda port=port: bool(listening(socket.SO_REUSEADDR, port=port)),
        )
    one, other = new(socket.SO_REUSEADDR), new(socket.SO_REUSEADDR)
    one.bind(("127.0.0.1", 0))
    show("both bound", lambda: other.bind(one.getsockname()), one.listen, other.listen)
    one = listening(socket.SO_REUSEPORT)
    other = listening(socket.SO_REUSEPORT, port=one.getsockname()[1])
    clients = [socket.create_connection(one.getsockname()) for _ in range(40)]
    show("shared", lambda: (ready(one), ready(other), len(clients)))
    show("not shared", lambda: listening(port=one.getsockname()[1]))
    late, early = new(), new()
    late.bind(("127.0.0.1", 0))
    connect = lambda: early.connect(late.getsockname())  # noqa: E731
    show("again", connect, connect, late.listen, connect, connect, lambda: early.send(b"x"))
    show("stop", lambda: late.shutdown(socket.SHUT_RD), late.accept, lambda: early.recv(1))


def ends():
    client, server = connected()
    linger(client, 0)
    client.send(b"question")
    client.shutdown(socket.SHUT_WR)
    show("half", lambda: ready(server), lambda: server.recv(9), lambda: server.recv(9))
    show("answer", lambda: server.send(b"a"), lambda: client.recv(9), lambda: client.send(b"x"))
    show("both", server.close, lambda: ready(client), client.getpeername)
    client, server = connected()
    server.send(b"last")
    linger(server, 0)
    server.close()
    show("reset", lambda: ready(client), *[lambda: client.recv(9)] * 3, lambda: ready(client))
    heard = []
    signal.signal(signal.SIGPIPE, lambda *_: heard.append(1))
    show("pipe", lambda: client.send(b"x", socket.MSG_NOSIGNAL), lambda: len(heard))
    show("pipe", lambda: client.send(b"x"), lambda: new().send(b"x"), lambda: len(heard))
    client, server = connected()
    client.shutdown(socket.SHUT_RD)
    show("deaf", lambda: client.recv(9), lambda: server.send(b"x"), lambda: ready(client))
    show("deaf", lambda: client.recv(9), lambda: new().shutdown(socket.SHUT_WR))
    client, server = connected()
    fill(client)
    linger(client, 1)
    began = time.monotonic()
    show("linger", client.close, lambda: round(time.monotonic() - began) >= 1)
    client, server = connected()
    client.setsockopt(IPPROTO_TCP, socket.TCP_USER_TIMEOUT, 300)
    show("closed window", lambda: client.sendall(bytes(50_000_000)))


def flags():
    for client, server in [connected(), socket.socketpair()]:
        threading.Thread(target=client.sendall, args=[bytes(3_000_000)]).start()
        show("all", lambda server=server: len(server.recv(3_000_000, socket.MSG_WAITALL)))
    client, server = connected()
    client.send(b"abc")
    threading.Timer(SHORT, client.send, [b"def"]).start()
    show(
        "peek", lambda: server.recv(5, socket.MSG_PEEK | socket.MSG_WAITALL), lambda: unread(server)
    )
    show("skip", lambda: len(server.recv(2, socket.MSG_TRUNC)), lambda: server.recvmsg(9))
    server.setsockopt(SOL_SOCKET, socket.SO_RCVLOWAT, 3)
    show("low water", *[lambda: (client.send(b"ab"), ready(server))] * 2, lambda: server.recv(9))
    client, server = connected()
    with tempfile.TemporaryFile() as file:
        file.write(b"0123456789")
        file.flush()
        show("sendfile", lambda: os.sendfile(client.fileno(), file.fileno(), 2, 99))
    read, write = os.pipe()
    show("splice", lambda: os.splice(server.fileno(), write, 5))
    show("splice", lambda: os.splice(read, server.fileno(), 99), lambda: client.recv(9))
    for level, name, value in [
        (SOL_SOCKET, socket.SO_KEEPALIVE, 7),
        (SOL_SOCKET, socket.SO_RCVBUF, 10_000),
        (SOL_SOCKET, socket.SO_SNDBUF, 1),
        (IPPROTO_TCP, socket.TCP_KEEPCNT, 3),
        (IPPROTO_TCP, socket.TCP_KEEPIDLE, 0),
        (IPPROTO_TCP, 9_999, 1),
    ]:
        show(
            "option",
            lambda option=(level, name), value=value: (
                client.setsockopt(*option, value),
                client.getsockopt(*option),
            ),
        )


def edges():
    client, server = connected()
    epoll = select.epoll()
    epoll.register(client, ALL | select.EPOLLET)

    def events():
        time.sleep(SHORT)
        return [events for _, events in epoll.poll(0)]

    show("new", events, events)
    show("sent", lambda: client.send(b"x"), lambda: server.recv(1), events)
    show("arrived", *[lambda: server.send(b"x"), events] * 2, lambda: client.recv(1), events)
    show("shut", lambda: server.shutdown(socket.SHUT_WR), events, events)
    show("closed", lambda: client.shutdown(socket.SHUT_WR), events)
    late, early = new(), new()
    late.bind(("127.0.0.1", 0))
    epoll.register(early, select.EPOLLIN | select.EPOLLET)
    connect = lambda: early.connect(late.getsockname())  # noqa: E731
    show("again", connect, late.listen, connect, lambda: late.accept()[0].send(b"x"))
    show("again", lambda: len(events()))
    one = new(kind=socket.SOCK_DGRAM)
    one.bind(("127.0.0.1", 0))
    epoll.register(one, select.EPOLLIN | select.EPOLLET)
    other = new(kind=socket.SOCK_DGRAM)
    show("datagrams", *[lambda: other.sendto(b"x", one.getsockname()), events] * 2, events)


def datagrams():
    one, other = (new(kind=socket.SOCK_DGRAM) for _ in range(2))
    one.bind(("127.0.0.1", 0))
    other.connect(one.getsockname())
    for name in [IP_PKTINFO, IP_RECVTTL, socket.IP_RECVTOS]:
        one.setsockopt(IPPROTO_IP, name, 1)
    for room in [256, 50, 0]:
        other.sendmsg([b"abc"], [(IPPROTO_IP, socket.IP_TTL, struct.pack("i", 7))])
        show("control", lambda room=room: one.recvmsg(2, room)[:3])
    other.send(b"ab", socket.MSG_MORE)
    show("more", lambda: other.send(b"cde"), lambda: ready(one), lambda: unread(one))
    other.sendmsg([b"12345"], [(socket.IPPROTO_UDP, UDP_SEGMENT, struct.pack("H", 2))])
    show("parts", *[lambda: one.recv(9)] * 4, lambda: ready(one))
    show("long", lambda: other.send(bytes(65_508)))
    address = one.getsockname()
    one.close()
    refused = [lambda: other.send(b"x"), lambda: ready(other), lambda: other.recv(1)]
    show("refused", *refused * 2, lambda: ready(other))
    other = new(kind=socket.SOCK_DGRAM)
    other.setsockopt(IPPROTO_IP, IP_RECVERR, 1)
    other.sendto(b"lost", address)
    queued = lambda: other.recvmsg(9, 99, socket.MSG_ERRQUEUE)[:3]  # noqa: E731
    show("errors", lambda: ready(other), queued, queued, lambda: ready(other))


def tables():
    def lines(port):
        with open("/proc/net/tcp") as table:
            all_lines = [line.split() for line in table]
        return [line for line in all_lines if line[1] == f"0100007F:{port:04X}"]

    listener = listening()
    port = listener.getsockname()[1]
    show("inode", lambda: int(lines(port)[0][9]) == os.fstat(listener.fileno()).st_ino)

    def states():
        time.sleep(SHORT)
        return sorted({(line[3], line[4]) for line in lines(port)})

    client = socket.create_connection(listener.getsockname())
    show("waiting", lambda: client.send(b"abc"), states)
    server = listener.accept()[0]
    show("accepted", lambda: server.recv(9), states)
    show("closed", listener.close, server.close, client.close, states)


globals()[sys.argv[1]]()
