"""Usage: COLUMNS COMMAND...: runs a command on a pseudo-terminal, and copies its output."""

import contextlib
import fcntl
import os
import struct
import subprocess
import sys
import termios
import tty

reader, terminal = os.openpty()
tty.setraw(terminal)
fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("4H", 24, int(sys.argv[1]), 0, 0))
child = subprocess.Popen(sys.argv[2:], stdout=terminal)
os.close(terminal)
# Linux reports the end of the output as an error.
with contextlib.suppress(OSError):
    while chunk := os.read(reader, 4096):
        sys.stdout.buffer.write(chunk)
os.close(reader)
sys.exit(child.wait())
