"""The loop in which a Python load takes its orders from ../python-load.ts."""

import sys


def serve(**kinds):
    """Answers each line `KIND COUNT` with `done`, after `kinds[KIND](COUNT)` has run that many tasks."""
    print("done", flush=True)
    for line in sys.stdin:
        kind, count = line.split()
        kinds[kind](int(count))
        print("done", flush=True)
