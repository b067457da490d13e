"""Describes tasks, and divides an offer's resources among them."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import asdict
from itertools import islice
from typing import TYPE_CHECKING, Any, TypedDict

from ._arguments import as_list
from .files import FileReference
from .proto import files, mesos
from .proto.schedulers import ScheduledTask

if TYPE_CHECKING:
    from typing_extensions import Unpack


class TaskOptions(TypedDict, total=False):
    """The optional fields of a task. `ScheduledTask` in protos/tepui/v1/schedulers.proto describes them."""

    name: str
    image: str
    user: str
    env: Mapping[str, str]
    secrets: Mapping[str, str]
    scalars: Mapping[str, float]
    #: Host ports, with 0 for any port. The task finds them in PORT0, PORT1 and so on.
    ports: Sequence[int]
    container_ports: Sequence[int]
    volumes: Sequence[str]
    role: str
    #: The time limit of each attempt, in seconds.
    timeout: float
    #: The seconds between SIGTERM and SIGKILL, when an attempt is cancelled or times out. Default: 3.
    kill_grace: float
    #: Only a Scheduler uses the rest.
    retries: int
    priority: int
    #: Rules for the agent, such as "hostname UNIQUE". They count the running tasks of the same `group`.
    constraints: Sequence[str | ScheduledTask.Constraint]
    group: str
    #: What `upload` or an earlier task has stored, by its path in the task's working directory.
    inputs: Mapping[str, FileReference]
    #: The paths in the working directory that are stored when the task succeeds.
    outputs: Sequence[str]
    #: False for a task that reads the outside world. Its result then holds only within the run.
    reuse: bool
    #: Only an Executor sets this: the version of each distribution that its call imports.
    versions: Mapping[str, str]


def task_spec(
    id: str | None,
    *,
    command: str | Sequence[str] = (),
    cpus: float,
    mem_mb: float,
    **options: Unpack[TaskOptions],
) -> ScheduledTask:
    """`command` is a line for /bin/sh, or a program and its arguments. Raises ValueError for a bad spec.

    The id and the values of `env` are strings. `TaskOptions` has the types of the other options.
    """
    if unknown := options.keys() - TaskOptions.__annotations__.keys():
        raise TypeError(f"unexpected keyword argument {min(unknown)!r}")
    given: dict[str, Any] = {"id": id, "command": command, "cpus": cpus, "mem_mb": mem_mb, **options}
    given["volumes"] = as_list("volumes", options.get("volumes", ()))
    given["outputs"] = as_list("outputs", options.get("outputs", ()))
    given["constraints"] = [
        _constraint(one) for one in as_list("constraints", options.get("constraints", ()))
    ]
    given["inputs"] = _inputs(options.get("inputs", {}))
    timeout, kill_grace, spec = given.pop("timeout", None), given.pop("kill_grace", None), ScheduledTask()
    subject = "a task" if id is None else f"task {id!r:.200}"
    for name, value in given.items():
        field = name if name != "command" else "shell" if isinstance(command, str) else "arguments"
        try:
            spec.MergeFrom(ScheduledTask(**{field: value}))
        except (TypeError, ValueError) as error:
            kind = TypeError if isinstance(error, TypeError) else ValueError
            message = f"its {name} is invalid: {error}; see `help(tepui_client.task_spec)`"
            raise kind(f"{subject}: {message}") from None
    fixed_ports = [port for port in spec.ports if port]
    for is_valid, rule in [
        (id is None or 0 < len(spec.id.encode()) <= 1024, "its id must have 1 to 1,024 bytes"),
        (spec.shell or any(spec.arguments[:1]) or spec.image, "it needs a command or an image"),
        (all(0 <= one < math.inf for one in _amounts(spec).values()), "each amount must be 0 or more"),
        (timeout is None or 0.001 <= timeout <= 9e9, "its timeout must be from 0.001 to 9e9 seconds"),
        (kill_grace is None or 0 <= kill_grace <= 9e9, "its kill_grace must be from 0 to 9e9 seconds"),
        (spec.retries <= 1000, "it may have at most 1,000 retries"),
        (max([0, *spec.ports, *spec.container_ports]) < 65536, "its ports must be below 65536"),
        (len(set(fixed_ports)) == len(fixed_ports), "it asks for a port twice"),
        (spec.image or not spec.container_ports, "container_ports needs an image"),
        (len(spec.container_ports) <= len(spec.ports), "it needs one of ports for each of container_ports"),
        (spec.ByteSize() <= 256 << 10, "it may have at most 256 KiB"),
    ]:
        if not is_valid:
            raise ValueError(f"{subject}: {rule}")
    spec.timeout_ms = round((timeout or 0) * 1000)
    if kill_grace is not None:
        spec.kill_grace_ms = round(kill_grace * 1000)
    return spec


def _constraint(given: object) -> object:
    if not isinstance(given, str):
        return given
    return dict(zip(("field", "operator", "value"), given.split(maxsplit=2), strict=False))


def _inputs(given: object) -> dict[str, object]:
    if not (isinstance(given, Mapping) and all(isinstance(one, FileReference) for one in given.values())):
        raise TypeError("inputs must map each path to the result of `await upload(…)`, or to a task's output")
    return {path: files.FileReference(**asdict(reference)) for path, reference in given.items()}


def _amounts(spec: ScheduledTask) -> dict[str, float]:
    return {"cpus": spec.cpus, "mem": spec.mem_mb, **spec.scalars}


def _part(resource: mesos.Resource, **value: Any) -> mesos.Resource:
    """A task must name a resource as the offer does, with its reservation and allocation."""
    part = mesos.Resource.FromString(resource.SerializeToString())
    for field in value:
        part.ClearField(field)
    part.MergeFrom(mesos.Resource(**value))
    return part


class OfferPool:
    """What is left of one offer. Reserved resources go first, and revocable ones are not used."""

    def __init__(self, offer: mesos.Offer) -> None:
        self.offer = offer
        usable = [one for one in offer.resources if not one.HasField("revocable")]
        usable.sort(key=lambda one: one.role == "*" and not one.reservations)
        self._ordinary = [one for one in usable if not one.HasField("disk")]
        self._volumes = {one.disk.persistence.id: one for one in usable if one.disk.persistence.id}
        # The masters count in thousandths.
        self._left = [round(one.scalar.value * 1000) for one in self._ordinary]
        self._used_ports: set[int] = set()

    def left(self, name: str) -> float:
        return sum(n for one, n in zip(self._ordinary, self._left, strict=True) if one.name == name) / 1000

    def fits(self, spec: ScheduledTask) -> bool:
        return (
            spec.role in ("", self.offer.allocation_info.role)
            and all(round(value, 3) <= self.left(name) for name, value in _amounts(spec).items())
            and all(id in self._volumes for id in spec.volumes)
            and self._choose_ports(spec) is not None
        )

    def take(self, spec: ScheduledTask, task_id: str | None = None) -> mesos.TaskInfo:
        """Builds a task from what is left. The spec must fit."""
        if spec.inputs or spec.outputs or not (task_id or spec.id):
            raise ValueError("only a Scheduler runs tasks that have inputs, outputs or no id")
        if not self.fits(spec):
            raise ValueError(f"task {spec.id!r} does not fit into what is left of the offer")
        ports = self._choose_ports(spec) or []
        task = _task_info(spec, task_id or spec.id, [port for port, _ in ports])
        task.agent_id.CopyFrom(self.offer.agent_id)
        for name, value in _amounts(spec).items():
            missing = round(value * 1000)
            for i, resource in enumerate(self._ordinary):
                if resource.name == name and (taken := min(missing, self._left[i])):
                    missing, self._left[i] = missing - taken, self._left[i] - taken
                    task.resources.append(_part(resource, scalar={"value": taken / 1000}))
        for port, resource in ports:
            self._used_ports.add(port)
            task.resources.append(_part(resource, ranges={"range": [{"begin": port, "end": port}]}))
        for id in spec.volumes:
            task.resources.append(volume := self._volumes[id])
            if not volume.HasField("shared"):
                del self._volumes[id]
        return task

    def _choose_ports(self, spec: ScheduledTask) -> list[tuple[int, mesos.Resource]] | None:
        if not spec.ports:
            return []
        spans = [
            (range(r.begin, r.end + 1), one)
            for one in self._ordinary
            if one.name == "ports"
            for r in one.ranges.range
        ]
        taken = self._used_ports.union(spec.ports)
        free = ((port, one) for span, one in spans for port in span if port not in taken)
        chosen: list[tuple[int, mesos.Resource]] = []
        for port in spec.ports:
            fixed = ((port, one) for span, one in spans if port in span and port not in self._used_ports)
            chosen.extend(islice(fixed if port else free, 1))
        return chosen if len(chosen) == len(spec.ports) else None


def _task_info(spec: ScheduledTask, task_id: str, ports: list[int]) -> mesos.TaskInfo:
    name = spec.name or (spec.id if len(spec.id.encode()) <= 255 else task_id)
    task = mesos.TaskInfo(name=name, task_id={"value": task_id}, command={"shell": bool(spec.shell)})
    if spec.shell or spec.arguments:
        task.command.value = spec.shell or spec.arguments[0]
        # In a container of type DOCKER, the arguments do not begin with the program's name.
        task.command.arguments.extend(spec.arguments[1 if spec.image else 0 :])
    if spec.user:
        task.command.user = spec.user
    env = {f"PORT{i}": str(port) for i, port in enumerate(ports)}
    if ports:
        env.update(PORT=str(ports[0]), PORTS=",".join(map(str, ports)))
    for key, value in {**env, **spec.env}.items():
        task.command.environment.variables.add(name=key, value=value)
    for key, secret in spec.secrets.items():
        reference = {"type": "REFERENCE", "reference": {"name": secret}}
        task.command.environment.variables.add(name=key, type="SECRET", secret=reference)
    if spec.image:
        task.container.type, task.container.docker.image = mesos.ContainerInfo.DOCKER, spec.image
    for host_port, container_port in zip(ports, spec.container_ports, strict=False):
        task.container.docker.network = mesos.ContainerInfo.DockerInfo.BRIDGE
        task.container.docker.port_mappings.add(host_port=host_port, container_port=container_port)
    if spec.timeout_ms:
        task.max_completion_time.nanoseconds = spec.timeout_ms * 1_000_000
    if spec.HasField("kill_grace_ms"):
        task.kill_policy.grace_period.nanoseconds = spec.kill_grace_ms * 1_000_000
    return task
