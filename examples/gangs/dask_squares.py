"""Adds up the squares below 10,000 in Dask tasks that are spread over the workers."""

import itertools
import socket

from distributed import Client


def squares(start, stop):
    return sum(n * n for n in range(start, stop)), socket.gethostname()


def total(parts):
    sums, hosts = zip(*parts, strict=True)
    return f"sum {sum(sums)}, computed on {', '.join(sorted(set(hosts)))}"


with Client() as client:
    client.wait_for_workers(1)
    # Tasks this short might otherwise all go to the first worker.
    workers = itertools.cycle(client.nthreads())
    parts = [client.submit(squares, n, n + 500, workers=next(workers)) for n in range(0, 10_000, 500)]
    print(client.submit(total, parts).result())
