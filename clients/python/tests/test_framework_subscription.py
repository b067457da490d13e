"""How a Framework subscribes, launches and ends."""

import asyncio
import unittest
import uuid

from scheduler_support import SMALL

from tepui_client import (
    Framework,
    NotDoneError,
    OfferPool,
    TepuiError,
    Tree,
    task_spec,
)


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
