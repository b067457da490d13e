"""A cluster of real masters and agents for tests, with faults. It drives `tepui chaos cluster`."""

from __future__ import annotations

import json
import os
import shlex
import subprocess
import threading
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from typing import Any, Literal

from .connection import ConnectionOptions
from .errors import TepuiError


class TestCluster:
    """Starts a cluster on free loopback ports. Use `with` or `stop`; it also ends with this process.

    It needs the program `tepui` in PATH, or its command line in TEPUI_PROGRAM. Masters are called m1, m2 and
    so on, agents a1, and replicas r1. The methods block, so a coroutine needs `asyncio.to_thread`.
    A fault in a `with` block lasts until the block ends. There is one fault at a time.
    """

    # Without this, pytest would collect the class as tests.
    __test__ = False

    def __init__(
        self,
        *,
        masters: int = 3,
        agents: int = 1,
        replicas: int = 1,
        auth: bool = False,
        agent_timeout: float = 15,
    ) -> None:
        command = [*shlex.split(os.environ.get("TEPUI_PROGRAM") or "tepui"), "chaos", "cluster"]
        command += [f"--masters={masters}", f"--agents={agents}", f"--replicas={replicas}"]
        command.append(f"--agent-timeout={round(agent_timeout * 1000)}ms")
        if auth:
            command.append("--auth")
        try:
            self._process = subprocess.Popen(
                command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
            )
        except FileNotFoundError:
            remedy = "put it into PATH, or its command line into TEPUI_PROGRAM"
            raise FileNotFoundError(f"a test cluster needs the program {command[0]}; {remedy}") from None
        self._lock = threading.Lock()
        try:
            self._ready = self._read()
        except BaseException:
            self.stop()
            raise
        #: The variables that make a client or the `tepui` command use this cluster.
        self.env: dict[str, str] = self._ready["env"]
        #: The directory with each process's log and data. `stop` deletes it.
        self.directory: str = self._ready["directory"]

    def __enter__(self) -> TestCluster:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def stop(self) -> None:
        # A forked worker may still have the pipe open, so the end of the input would not be enough.
        self._process.terminate()
        with suppress(BrokenPipeError), self._process:
            pass

    def connection(self, replica: str | None = None) -> ConnectionOptions:
        """Returns a client's keyword arguments. A fault for a `replica` affects the clients that use its."""
        if replica and replica not in self._ready["replicas"]:
            raise ValueError(
                f"there is no replica {replica!r}; the cluster has {list(self._ready['replicas'])}"
            )
        endpoints = self._ready["replicas"][replica] if replica else self._ready
        return {"masters": endpoints["addresses"], "token": self._ready["token"] or "", "tls_ca": ""}

    def leader(self) -> str:
        return str(self._ask("leader")["master"])

    def kill_leader(self) -> str:
        """Kills the leader, and restarts it once another master leads. Returns the killed master."""
        return str(self._ask("killLeader")["master"])

    def lose_agent(self, agent: str | None = None) -> list[str]:
        """Replaces an agent, by default a busy one, and kills its tasks. Returns their ids."""
        return list(self._ask("loseAgent", **({"agent": agent} if agent else {}))["tasks"])

    def expire_session(self, replica: str) -> None:
        self._ask("expireSession", replica=replica)

    def silence_connections(self, replica: str) -> None:
        """Leaves the replica's connections open, but lets nothing pass on them. New connections work."""
        self._ask("silenceConnections", replica=replica)

    def pause_leader(self) -> AbstractContextManager[None]:
        return self._hold("pauseLeader")

    def isolate_leader(self) -> AbstractContextManager[None]:
        """Partitions the leader from the other masters, while clients still reach it."""
        return self._hold("isolateLeader")

    def kill_master(self, master: str) -> AbstractContextManager[None]:
        return self._hold("killMaster", master=master)

    def pause_master(self, master: str) -> AbstractContextManager[None]:
        return self._hold("pauseMaster", master=master)

    def kill_agent(self, agent: str) -> AbstractContextManager[None]:
        """The agent's tasks keep running."""
        return self._hold("killAgent", agent=agent)

    def pause_agent(self, agent: str) -> AbstractContextManager[None]:
        return self._hold("pauseAgent", agent=agent)

    def isolate_framework(self, replica: str) -> AbstractContextManager[None]:
        return self._hold("isolateFramework", replica=replica)

    def pause_framework(self, replica: str, pid: int) -> AbstractContextManager[None]:
        """Stops a child process with SIGSTOP, at least until the replica's sessions have expired."""
        return self._hold("pauseFramework", replica=replica, pid=pid)

    def drop_reply(self, replica: str, request: Literal["launch", "write"]) -> AbstractContextManager[None]:
        """Lets the replica's next launch or write commit, and drops its reply."""
        return self._hold("dropReply", replica=replica, request=request)

    def drop_request(self, replica: str, request: Literal["launch", "write"]) -> AbstractContextManager[None]:
        return self._hold("dropRequest", replica=replica, request=request)

    @contextmanager
    def _hold(self, fault: str, **fields: object) -> Iterator[None]:
        self._ask(fault, **fields)
        try:
            yield
        except BaseException:
            with suppress(TepuiError):
                self._ask("heal")
            raise
        self._ask("heal")

    def _ask(self, action: str, **fields: object) -> Any:
        with self._lock:
            print(json.dumps({"do": action, **fields}), file=self._process.stdin, flush=True)
            reply = self._read()
        if "error" in reply:
            raise TepuiError(reply["error"]["code"], reply["error"]["message"])
        return reply

    def _read(self) -> Any:
        assert self._process.stdout
        if not (line := self._process.stdout.readline()):
            raise RuntimeError(
                f"the test cluster has exited with {self._process.wait()}; see its standard error"
            )
        return json.loads(line)
