"""A Scheduler's election, its fence and its reconnects."""

import asyncio

from scheduler_support import SMALL, SchedulerCase
from support import until

from tepui_client import (
    Scheduler,
    TepuiError,
    op,
)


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

    async def test_only_a_replica_behind_another_says_that_it_is_a_standby(self):
        with self.assertNoLogs("tepui_client", "WARNING"):
            first = await self.start()
        with self.assertLogs("tepui_client", "WARNING") as logs:
            second = asyncio.create_task(self.start())
            await until(lambda: logs.output)
        self.assertIn("standby", logs.output[0])
        await first.close()
        await second
