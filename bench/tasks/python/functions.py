"""Runs the same functions on Tepui's Executor or on Dask's distributed scheduler.

Usage: functions.py DIRECTORY executor MASTERS CPUS_OF_A_CALL
       functions.py DIRECTORY dask SLOTS default|tuned
"""

import logging
import sys
import time
from functools import partial

from serve import serve


def compute(number):
    """Uses one second of CPU time, so it takes longer while the system under test uses its core."""
    end = time.thread_time() + 1
    while time.thread_time() < end:
        sum(range(10_000))
    return number


def echo(number):
    return number


def serve_functions(submit):
    def run(function, count):
        futures = [submit(function, number) for number in range(count)]
        if [future.result() for future in futures] != list(range(count)):
            raise RuntimeError("a function returned a wrong result")

    serve(stream=partial(run, compute), single=partial(run, echo))


def on_executor(_directory, masters, cpus):
    from tepui_client import Executor

    with Executor(masters=masters, cpus=float(cpus)) as executor:
        serve_functions(executor.submit)


def on_dask(directory, slots, setting):
    import dask
    from distributed import Client, LocalCluster
    from distributed.deploy.utils import nprocesses_nthreads

    workers, threads = nprocesses_nthreads(int(slots))
    if setting == "tuned":
        workers, threads = int(slots), 1
        dask.config.set({"distributed.worker.profile.enabled": False})
        dask.config.set({"distributed.admin.system-monitor.gil.enabled": False})
    cluster = LocalCluster(
        n_workers=workers,
        threads_per_worker=threads,
        host="127.0.0.1",
        dashboard_address=None,
        # Without a dashboard, the scheduler still serves HTTP.
        scheduler_kwargs={"dashboard_address": "127.0.0.1:0"},
        silence_logs=logging.WARNING,
        local_directory=directory,
    )
    with cluster, Client(cluster) as client:
        # Dask would reuse the result of an equal call that is pure.
        serve_functions(partial(client.submit, pure=False))


if __name__ == "__main__":
    directory, system, *rest = sys.argv[1:]
    {"executor": on_executor, "dask": on_dask}[system](directory, *rest)
