"""Which calls of a named Executor count as the same one in a new process. It needs no cluster."""

import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

PROGRAM = """
import abc, dataclasses, enum, functools, typing
from tepui_client.executor._pickling import Packer

T = typing.TypeVar("T")
SCALE = 2

class Colour(enum.Enum):
    RED = "red"
    BLUE = "blue"

@dataclasses.dataclass(frozen=True)
class Point(typing.Generic[T]):
    name: str
    def size(self): return len(self.name) + 10

class Node(abc.ABC):
    def __init__(self, name): self.name, self.peers = name, set()

def make(offset):
    def work(*values, default=5, **named):
        import helper
        return [one in {"x", "y", "z"} for one in values], SCALE, offset, helper
    return work

nodes = [Node(name) for name in "abcdef"]
for node in nodes:
    node.peers.update(nodes)
packer = Packer([], "options")
for _ in range(2):
    arguments = {"p", "q", "r", frozenset("stu")}, {Point("i"), Point("jj"), *Colour}, nodes[0]
    arguments += (b"." * 300_000,)
    print(packer.pack(functools.partial(make(7), 1), arguments, {"key": "value"}).id)
"""


class IdentityTest(unittest.TestCase):
    def ids(self, program=PROGRAM, inner="LIMIT = 1", seed=0):
        with tempfile.TemporaryDirectory() as directory:
            files = {"main.py": program, "helper.py": "def f(): import inner", "inner.py": inner}
            for name, text in files.items():
                Path(directory, name).write_text(text)
            env = {**os.environ, "PYTHONHASHSEED": str(seed)}
            return subprocess.check_output(
                [sys.executable, f"{directory}/main.py"], env=env, text=True
            ).split()

    def test_equal_calls_keep_their_ids_in_another_process_directory_and_line(self):
        first = self.ids()
        self.assertEqual([one[-2:] for one in first], ["-1", "-2"])
        for seed in (1, 2):
            self.assertEqual(self.ids("# A new comment.\n" * seed + PROGRAM, seed=seed), first)

    def test_each_change_that_can_matter_gives_a_new_id(self):
        edits = [
            ("SCALE = 2", "SCALE = 3"),
            ("make(7)", "make(8)"),
            ("default=5", "default=6"),
            ('"z"', '"w"'),
            ("[one in", "[one not in"),
            ("+ 10", "+ 11"),
            ('"blue"', '"navy"'),
            ('"stu"', '"stv"'),
            ('"abcdef"', '"abcdeg"'),
            ('"value"', 'b"value"'),
            ("300_000", "300_001"),
        ]
        ids = [self.ids(PROGRAM.replace(*edit))[0] for edit in edits]
        ids += [self.ids()[0], self.ids(inner="LIMIT = 2")[0]]
        self.assertEqual(len(set(ids)), len(ids))
