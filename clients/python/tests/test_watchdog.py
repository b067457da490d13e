"""When a Watchdog gives a master up. The event loop has a simulated clock. It needs no cluster."""

import asyncio
import math
import selectors
import unittest

from tepui_client._watchdog import Watchdog


class Clock(selectors.SelectSelector):
    """Jumps to the next timer instead of waiting for it."""

    now, wakeups = 0.0, 0

    def select(self, timeout=None):
        self.now += timeout
        self.wakeups += timeout > 0
        return []


class WatchdogTest(unittest.TestCase):
    def setUp(self):
        self.clock, self.timeout, self.timeouts = Clock(), 6, []
        self.loop = asyncio.SelectorEventLoop(self.clock)
        self.loop.time = lambda: self.clock.now
        self.addCleanup(self.loop.close)

        async def create():
            return Watchdog(lambda: self.timeout, lambda: self.timeouts.append(round(self.clock.now, 3)))

        self.watchdog = self.loop.run_until_complete(create())
        self.watchdog.start()

    def advance(self, seconds):
        self.loop.run_until_complete(asyncio.sleep(seconds))

    def test_it_fires_once_at_the_timeout_after_the_last_restart(self):
        self.advance(5.5)
        self.watchdog.restart()
        self.advance(1)
        self.watchdog.start()
        self.advance(100)
        self.assertEqual(self.timeouts, [11.5])

    def test_a_stall_of_the_event_loop_leaves_the_master_time_to_answer(self):
        self.clock.now += 60
        self.advance(100)
        self.assertEqual(self.timeouts, [61])

    def test_a_restart_follows_a_shorter_timeout(self):
        self.timeout = 3
        self.watchdog.restart()
        self.advance(100)
        self.assertEqual(self.timeouts, [3])

    def test_without_a_timeout_it_wakes_the_loop_only_once(self):
        self.timeout = math.inf
        self.advance(100)
        self.assertEqual((self.timeouts, self.clock.wakeups), ([], 2))

    def test_it_does_not_fire_after_a_stop(self):
        self.advance(5.5)
        self.watchdog.stop()
        self.advance(100)
        self.assertEqual(self.timeouts, [])
