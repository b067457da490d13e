"""The files and values that pass through a Scheduler's tasks."""

import asyncio
import os
import subprocess
import sys

from scheduler_support import SMALL, SchedulerCase

from tepui_client import (
    FileReference,
    Scheduler,
)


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
        former = os.getcwd()
        os.chdir(source)
        try:
            for target in (".", ".."):
                error = await self.refusal(scheduler.download(reference, target, replace=True))
                self.assertIn("working directory", str(error))
        finally:
            os.chdir(former)
        await scheduler.download(reference, source, replace=True)
        self.assertEqual((os.listdir(self.directory), (source / "a").read_text()), (["source"], "stored"))
