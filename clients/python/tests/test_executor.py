"""Needs a cluster whose agents can run this Python. package-python.test.ts starts one."""

import asyncio
import os
import pty
import shutil
import signal
import subprocess
import sys
import tempfile
import textwrap
import threading
import time
import unittest
import uuid
from concurrent.futures import CancelledError, wait
from pathlib import Path

import partd
from support import OWN_TEMPORARY_DIRECTORY, Proxy
from test_call_versions import install

from tepui_client import Executor, NotDoneError, TaskFailedError
from tepui_client._masters import Masters
from tepui_client.connection import Connection
from tepui_client.proto.schedulers import ListSchedulersReply, ListSchedulersRequest

#: The Python behind the virtual environment has neither cloudpickle nor this package.
OPTIONS = {"cpus": 0.1, "mem_mb": 256, "python": os.path.realpath(sys.executable)}


def until(condition):
    while not condition():
        time.sleep(0.05)


def temporary_schedulers():
    async def names():
        masters = Masters(Connection({}), 30)
        reply = await masters.call("Schedulers/ListSchedulers", ListSchedulersRequest(), ListSchedulersReply)
        await masters.close()
        return [one for one in reply.items if one.name.startswith("executor-") and one.state != "removing"]

    return asyncio.run(names())


class ExecutorTest(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = Path(directory.name)

    def open(self, **options):
        executor = Executor(**{**OPTIONS, **options})
        self.addCleanup(executor.shutdown)
        return executor

    def start(self, program, **popen):
        head = "import os, time\nfrom tepui_client import Executor\n"
        head += f"OPTIONS = {OPTIONS}\nHERE = '{self.directory}'\n"
        (self.directory / "main.py").write_text(head + textwrap.dedent(program))
        popen = {"stdout": subprocess.PIPE, "text": True, **popen}
        process = subprocess.Popen([sys.executable, self.directory / "main.py"], **popen)
        self.addCleanup(process.__exit__, None, None, None)
        self.addCleanup(process.kill)
        return process

    def output(self, program):
        return self.start(program).communicate()[0].strip()

    def test_map_keeps_the_order_in_a_running_loop_and_leaves_nothing_behind(self):
        async def cell():
            with self.open() as executor:
                return list(executor.map(lambda a, b: a * b, range(3), "abc"))

        self.assertEqual(asyncio.run(cell()), ["", "b", "cc"])
        self.assertEqual(temporary_schedulers(), [])

    def test_the_callers_modules_travel_also_if_they_import_this_package(self):
        (self.directory / "lib").mkdir()
        (self.directory / "lib/steps.py").write_text(
            "from tepui_client import Executor\ndef f(): import late; return late.X"
        )
        (self.directory / "late.py").write_text("X = __file__")
        (self.directory / "named.py").write_text("X = 5")
        program = """
            import importlib, lib.steps
            with Executor(modules=["named"], **OPTIONS) as executor:
                print(executor.submit(lib.steps.f).result().endswith("/modules/late.py"))
                print(executor.submit(lambda: importlib.import_module("named").X).result())
        """
        self.assertEqual(self.output(program), "True\n5")

    def test_large_values_travel_as_files_and_a_shared_argument_is_sent_once(self):
        async def measure():
            await (proxy := Proxy()).open("127.0.0.1")
            executor = Executor(masters=proxy.address, **OPTIONS)
            calls = [
                executor.submit(lambda n, a, b, c: a[0][n:] if b is c else None, n, [data], rows, rows)
                for n in range(5)
            ]
            results = await asyncio.gather(*map(asyncio.wrap_future, calls))
            await asyncio.to_thread(executor.shutdown)
            proxy.close()
            return results, proxy.received_bytes

        data, rows = os.urandom(2 << 20), [float(n) for n in range(100_000)]
        results, sent = asyncio.run(measure())
        self.assertTrue(results == [data[n:] for n in range(5)])
        self.assertLess(sent, 4 << 20)

    def test_an_exception_has_its_type_its_attributes_and_its_remote_traceback(self):
        class Refused(Exception):
            def __init__(self, code, *, reason):
                super().__init__(f"{code}: {reason}")
                self.code, self.lock = code, threading.Lock()

        def refuse():
            raise Refused(7, reason="no")

        executor = self.open()
        calls = [refuse, lambda: open("/none"), lambda: threading.Lock(), lambda: __import__("h2"), sys.exit]
        errors = [future.exception() for future in [executor.submit(call) for call in calls]]
        self.assertEqual(
            list(map(type, errors)), [Refused, FileNotFoundError, TypeError, ModuleNotFoundError, SystemExit]
        )
        self.assertEqual((str(errors[0]), errors[0].code, errors[1].filename), ("7: no", 7, "/none"))
        self.assertRegex(str(errors[0].__cause__), r'test_executor.py", line \d+, in refuse')
        self.assertRegex(str(errors[3]), "on the agent.*image")
        self.assertIsInstance(executor.submit(id, (one for one in calls)).exception(), TypeError)

    def test_calls_share_a_temporary_store_of_partd_and_a_retry_appends_once(self):
        def create():
            (store := partd.Python(partd.File())).append({"a": [0]})
            return store

        def append(store, marker):
            store.append({"a": [1], ("b", 1): [2], "c": [3]})
            store.delete("c")
            if not marker.exists():
                marker.touch()
                raise ValueError("the first attempt")

        executor = self.open(python=sys.executable, env=OWN_TEMPORARY_DIRECTORY, retries=1)
        store = executor.submit(create).result()
        executor.submit(append, store, self.directory / "failed").result()
        one_key = executor.submit(store.get, "a")
        each_key = executor.submit(lambda: [store.get(key) for key in ("a", ("b", 1), "c")])
        self.assertEqual((one_key.result(), each_key.result()), ([0, 1], [[0, 1], [2], []]))

    def test_all_calls_give_a_string_the_same_hash(self):
        self.assertEqual(len(set(self.open().map(hash, ["text"] * 2))), 1)

    def test_retries_cover_exceptions_and_crashes_together(self):
        def flaky(path):
            with open(path, "a") as file:
                file.write("x")
            return os._exit(9) if os.path.getsize(path) == 1 else 1 / (os.path.getsize(path) == 3)

        futures = [self.open(retries=n).submit(flaky, self.directory / str(n)) for n in range(3)]
        self.assertEqual(
            [type(one.exception()) for one in futures], [TaskFailedError, ZeroDivisionError, type(None)]
        )
        self.assertEqual([(self.directory / str(n)).read_text() for n in range(3)], ["x", "xx", "xxx"])

    def test_an_executor_without_a_name_deletes_the_records_of_its_calls_while_it_runs(self):
        executor = self.open()
        self.assertEqual(list(executor.map(abs, [-1, -2])), [1, 2])
        until(lambda: [one.progress.succeeded for one in temporary_schedulers()] == [0])

    def test_a_missing_or_different_python_is_named(self):
        (other := self.directory / "python").write_text("#!/bin/sh\necho Python 3.2.1")
        other.chmod(0o755)
        for python, found in (("/none/python", "found no Python"), (other, r"python \(3\.2\.1\)")):
            error = self.open(python=python).submit(int).exception()
            self.assertRegex(str(error), rf"needs Python 3\.{sys.version_info[1]} .*{found}")

    def test_only_calls_that_have_not_started_can_be_cancelled(self):
        def step(name):
            (directory / name).touch()
            while not (directory / "open").exists():
                time.sleep(0.05)
            return name

        directory, executor = self.directory, self.open(max_workers=1)
        first, second, third = (executor.submit(step, name) for name in "abc")
        until((directory / "a").exists)
        self.assertEqual((first.running(), first.cancel(), second.cancel()), (True, False, True))
        executor.shutdown(wait=False, cancel_futures=True)
        self.assertRaisesRegex(RuntimeError, "after shutdown", executor.submit, int)
        self.assertRaises(CancelledError, third.result)
        (directory / "open").touch()
        executor.shutdown()
        self.assertEqual((first.result(0), sorted(os.listdir(directory))), ("a", ["a", "open"]))
        self.assertFalse(wait([first, second, third], timeout=0).not_done)

    def test_refused_credentials_fail_the_calls_and_bad_options_the_constructor(self):
        self.assertIsInstance(self.open(token="wrong").submit(int).exception(), NotDoneError)
        for options in ({"name": 4}, {"max_workers": 0}, {"cpus": -1}, {"modules": ["json"]}, {"memory": 1}):
            self.assertRaises((TypeError, ValueError), Executor, **options)

    def test_a_named_executor_resumes_after_a_kill_and_repeats_only_what_raised(self):
        program = f"""
            class Box:
                def __init__(self, value): self.value = value
            def step(name, tags):
                with open(HERE + "/starts", "a") as file:
                    file.write(name)
                while name == "c" and not os.path.exists(HERE + "/open"):
                    time.sleep(0.05)
                return Box(name) if name != "b" else 1 / os.path.exists(HERE + "/open")
            with Executor("{uuid.uuid4()}", **OPTIONS) as executor:
                for name in "aabc":
                    future = executor.submit(step, name, set("tags"))
                    print(type(future.exception() or future.result()) is Box)
        """
        first, starts = self.start(program), self.directory / "starts"
        until(lambda: starts.exists() and starts.read_text() == "aabc")
        first.kill()
        (self.directory / "open").touch()
        self.assertEqual(self.output(program).split(), ["True", "True", "False", "True"])
        self.assertEqual(starts.read_text(), "aabcb")

    def test_after_a_librarys_upgrade_only_a_new_run_repeats_the_calls_that_import_it(self):
        def upgrade(version):
            shutil.rmtree(site, ignore_errors=True)
            install(site, "front", "1", "core", source="from core import ANSWER")
            install(site, "core", version, source=f"ANSWER = '{version}'")

        site, starts = self.directory / "site-packages", self.directory / "starts"
        program = f"""
            def note(name):
                with open(HERE + "/starts", "a") as file:
                    file.write(name)
            def answer():
                import front
                return note("a") or front.ANSWER
            env = {{"PYTHONPATH": "{site}", "PYTHONDONTWRITEBYTECODE": "1"}}
            with Executor("{uuid.uuid4()}", env=env, **OPTIONS) as executor:
                executor.submit(note, "n").result()
                print(executor.submit(answer).result(), flush=True)
                %s
        """
        answers = []
        # The third program dies before its shutdown, so the fourth continues its run.
        for version, end in (("1", ""), ("1", ""), ("2", "os._exit(1)"), ("3", ""), ("3", "")):
            upgrade(version)
            answers.append(self.output(program % end))
        self.assertEqual((answers, starts.read_text()), (["1", "1", "2", "2", "3"], "naaa"))

    def test_a_program_without_shutdown_completes_its_calls(self):
        self.output("Executor(**OPTIONS).submit(os.mkdir, HERE + '/done')")
        self.assertEqual(((self.directory / "done").exists(), temporary_schedulers()), (True, []))

    def test_an_interrupted_or_killed_program_leaves_no_scheduler(self):
        program = """
            import signal
            signal.signal(signal.SIGINT, signal.default_int_handler)
            with Executor(abandoned_after=%d, **OPTIONS) as executor:
                executor.submit(lambda: (os.mkdir(HERE + "/started"), time.sleep(600)))
        """
        for number, seconds in ((signal.SIGINT, 600), (signal.SIGKILL, 1)):
            process = self.start(program % seconds, stderr=subprocess.DEVNULL)
            until((self.directory / "started").exists)
            self.assertEqual(len(temporary_schedulers()), 1)
            process.send_signal(number)
            self.assertEqual(process.wait(), -number)
            until(lambda: not temporary_schedulers())
            (self.directory / "started").rmdir()

    def test_a_terminal_shows_one_line_of_progress_and_erases_it(self):
        terminal, stderr = pty.openpty()
        program = """
            import asyncio, tepui_client
            async def main():
                async with tepui_client.Scheduler("line") as scheduler:
                    await scheduler.run(command="true", cpus=0.1, mem_mb=32)
                    await scheduler.remove()
            asyncio.run(main())
            with Executor(**OPTIONS) as executor:
                executor.submit(int)
        """
        self.start(program, stderr=stderr, env={**os.environ, "TERM": "xterm"}).wait()
        shown = os.read(terminal, 1 << 16).decode()
        for descriptor in (terminal, stderr):
            os.close(descriptor)
        self.assertRegex(shown, "line: 1 done, 0 running, 0 waiting, 0 failed.*executor-.*: 1 done")
        self.assertEqual(("\n" in shown, shown[-4:]), (False, "\r\x1b[K"))
