"""Adds up the squares below 10,000 in Ray tasks that are spread over the nodes."""

import socket

import ray


@ray.remote(scheduling_strategy="SPREAD")
def squares(start, stop):
    return sum(n * n for n in range(start, stop)), socket.gethostname()


ray.init()
sums, hosts = zip(*ray.get([squares.remote(n, n + 500) for n in range(0, 10_000, 500)]), strict=True)
print(f"sum {sum(sums)}, computed on {', '.join(sorted(set(hosts)))}")
