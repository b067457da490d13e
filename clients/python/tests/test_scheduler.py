"""Needs a cluster with two agents. test/compat/clients/conformance/package-python.test.ts starts one."""

import asyncio
import json
import os
import signal
import subprocess
import sys
import tempfile
import unittest
import uuid
from pathlib import Path

from support import ClusterTest, until

from tepui_client import (
    FileReference,
    Framework,
    NotDoneError,
    OfferPool,
    OutcomeUnknownError,
    Scheduler,
    TaskFailedError,
    TepuiError,
    Tree,
    bin_packing,
    op,
    task_spec,
)

SMALL = {"cpus": 0.1, "mem_mb": 32}
HUGE = {"command": "true", "cpus": 9999, "mem_mb": 1}


class SchedulerCase(ClusterTest):
    async def asyncSetUp(self):
        await super().asyncSetUp()
        self.name = str(uuid.uuid4())
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = Path(directory.name)

    async def start(self, create=Scheduler, **options):
        scheduler = create(self.name, **options)
        self.addAsyncCleanup(scheduler.close)
        return await scheduler.__aenter__()

    async def failure(self, run):
        with self.assertRaises(TaskFailedError) as caught:
            await run
        return caught.exception.result

    def gated(self, gate):
        """Returns a task that ends once the file `gate` exists."""
        return {"command": f"until [ -e {self.directory / gate} ]; do sleep 0.05; done", **SMALL}

    async def depose(self, scheduler):
        """Deletes the active replica's contender."""
        lock = scheduler.data_path.removesuffix("data") + "lock"
        await self.tree.delete((await self.tree.leader(lock)).path)


class OrderTest(SchedulerCase):
    async def store(self, *ids):
        """Stores results in this order, and returns a new replica."""
        async with Scheduler(self.name) as first:
            for id in ids:
                await first.run(id, command="true", **SMALL)
        return await self.start()

    async def winner(self, *runs):
        done, losers = await asyncio.wait(map(asyncio.ensure_future, runs), return_when="FIRST_COMPLETED")
        for loser in losers:
            self.addCleanup(loser.cancel)
        return [one.result().id for one in done]

    async def test_a_race_has_the_same_winner_on_a_replay(self):
        for _ in range(2):
            async with Scheduler(self.name) as scheduler:
                slow = asyncio.create_task(scheduler.run("slow", **self.gated("open")))
                self.assertEqual(
                    await self.winner(slow, scheduler.run("fast", command="true", **SMALL)), ["fast"]
                )
                (self.directory / "open").touch()
                await slow

    async def test_a_race_whose_branches_upload_first_has_the_same_winner_on_a_replay(self):
        async def branch(id, data, **task):
            return await scheduler.run(id, inputs={"data": await scheduler.upload(data)}, **task)

        for _ in range(2):
            async with Scheduler(self.name) as scheduler:
                slow = asyncio.create_task(branch("slow", b"small", **self.gated("open")))
                fast = branch("fast", bytes(16 << 20), command="true", **SMALL)
                self.assertEqual(await self.winner(slow, fast), ["fast"])
                (self.directory / "open").touch()
                await slow

    async def test_as_completed_follows_the_commits_however_deeply_the_calls_are_nested(self):
        async def nested(id, depth):
            if not depth:
                return await scheduler.run(id, command="true", **SMALL)
            return (await asyncio.gather(nested(id, depth - 1)))[0]

        scheduler = await self.store("unasked", *"dacb")
        runs = [nested(id, depth) for id, depth in zip("abcd", (0, 0, 4, 4), strict=True)]
        self.assertEqual([(await one).id for one in asyncio.as_completed(runs)], list("dacb"))

    async def test_a_result_waits_for_an_earlier_one_that_is_asked_for_in_a_later_request(self):
        scheduler = await self.store("unasked", "early", "late")
        late = asyncio.create_task(scheduler.result("late"))
        others = asyncio.gather(*(scheduler.forget(f"none-{n}") for n in range(600)))
        self.assertEqual(await self.winner(late, scheduler.result("early")), ["early"])
        await others

    async def test_a_result_waits_for_what_the_program_asks_for_after_the_previous_one(self):
        async def chain():
            await scheduler.result("first")
            return await scheduler.result("second")

        scheduler = await self.store("first", "second", "third")
        self.assertEqual(await self.winner(scheduler.result("third"), chain()), ["second"])

    async def test_a_result_that_is_asked_for_again_wins_against_a_later_one(self):
        scheduler = await self.store("a", "b")
        first, later = (asyncio.create_task(scheduler.result(id)) for id in "ab")
        await first
        self.assertEqual(await self.winner(later, scheduler.result("a")), ["a"])


class ReplicaTest(SchedulerCase):
    async def test_a_cut_off_replica_cannot_overwrite_its_successor_even_if_it_is_elected_again(self):
        proxy = await self.proxy()
        old = await self.start(masters=proxy.address)
        await old.tree.put(path := f"{old.data_path}/value", "old")
        fence, proxy.is_frozen = old.fence, True
        await self.depose(old)
        async with Scheduler(self.name) as new:
            await new.tree.set(path, "new")
        writes = [old.tree.set(path, "stale"), old.tree.delete_all(path)]
        writing = asyncio.gather(*writes, return_exceptions=True)
        proxy.cut()
        self.assertEqual([isinstance(one, TepuiError) for one in await writing], [True, True])
        self.assertEqual((await old.ended()).code, "FENCED")
        self.assertEqual((await self.refusal(old.tree.put(path, "stale"))).code, "FENCED")
        self.assertEqual((await self.refusal(self.tree.transaction(fence, op.set(path, "x")))).code, "FENCED")
        self.assertEqual((await self.tree.get(path)).data, b"new")

    async def test_the_fence_does_not_show_in_results_and_errors(self):
        scheduler = await self.start()
        path = f"{scheduler.data_path}/a"
        self.assertEqual(await scheduler.tree.create(path), path)
        refused = await self.refusal(scheduler.tree.transaction(op.set(path, "b"), op.create(path)))
        self.assertEqual((refused.code, refused.operation), ("NODE_EXISTS", 1))
        for batch in "ab":
            await self.tree.transaction(*(op.create(f"{path}/{batch}{n}") for n in range(600)))
        await scheduler.tree.delete_all(path)
        self.assertIsNone(await self.tree.exists(path))

    async def test_a_replica_whose_lock_is_deleted_goes_on_if_no_other_was_active(self):
        scheduler = await self.start()
        with self.assertLogs("tepui_client", "INFO") as logs:
            await self.depose(scheduler)
            await until(lambda: any("the active one" in line for line in logs.output))
        await scheduler.tree.put(f"{scheduler.data_path}/a", "b")
        await scheduler.run("a", command="true", **SMALL)
        await scheduler.remove()

    async def test_a_lost_answer_repeats_no_task_and_loses_no_result(self):
        proxy, starts = await self.proxy(), self.directory / "starts"
        scheduler, reader = await self.start(masters=proxy.address), await self.start(Scheduler.connect)
        awaited = asyncio.create_task(scheduler.run("awaited", **self.gated("open")))
        await until(lambda: scheduler.counts.running)
        proxy.drops_replies = True
        unanswered = asyncio.create_task(scheduler.run(command=f"echo >> {starts}", **SMALL))
        (self.directory / "open").touch()
        await until(lambda: reader.counts.succeeded == 2)
        proxy.cut()
        await asyncio.gather(awaited, unanswered)
        self.assertEqual(starts.read_text(), "\n")

    async def test_finish_refuses_to_drop_the_writes_of_an_earlier_replica(self):
        first = await self.start()
        run = asyncio.create_task(first.run("a", with_result=lambda _: [], **self.gated("open")))
        await until(lambda: first.counts.running)
        run.cancel()
        with self.assertLogs("tepui_client") as logs:
            await first.close()
        self.assertIn(f"tepui schedulers cancel {self.name} --all", logs.output[0])
        second = await self.start()
        with self.assertLogs("tepui_client") as logs:
            finishing = asyncio.create_task(second.finish())
            await until(lambda: logs.output)
        self.assertIn("finish waits for 1 tasks", logs.output[0])
        (self.directory / "open").touch()
        self.assertEqual((await self.refusal(finishing)).code, "RESULT_PENDING")
        await second.run("a", with_result=lambda _: [op.create(f"{self.path}/done")], **self.gated("open"))
        await second.finish()
        self.assertEqual(await self.tree.children(self.path), ["done"])

    async def test_writes_that_are_always_refused_fail_the_run_and_leave_the_result_open(self):
        scheduler = await self.start()
        with self.assertLogs("tepui_client") as logs:
            run = scheduler.run("a", command="true", with_result=lambda _: [op.delete("/none")], **SMALL)
            refused = await self.refusal(run)
        self.assertEqual((refused.code, len(logs.output)), ("NO_NODE", 7))
        self.assertIn("stays open", refused.message)
        self.assertEqual([one.id async for one in scheduler.tasks("uncommitted")], ["a"])
        await scheduler.run("a", command="true", with_result=lambda _: [], **SMALL)

    async def test_results_that_update_one_znode_all_commit(self):
        async def count(_):
            znode = await scheduler.tree.get(self.path)
            return [op.set(self.path, znode.data + b"x", version=znode.stat.version)]

        scheduler = await self.start()
        runs = [asyncio.create_task(scheduler.run(str(n), with_result=count, **HUGE)) for n in range(12)]
        await asyncio.gather(*(scheduler.cancel(str(n)) for n in range(12)))
        await asyncio.gather(*map(self.failure, runs))
        self.assertEqual((await self.tree.get(self.path)).data, b"x" * 12)

    async def test_own_writes_commit_once_although_the_replica_changes(self):
        def run(scheduler, with_result):
            note = op.create(f"{scheduler.data_path}/launch", sequential=True)
            return scheduler.run("a", command="true", with_launch=[note], with_result=with_result, **SMALL)

        async def never(_):
            has_ended.set()
            await asyncio.Event().wait()

        def fails_once(result):
            if not calls:
                calls.append(result)
                raise OSError("try again")
            return [op.create(f"{second.data_path}/result", result.state, sequential=True)]

        has_ended, calls = asyncio.Event(), []
        first = await self.start()
        abandoned = asyncio.create_task(run(first, never))
        await has_ended.wait()
        await first.close()
        with self.assertRaises(OutcomeUnknownError):
            await abandoned
        second = await self.start()
        with self.assertLogs("tepui_client"):
            self.assertEqual((await run(second, fails_once)).attempts, 1)
        self.assertEqual(
            [name[:6] for name in await second.tree.children(second.data_path)], ["launch", "result"]
        )

    async def test_operations_from_a_generator_are_committed(self):
        def with_result(_):
            yield op.create(f"{scheduler.data_path}/result")

        scheduler = await self.start()
        with_launch = map(op.create, [f"{scheduler.data_path}/launch"])
        await scheduler.run("a", command="true", with_launch=with_launch, with_result=with_result, **SMALL)
        self.assertEqual(await scheduler.tree.children(scheduler.data_path), ["launch", "result"])
        self.assertEqual(task_spec("a", command="true", volumes=iter("v"), **SMALL).volumes, ["v"])


class SchedulerTest(SchedulerCase):
    async def test_a_failure_is_retried_and_stored_until_it_is_forgotten_or_removed(self):
        spec = {"command": "echo broken >&2; exit 3", "retries": 1, **SMALL}
        first = await self.start()
        result = await self.failure(first.run("a", **spec))
        self.assertEqual((result.state, result.attempts, result.exit_code), ("TASK_FAILED", 2, 3))
        self.assertEqual((result.stderr, result.value), ("broken\n", None))
        await first.finish()
        self.assertIsNone(await first.ended())
        second = await self.start()
        self.assertTrue(second.is_finished)
        self.assertRaisesRegex(NotDoneError, "has finished", lambda: second.fence)
        self.assertEqual(await self.failure(second.run("a", **spec)), result)
        with self.assertRaisesRegex(TaskFailedError, "stored result"):
            await second.run("a", **spec)
        with self.assertRaises(ValueError):
            await second.run("a", command="true", **SMALL)
        await second.forget("a")
        await second.run("a", command="true", **SMALL)
        await second.finish()
        await second.remove()
        self.assertEqual((await self.refusal((await self.start()).result("a"))).code, "UNKNOWN_TASK")

    async def test_without_ids_a_program_repeats_only_what_has_changed(self):
        starts = self.directory / "starts"
        for words, mem_mb in (("aab", 32), ("aaac", 33)):
            async with Scheduler(self.name) as scheduler:
                for n, word in enumerate(words):
                    await scheduler.run(command=f"printf {word} >> {starts}", cpus=0.1, mem_mb=mem_mb + n)
        self.assertEqual(starts.read_text(), "aabac")

    async def test_other_programs_submit_list_and_read_while_no_replica_runs(self):
        async with Scheduler.connect(self.name, max_running=1, fitness=[bin_packing("cpus")]) as client:
            ids = [await client.submit(**self.gated("open")) for _ in range(2)]
        seen = []
        reader = await self.start(Scheduler.connect, on_progress=seen.append)
        await until(lambda: seen and (seen[-1].running, seen[-1].waiting) == (1, 1))
        self.assertEqual(
            [(one.id, one.phase) async for one in reader.tasks("waiting")], [(ids[1], "waiting")]
        )
        (self.directory / "open").touch()
        self.assertEqual([(await reader.result(id)).exit_code for id in ids], [0, 0])
        self.assertRaisesRegex(NotDoneError, "only a replica", lambda: reader.fence)

    async def test_a_listing_has_the_tasks_of_all_pages(self):
        scheduler, ids = await self.start(), [f"{n:04}" for n in range(1100)]
        await asyncio.gather(*(scheduler.submit(id, **HUGE) for id in ids))
        self.assertEqual([one.id async for one in scheduler.tasks()], ids)
        await scheduler.remove()

    async def test_an_expired_result_does_not_run_again(self):
        scheduler = await self.start(task_retention=0.5)
        await scheduler.submit("a", command="true", **SMALL)
        await until(lambda: scheduler.counts.expired)
        self.assertEqual(
            (await self.refusal(scheduler.run("a", command="true", **SMALL))).code, "RESULT_EXPIRED"
        )

    async def test_cancel_and_the_time_limit_end_tasks(self):
        scheduler = await self.start()
        running = asyncio.create_task(scheduler.run("running", command="sleep 600", retries=3, **SMALL))
        waiting = asyncio.create_task(scheduler.run("waiting", command="true", cpus=9999, mem_mb=1))
        await scheduler.cancel("waiting")
        await until(lambda: scheduler.counts.running)
        await scheduler.cancel("running")
        results = [await self.failure(run) for run in (waiting, running)]
        self.assertEqual([(one.cancelled, one.attempts) for one in results], [(True, 0), (True, 1)])
        slow = await self.failure(scheduler.run("slow", command="sleep 600", timeout=0.2, **SMALL))
        self.assertEqual(slow.reason, "REASON_MAX_COMPLETION_TIME_REACHED")

    async def test_a_cancelled_task_gets_its_kill_grace(self):
        scheduler, ready, clean = await self.start(), self.directory / "ready", self.directory / "clean"
        command = f"trap 'sleep 4; touch {clean}; exit 1' TERM; touch {ready}; sleep 600 & wait"
        await scheduler.submit("a", command=command, kill_grace=60, **SMALL)
        await until(ready.exists)
        await scheduler.cancel("a")
        await self.failure(scheduler.result("a"))
        self.assertTrue(clean.exists())

    async def test_only_a_replica_behind_another_says_that_it_is_a_standby(self):
        with self.assertNoLogs("tepui_client", "WARNING"):
            first = await self.start()
        with self.assertLogs("tepui_client", "WARNING") as logs:
            second = asyncio.create_task(self.start())
            await until(lambda: logs.output)
        self.assertIn("standby", logs.output[0])
        await first.close()
        await second

    async def test_a_task_that_is_refused_spares_the_others_of_its_request(self):
        scheduler = await self.start()
        results = await asyncio.gather(
            scheduler.run("write", command="true", with_launch=[op.delete(f"{self.path}/no")], **SMALL),
            scheduler.run("long", command="true", env={"A": "a" * 136_000}, **SMALL),
            scheduler.run("ports", command=["sh", "-c", 'test "$PORT0" != "$PORT1"'], ports=[0, 0], **SMALL),
            return_exceptions=True,
        )
        self.assertEqual([isinstance(one, NotDoneError) for one in results], [True, True, False])
        self.assertEqual((results[0].code, results[0].operation), ("NO_NODE", 0))
        await scheduler.run("write", command="true", **SMALL)

    async def test_an_error_names_the_argument(self):
        scheduler = await self.start()
        for options, pattern in (
            ({"id": 5}, "id is invalid"),
            ({"id": ""}, "1 to 1,024 bytes"),
            ({"env": {"A": 1}}, "env is invalid"),
            ({"command": b"true"}, "command is invalid"),
            ({"retries": -1}, "retries is invalid"),
            ({"inputs": {"a": "a.txt"}}, "inputs must map"),
            ({"outputs": "a.txt"}, "outputs must be a list"),
            ({"constraints": ["hostname NEAR"]}, "NEAR"),
            ({"with_launch": op.check("/")}, "list of operations"),
        ):
            with self.assertRaisesRegex((TypeError, ValueError), pattern):
                await scheduler.run(**{"id": "a", "command": "true", **SMALL, **options})
        for options in ({"place": min}, {"fitness": [min]}):
            self.assertRaisesRegex(TypeError, "Framework", Scheduler, "a", **options)
        self.assertRaisesRegex(ValueError, "max_running", Scheduler, "a", max_running=0)

    async def test_a_task_that_no_agent_suits_is_logged(self):
        scheduler = await self.start()
        with self.assertLogs("tepui_client", "WARNING") as logs:
            run = scheduler.run("picky", command="true", constraints=["hostname IS none"], **SMALL)
            waiting = asyncio.create_task(run)
            await self.soon(until(lambda: logs.output))
        self.assertIn("picky", logs.output[0])
        await scheduler.cancel("picky")
        await self.failure(waiting)

    async def test_a_removal_ends_the_other_clients_with_an_unknown_outcome(self):
        scheduler, other = await self.start(), await self.start(Scheduler.connect)
        running = asyncio.create_task(other.run("a", command="sleep 600", **SMALL))
        await until(lambda: scheduler.counts.running)
        with self.assertNoLogs("tepui_client", "WARNING"):
            await scheduler.remove()
        with self.assertRaisesRegex(OutcomeUnknownError, "FRAMEWORK_REMOVED"):
            await running
        self.assertEqual((await scheduler.ended(), (await other.ended()).code), (None, "FRAMEWORK_REMOVED"))

    async def test_refused_options_end_the_start(self):
        for options in ({"token": "wrong"}, {"roles": ["no role"]}):
            with self.assertRaises(NotDoneError):
                await self.start(**options)

    async def test_an_attempt_on_a_lost_agent_is_given_up_and_retried(self):
        scheduler = await self.start(lost_after=0.5)
        await scheduler.submit("a", retries=1, **self.gated("open"))
        await until(lambda: scheduler.counts.running)
        [first] = [one async for one in scheduler.tasks()]
        os.kill(pid := json.loads(os.environ["AGENT_PIDS"])[first.agent_id], signal.SIGSTOP)
        self.addCleanup(os.kill, pid, signal.SIGCONT)
        (self.directory / "open").touch()
        result = await scheduler.result("a")
        self.assertEqual((result.attempts, result.agent_id == first.agent_id), (2, False))


class FilesTest(SchedulerCase):
    async def test_files_and_values_pass_through_tasks(self):
        (source := self.directory / "source").mkdir()
        (source / "words").write_text("a b c")
        (source / ".env").write_text("secret")
        scheduler = await self.start()
        command = 'ls -A src; mkdir out; cp src/words out; echo "[$(wc -w < src/words)]" > "$TEPUI_RESULT"'
        inputs = {"src": await scheduler.upload(source)}
        first = await scheduler.run(command=command, inputs=inputs, outputs=["out"], **SMALL)
        self.assertEqual((first.value.json(), (await scheduler.logs(first.id)).stdout), ([3], "words\n"))
        # The agent's archive has the same bytes as this client's.
        self.assertEqual(first.outputs["out"], inputs["src"])
        second = await scheduler.run(
            command="rev out/words > r", inputs=first.outputs, outputs=["r"], **SMALL
        )
        await scheduler.finish()
        await scheduler.download(second.outputs["r"], target := self.directory / "new" / "r")
        self.assertEqual(target.read_text().strip(), "c b a")

    async def test_a_transfer_goes_on_after_a_lost_connection_and_is_not_repeated(self):
        def cut_once(done, total):
            seen.append(done)
            if len(seen) == 3:
                proxy.cut()

        proxy, seen = await self.proxy(), []
        scheduler = await self.start(Scheduler.connect, masters=proxy.address)
        (source := self.directory / "source").write_bytes(data := os.urandom((6 << 20) + 1))
        source.chmod(0o700)
        reference = await scheduler.upload(source, on_progress=cut_once)
        self.assertEqual(seen[-1], len(data))
        seen, sent = [], proxy.received_bytes
        self.assertEqual((await scheduler.upload(data)).sha256, reference.sha256)
        self.assertLess(proxy.received_bytes - sent, 1 << 20)
        await scheduler.download(reference, target := self.directory / "target", on_progress=cut_once)
        self.assertEqual((target.read_bytes() == data, os.access(target, os.X_OK)), (True, True))

    async def test_a_large_file_moves_with_little_memory(self):
        program = """
import asyncio, resource, tepui_client
async def main():
    async with tepui_client.Scheduler.connect("large") as scheduler:
        before = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
        await scheduler.download(await scheduler.upload("in"), "out")
        print(resource.getrusage(resource.RUSAGE_SELF).ru_maxrss - before)
asyncio.run(main())"""
        with (self.directory / "in").open("wb") as file:
            file.truncate(100 << 20)
        command = [sys.executable, "-c", program]
        grown_kib = await asyncio.to_thread(subprocess.check_output, command, cwd=self.directory)
        self.assertLess(int(grown_kib), 60 << 10)

    async def test_a_download_that_fails_or_would_delete_files_changes_nothing(self):
        scheduler, source = await self.start(), self.directory / "source"
        source.mkdir()
        (source / "a").write_text("stored")
        reference, empty = await scheduler.upload(source), await scheduler.upload(b"")
        await scheduler.download(reference, source)
        (source / "a").write_text("edited")
        for wrong, target, code in (
            (reference, source, "INVALID_ARGUMENT"),
            (empty, source, "INVALID_ARGUMENT"),
            (FileReference("0" * 64, 1), source / "a", "FILE_MISSING"),
            (FileReference(empty.sha256, 1), source / "a", "MALFORMED"),
        ):
            self.assertEqual((await self.refusal(scheduler.download(wrong, target))).code, code)
        self.assertEqual((os.listdir(source), (source / "a").read_text()), (["a"], "edited"))
        await scheduler.download(reference, source, replace=True)
        self.assertEqual((os.listdir(self.directory), (source / "a").read_text()), (["source"], "stored"))


class FrameworkTest(unittest.IsolatedAsyncioTestCase):
    async def drain(self, framework):
        async for _ in framework:
            pass

    async def test_an_older_scheduler_stops_when_a_newer_one_subscribes(self):
        async with Framework("twice") as older, Framework("twice", id=older.id) as newer:
            with self.assertRaisesRegex(NotDoneError, "FRAMEWORK_DISCONNECTED"):
                await self.drain(older)
            await asyncio.gather(newer.teardown(), self.drain(newer))

    async def test_the_offer_of_an_invalid_launch_is_given_back_before_it_times_out(self):
        secrets = {f"S{i}": "secret" for i in range(257)}
        spec, refused = task_spec("a", command="true", secrets=secrets, **SMALL), None
        async with Framework("invalid") as framework:
            async for event in framework:
                self.assertNotEqual(event.type, event.RESCIND)
                if refused in [offer.agent_id for offer in event.offers.offers]:
                    await framework.teardown()
                elif event.offers.offers and not refused:
                    refused = (offer := event.offers.offers[0]).agent_id
                    with self.assertRaisesRegex(NotDoneError, "257 times"):
                        await framework.launch(offer, [OfferPool(offer).take(spec)], refuse_seconds=0)

    async def test_a_loop_over_the_events_subscribes_without_async_with(self):
        framework = Framework("plain")
        self.addAsyncCleanup(framework.close)
        event = await asyncio.wait_for(anext(framework), 20)
        self.assertEqual(event.type, event.SUBSCRIBED)
        await framework.teardown()

    async def test_a_fenced_framework_ends_with_its_lock(self):
        async with Tree() as tree:
            grant = await tree.acquire(f"/{uuid.uuid4()}")
            async with Framework("fenced", fence=grant) as framework:
                await tree.delete(grant.path)
                for call in (framework.teardown, lambda: self.drain(framework)):
                    with self.assertRaisesRegex(TepuiError, "LOCK_LOST"):
                        await call()
