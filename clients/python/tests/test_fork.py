"""Each test runs a program of its own, since a fork would copy the test runner."""

import subprocess
import sys
import textwrap
import unittest
import uuid

PRELUDE = """
import asyncio, multiprocessing, os, sys
from tepui_client import NotDoneError, Scheduler, Tree

PATH = sys.argv[1]

async def count():
    async with Tree() as tree, tree.lock(f"{PATH}/turn"):
        await tree.put(f"{PATH}/count", "")

async def assert_refused(call):
    try:
        await call
    except NotDoneError as error:
        assert "after a fork" in str(error) and str(os.getppid()) in str(error), error
    else:
        raise AssertionError("an inherited client has worked")

def work(_=None):
    asyncio.run(count())

def join(pid):
    assert os.waitpid(pid, 0)[1] == 0

async def assert_held(tree, grant, writes):
    assert grant.held
    await tree.transaction(grant.fence)
    assert (await tree.get(f"{PATH}/count")).stat.version == writes - 1
    assert tree._masters._current is FIRST[0] and not FIRST[0].channel.ended.error, "it has reconnected"

FIRST = []
async def hold(tree):
    grant = await tree.acquire(f"{PATH}/lock")
    FIRST.append(tree._masters._current)
    return grant
"""


class ForkTest(unittest.TestCase):
    def passes(self, program):
        # Python 3.12 warns of each fork beside a thread.
        command = [sys.executable, "-Wignore::DeprecationWarning", "-c", PRELUDE + textwrap.dedent(program)]
        ended = subprocess.run([*command, f"/{uuid.uuid4()}"], capture_output=True, text=True, timeout=60)
        self.assertEqual((ended.returncode, ended.stderr), (0, ""), ended.stderr)

    def test_workers_that_are_forked_after_a_closed_tree_use_their_own(self):
        self.passes("""
            work()
            with multiprocessing.get_context("fork").Pool(2) as pool:
                pool.map(work, range(4))
            work()
        """)

    def test_workers_beside_a_held_lock_use_their_own_tree_and_not_the_inherited_one(self):
        self.passes("""
            async def child(tree, grant, watch, registration):
                assert not grant.held
                for call in (
                    tree.get("/"), tree.put(PATH, ""), tree.acquire(PATH), tree.register(PATH), anext(watch)
                ):
                    await assert_refused(call)
                await grant.release()
                await registration.release()
                await tree.close()
                await count()

            async def main():
                async with Tree() as tree:
                    grant, registration = await hold(tree), await tree.register(f"{PATH}/me")
                    await anext(watch := tree.watch(PATH))
                    run = lambda: asyncio.run(child(tree, grant, watch, registration))
                    (worker := multiprocessing.get_context("fork").Process(target=run)).start()
                    await asyncio.to_thread(worker.join)
                    assert worker.exitcode == 0
                    await assert_held(tree, grant, 1)
                    await tree.get(f"{PATH}/me")
            asyncio.run(main())
        """)

    def test_a_child_that_exits_through_its_parents_blocks_releases_nothing(self):
        self.passes("""
            async def main():
                async with Tree() as tree, tree.lock(f"{PATH}/block") as block:
                    async with Scheduler(PATH[1:], user="nobody") as scheduler:
                        grant = await hold(tree)
                        if not (pid := os.fork()):
                            sys.exit(0)
                        join(pid)
                        await count()
                        await assert_held(tree, grant, 1)
                        await tree.transaction(block.fence, scheduler.fence)
                        await scheduler.remove()
            async def program():
                try:
                    await main()
                except SystemExit:
                    # In Python 3.14, `asyncio.run` never returns in a forked child, also without a client.
                    if sys.version_info >= (3, 14):
                        os._exit(0)
                    raise
            asyncio.run(program())
        """)

    def test_a_child_is_silent_if_its_exit_finalizes_a_socket_before_its_tls(self):
        self.passes("""
            async def main():
                async with Tree() as tree:
                    await hold(tree)
                    if not (pid := os.fork()):
                        for inherited in list(sys.modules["tepui_client._fork"]._sockets):
                            inherited.close()
                        FIRST[0].channel._transport.close()
                        os._exit(0)
                    join(pid)
            asyncio.run(main())
        """)

    def test_the_workers_of_a_pre_fork_server_may_run_the_inherited_event_loop(self):
        self.passes("""
            async def start():
                return (tree := Tree()), await hold(tree)

            loop = asyncio.new_event_loop()
            tree, grant = loop.run_until_complete(start())
            for _ in range(2):
                if not (pid := os.fork()):
                    loop.run_until_complete(assert_refused(tree.get("/")))
                    loop.run_until_complete(count())
                    os._exit(0)
                join(pid)
            loop.run_until_complete(assert_held(tree, grant, 2))
            loop.run_until_complete(tree.close())
        """)

    def test_a_child_does_not_keep_its_parents_connection_open(self):
        self.passes("""
            async def main():
                async with Tree() as tree:
                    await tree.get("/")
                    fd = tree._masters._current.channel._transport.get_extra_info("socket").fileno()
                    shared = os.fstat(fd).st_ino
                    if not (pid := os.fork()):
                        os._exit(os.fstat(fd).st_ino == shared)
                    join(pid)
            asyncio.run(main())
        """)
