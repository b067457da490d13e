"""Runs `/bin/sh -c true` on HyperQueue. Usage: commands.py DIRECTORY WORKERS [CORES_OF_A_WORKER]"""

import sys
import tempfile
import time

from hyperqueue import Job, LocalCluster
from hyperqueue.cluster import WorkerConfig
from serve import serve


class Unfinished(Exception):
    pass


def raise_if_unfinished(jobs):
    if not all(job["completed"] for job in jobs.values()):
        raise Unfinished


def wait(client, job):
    """Polls the job at intervals of 1 % of its time so far, and of at least 0.5 ms.

    HyperQueue's own wait polls once a second, which would add up to a second to each figure.
    An exception from the progress callback ends that wait before it sleeps.
    """
    start = time.monotonic()
    while True:
        try:
            failed = client.connection.wait_for_jobs([job.id], raise_if_unfinished)
        except Unfinished:
            time.sleep(max(0.0005, (time.monotonic() - start) / 100))
            continue
        if failed:
            raise RuntimeError(f"tasks failed: {client.get_failed_tasks(job)}")
        return


def main(directory, workers, cores=None):
    def run(count):
        # Each task's stdout and stderr are kept as files in the job's directory.
        job = Job(default_workdir=tempfile.mkdtemp(dir=directory))
        for _ in range(count):
            job.program(["/bin/sh", "-c", "true"])
        wait(client, client.submit(job))

    with LocalCluster(tempfile.mkdtemp(dir=directory)) as cluster:
        for _ in range(int(workers)):
            cluster.start_worker(WorkerConfig(cores=cores and int(cores)))
        client = cluster.client()
        serve(stream=run, single=run)


if __name__ == "__main__":
    main(*sys.argv[1:])
