"""How a Scheduler runs, lists, cancels and refuses tasks."""

import asyncio
import json
import os
import signal

from scheduler_support import HUGE, SMALL, SchedulerCase
from support import until

from tepui_client import (
    NotDoneError,
    OutcomeUnknownError,
    Scheduler,
    TaskFailedError,
    bin_packing,
    op,
)


class TasksTest(SchedulerCase):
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

    async def test_a_call_that_was_given_up_or_forgotten_is_repeated_under_its_id(self):
        scheduler, spec = await self.start(), HUGE
        waiting = asyncio.create_task(scheduler.run(**spec))
        await until(lambda: scheduler.counts.waiting)
        waiting.cancel()
        await asyncio.wait([waiting])
        id = await scheduler.submit(**spec)
        await asyncio.gather(scheduler.cancel(id), scheduler.forget(id))
        self.assertEqual([await scheduler.submit(**spec) for _ in range(2)], [id, f"{id}-1"])

    async def test_without_ids_a_program_repeats_only_what_has_changed(self):
        starts = self.directory / "starts"
        for words, mem_mb in (("aab", 32), ("aaac", 33)):
            async with Scheduler(self.name) as scheduler:
                for n, word in enumerate(words):
                    await scheduler.run(command=f"printf {word} >> {starts}", cpus=0.1, mem_mb=mem_mb + n)
        self.assertEqual(starts.read_text(), "aabac")

    async def test_calls_that_list_the_same_outputs_in_another_order_are_two_tasks(self):
        scheduler = await self.start()
        ids = [await scheduler.submit(outputs=list(order), **HUGE) for order in ("ab", "ba")]
        await scheduler.remove()
        self.assertNotEqual(*ids)

    async def test_a_call_right_behind_a_forget_finds_no_result(self):
        scheduler, spec = await self.start(), {"command": "true", **SMALL}
        first = await scheduler.run("a", **spec)
        forgetting = asyncio.create_task(scheduler.forget("a"))
        _, second = await asyncio.gather(forgetting, scheduler.result("a"), return_exceptions=True)
        self.assertEqual(second.code, "UNKNOWN_TASK")
        self.assertNotEqual((await scheduler.run("a", **spec)).task_id, first.task_id)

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
