"""A service that exits when it cannot reach its store, and relies on being restarted.

usage: fail_fast.py STORE
"""

import os
import sys

from web import call, serve


def kv(*words: str) -> object:
    try:
        return call(sys.argv[1], *words)
    except OSError as error:
        print(f"FATAL: lost the store ({error}), exiting", flush=True)
        os._exit(1)


kv("health")
serve(kv)
