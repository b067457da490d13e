"""The order in which a Scheduler hands out results."""

import asyncio

from scheduler_support import SMALL, SchedulerCase

from tepui_client import (
    Scheduler,
)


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
