"""Runs 30 steps in order, however often the masters or this program die. Only a failed one repeats."""

import asyncio
import os

from tepui_client import Scheduler


async def main() -> None:
    env = {"DIR": os.environ.get("TEPUI_CHAOS_DIR", ".")}
    async with Scheduler("steps", user="nobody") as scheduler:
        for step in range(1, 31):
            command = f'echo {step} >> "$DIR/steps"; sleep 1'
            result = await scheduler.run(
                f"step-{step}", command=command, env=env, cpus=0.1, mem_mb=32, retries=3
            )
            print(step, result.state)
        await scheduler.finish()


asyncio.run(main())
