"""Which calls of a named Executor count as the same one in a new process. It needs no cluster."""

import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import cloudpickle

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

CLASSES = """
import abc, dataclasses, enum, os, typing
import attrs, pydantic
from tepui_client.executor._pickling import Packer

# The classes get other addresses in each run.
padding = [type("Padding", (), {}) for _ in range(7 * int(os.environ["PYTHONHASHSEED"]))]
T = typing.TypeVar("T")

class Size(enum.Enum):
    SMALL = "small"

class Part(pydantic.BaseModel):
    count: int = pydantic.Field(1, gt=0)
    size: Size = Size.SMALL
    link: dict = {"type": "order", "ref": "order:12345678"}

class Order(pydantic.BaseModel, typing.Generic[T]):
    model_config = pydantic.ConfigDict(extra="forbid")
    first: typing.Optional[T] = None
    parts: list[Part] = []
    earlier: list["Order"] = []
    @pydantic.field_validator("parts")
    @classmethod
    def few(cls, parts): return parts[:10]

@pydantic.dataclasses.dataclass
class Checked:
    limit: int = 20

def local(started):
    class Local(pydantic.BaseModel):
        name: str = "local"
    return Local

@attrs.frozen
class Frozen:
    x: int = attrs.field(default=30, converter=int)

def double(x): return 2 * x

@dataclasses.dataclass
class WithFunction:
    step: object = double

@dataclasses.dataclass
class WithSet:
    tags: frozenset = frozenset("abcdef")

class Shape(abc.ABC): pass
shapes = [Shape.register(type(name, (), {})) for name in "uvwxyz"]

adapter, used = pydantic.TypeAdapter(list[Part]), Part()
if len(padding) > 7:
    used.count = 1
values = [Part(), lambda: Part(), Order[Part](), Checked(), local(len(padding)), lambda: adapter]
for value in [*values, Frozen(), WithFunction(), WithSet(), Shape]:
    print(Packer([], "options").pack(repr, [value], {}).id)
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

    @unittest.skipIf(sys.version_info >= (3, 11) or cloudpickle.__version__ != "3.0.0", "ids depend on both")
    def test_a_call_has_the_id_under_which_earlier_releases_have_stored_its_result(self):
        self.assertEqual(self.ids()[0], "call-e0b8886a79241f8211541a3a93ec5fe3-1")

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

    def test_models_and_other_generated_classes_keep_their_ids_in_another_process(self):
        first = self.ids(CLASSES, seed=1)
        self.assertEqual(len(set(first)), 10)
        for seed in (2, 3):
            self.assertEqual(self.ids(CLASSES, seed=seed), first)

    def test_each_change_of_such_a_class_gives_a_new_id(self):
        # The edits of one run concern different calls, which are named by their positions.
        runs = [
            {0: ("gt=0", "ge=0"), 3: ("= 20", "= 21"), 4: ('"local"', '"other"'), 6: ("=30", "=31")},
            {1: ('"small"', '"tiny"'), 6: ("converter=int", "converter=int, hash=False"), 7: ("2 *", "3 *")},
            {5: ("12345678", "12345679"), 8: ("abcdef", "abcdeg"), 9: ("uvwxyz", "tvwxyz")},
            {2: (":10]", ":11]")},
            {2: ('"forbid"', '"allow"')},
        ]
        first = self.ids(CLASSES)
        for edits in runs:
            program = CLASSES
            for edit in edits.values():
                program = program.replace(*edit)
            ids = self.ids(program)
            self.assertEqual([edit for at, edit in edits.items() if ids[at] == first[at]], [])
