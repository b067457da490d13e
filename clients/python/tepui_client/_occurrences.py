"""Numbers a replica's equal tasks, from which the masters derive their ids."""

import hashlib
from collections import Counter, defaultdict

from .proto.schedulers import ScheduledTask

_IDENTITY = "shell arguments image user role env secrets volumes ports container_ports inputs outputs".split()

Occurrence = tuple[bytes, int]


class Occurrences:
    """Reuses the number of a forgotten task or a cancelled call, so that its repetition has the same id."""

    def __init__(self) -> None:
        self._counts: Counter[bytes] = Counter()
        self._released: defaultdict[bytes, list[int]] = defaultdict(list)
        self._by_id: dict[str, Occurrence] = {}

    def take(self, spec: ScheduledTask) -> Occurrence:
        identity = ScheduledTask(**{name: getattr(spec, name) for name in _IDENTITY})
        identity.outputs.sort()
        key = hashlib.sha256(identity.SerializeToString(deterministic=True)).digest()
        if released := self._released.get(key):
            return key, released.pop(0)
        self._counts[key] += 1
        return key, self._counts[key] - 1

    def named(self, id: str, occurrence: Occurrence | None) -> None:
        if occurrence:
            self._by_id[id] = occurrence

    def release(self, occurrence: Occurrence | None) -> None:
        if occurrence:
            self._released[occurrence[0]].append(occurrence[1])

    def forgotten(self, id: str) -> None:
        self.release(self._by_id.pop(id, None))
