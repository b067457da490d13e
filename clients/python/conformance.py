"""The program that clients/conformance/README.md specifies."""

import asyncio
import json
import os
import sys
from dataclasses import asdict
from typing import Any

from tepui_client import (
    FileReference,
    Grant,
    OutcomeUnknownError,
    Registration,
    Scheduler,
    State,
    TaskFailedError,
    TaskResult,
    TepuiError,
    Tree,
    op,
)


async def items(name: str, count: str, command: str) -> None:
    async def run(id: str) -> None:
        try:
            result = await scheduler.run(id, command=command, cpus=0.1, mem_mb=32, env={"ITEM": id})
        except TaskFailedError as error:
            result = error.result
        print("done", id, result.state, flush=True)

    async with Scheduler(name, user="nobody", session_timeout=3) as scheduler:
        print("active", flush=True)
        await asyncio.gather(*(run(f"item-{n}") for n in range(int(count))))
        await scheduler.finish()
    print("finished", flush=True)


async def serve(tree: Tree, grants: dict[int, Grant | Registration], request: dict[str, Any]) -> None:
    def reply(**fields: object) -> None:
        print(json.dumps({"id": request["id"], **fields}), flush=True)

    path, data = request.get("path", ""), request.get("data", "")
    try:
        match request["op"]:
            case "create":
                flags = {flag: request.get(flag, False) for flag in ("sequential", "ephemeral", "parents")}
                reply(path=await tree.create(path, data, **flags))
            case "get":
                znode = await tree.get(path)
                reply(data=znode.data.decode(), version=znode.stat.version)
            case "set":
                reply(version=(await tree.set(path, data, version=request.get("version"))).version)
            case "put":
                reply(version=(await tree.put(path, data)).version)
            case "delete":
                await tree.delete(path)
                reply()
            case "delete-all":
                await tree.delete_all(path)
                reply()
            case "transaction":
                await tree.transaction(*[op.check(path)] * request["count"])
                reply()
            case "subtree":
                reply(znodes={znode.path: znode.data.decode() for znode in await tree.read_subtree(path)})
            case "register":
                grants[request["id"]] = await tree.register(path, data)
                reply()
            case "children":
                reply(children=await tree.children(path))
            case "lock" | "semaphore" | "campaign" as kind:
                grant = await tree.acquire(
                    path,
                    data,
                    election=kind == "campaign",
                    shared=request.get("shared", False),
                    limit=request.get("limit"),
                    timeout=request.get("timeoutMs", float("inf")) / 1000,
                )
                grants[request["id"]] = grant
                reply(token=grant.token)
                if await grant.ended():
                    reply(lost=True)
            case "release":
                await grants[request["grant"]].release()
                reply()
            case "fenced-set":
                assert isinstance(held := grants[request["grant"]], Grant)
                await tree.transaction(held.fence, op.set(path, data))
                reply()
            case "leader":
                leader = await tree.leader(path)
                reply(data=leader and leader.data.decode())
            case "watch":
                updates = tree.watch(
                    path,
                    recursive=True,
                    on_stale=lambda _: reply(stale=True),
                    on_current=lambda: reply(stale=False),
                )
                async for update in updates:
                    if isinstance(update, State):
                        reply(index=update.index, state={z.path: z.data.decode() for z in update.znodes})
                        continue
                    changes = [
                        (c.znode.path, None if c.kind == c.DELETED else c.znode.data.decode())
                        for c in update.changes
                    ]
                    reply(index=update.index, changes=changes)
    except TepuiError as error:
        reply(error=error.code, unknown=isinstance(error, OutcomeUnknownError))


async def tree() -> None:
    timeout = int(os.environ.get("CONFORMANCE_CALL_TIMEOUT_MS", 30_000)) / 1000
    grants: dict[int, Grant | Registration] = {}
    running = []
    async with Tree(session_timeout=3, call_timeout=timeout) as client:
        while line := await asyncio.to_thread(sys.stdin.buffer.readline):
            running.append(asyncio.create_task(serve(client, grants, json.loads(line))))
        for task in running:
            task.cancel()


def result_fields(result: TaskResult) -> dict[str, object]:
    return {
        "task": result.id,
        "state": result.state,
        "attempts": result.attempts,
        "exitCode": result.exit_code,
        "cancelled": result.cancelled,
        "value": None if result.value is None else result.value.text(),
        "stderr": result.stderr,
        "outputs": {path: asdict(file) for path, file in result.outputs.items()},
    }


def task_arguments(spec: dict[str, Any]) -> dict[str, Any]:
    inputs = {path: FileReference(**file) for path, file in spec.get("inputs", {}).items()}
    return {**spec, "inputs": inputs, "cpus": 0.1, "mem_mb": 32}


async def scheduler_reply(client: Scheduler, request: dict[str, Any]) -> dict[str, object]:
    task = request.get("task", "")
    match request["op"]:
        case "start" | "connect":
            await client.__aenter__()
            return {"dataPath": client.data_path, "finished": client.is_finished}
        case "run":
            arguments = task_arguments(request["spec"])
            if "withLaunch" in request:
                arguments["with_launch"] = [op.create(request["withLaunch"], "launched")]
            if "withResult" in request:
                arguments["with_result"] = lambda result: [op.create(request["withResult"], result.state)]
            return result_fields(await client.run(**arguments))
        case "submit":
            return {"task": await client.submit(**task_arguments(request["spec"]))}
        case "result":
            return result_fields(await client.result(task))
        case "race":
            runs = [asyncio.create_task(client.run(**task_arguments(spec))) for spec in request["specs"]]
            [winner], _ = await asyncio.wait(runs, return_when=asyncio.FIRST_COMPLETED)
            return {"task": winner.result().id}
        case "tasks":
            return {"tasks": sorted([one.id async for one in client.tasks(request.get("state"))])}
        case "cancel":
            await client.cancel(task)
        case "forget":
            await client.forget(task)
        case "finish":
            await client.finish()
        case "remove":
            await client.remove()
        case "put":
            await client.tree.put(request["path"], request["data"])
        case "counts":
            names = "waiting", "running", "uncommitted", "succeeded", "failed"
            return {name: getattr(client.counts, name) for name in names}
        case "upload":
            return {"file": asdict(await client.upload(request["path"]))}
        case "download":
            await client.download(FileReference(**request["file"]), request["path"])
        case "logs":
            return {"text": (await client.logs(task)).stdout}
        case "ended":
            return {"code": (error := await client.ended()) and error.code}
    return {}


async def scheduler_mode() -> None:
    async def answer(client: Scheduler, request: dict[str, Any]) -> None:
        try:
            fields = await scheduler_reply(client, request)
        except TaskFailedError as error:
            fields = result_fields(error.result)
        except TepuiError as error:
            fields = {"error": error.code, "unknown": isinstance(error, OutcomeUnknownError)}
        except (ValueError, TypeError, OSError):
            fields = {"error": "INVALID_ARGUMENT", "unknown": False}
        print(json.dumps({"id": request["id"], **fields}), flush=True)

    first = json.loads(await asyncio.to_thread(sys.stdin.buffer.readline))
    create = Scheduler if first["op"] == "start" else Scheduler.connect
    options = {"max_running": first.get("maxRunning"), **({"run": first["run"]} if "run" in first else {})}
    client = create(first["name"], user="nobody", session_timeout=3, **options)
    running = [asyncio.create_task(answer(client, first))]
    while line := await asyncio.to_thread(sys.stdin.buffer.readline):
        running.append(asyncio.create_task(answer(client, json.loads(line))))
    for task in running:
        task.cancel()
    await client.close()


if __name__ == "__main__":
    modes: dict[str, Any] = {"items": items, "tree": tree, "scheduler": scheduler_mode}
    asyncio.run(modes[sys.argv[1]](*sys.argv[2:]))
