"""A program's own writes: with_launch and with_result."""

import asyncio

from scheduler_support import HUGE, SMALL, SchedulerCase
from support import until

from tepui_client import (
    OutcomeUnknownError,
    op,
    task_spec,
)


class WritesTest(SchedulerCase):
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
        self.assertEqual((scheduler.counts.running, scheduler.counts.uncommitted), (0, 1))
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
