"""Prints for how many microseconds a write was held back. A signal arrives after 500 of them."""

import os
import signal
import time

signal.signal(signal.SIGALRM, lambda *_: None)
null = os.open("/dev/null", os.O_WRONLY)
while True:
    began = time.monotonic()
    signal.setitimer(signal.ITIMER_REAL, 0.0005)
    os.write(null, b"x")
    if (held := time.monotonic() - began) > 0.0004:
        print("held", int(held * 1e6), flush=True)
    time.sleep(0.05)
