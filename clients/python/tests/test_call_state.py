"""What a call sees of the caller's own modules. The worker runs here, so it needs no cluster."""

import textwrap
import unittest

from worker_support import output

CONF = """
import dataclasses, logging, os, random, threading, time
from os import environ

LR, SEED = 0.1, 0
SMALL, LARGE = {"size": 1}, {"size": 2}
ACTIVE = SMALL
LOG, LOCK, MISSING = logging.getLogger("conf"), threading.Lock(), object()
progress = []

class Settings:
    depth = 1
    def __init__(self): self.width, self.lock = 1, threading.Lock()

settings = Settings()

def rate(): return LR
def activation(): return "plain"
def sizes(): return SMALL["size"], ACTIVE["size"]
def shape(given=settings): return given.width, settings.width, Settings.depth

def ordinary(value=MISSING, other=dataclasses.MISSING):
    with LOCK, settings.lock:
        LOG.debug("a message")
        return environ["PLACE"], value is MISSING, other is dataclasses.MISSING, LR
"""

KINDS = """
import abc, collections, contextlib, dataclasses, enum, functools, os, time, typing, uuid

def make_counter():
    count = 0
    def add(times=1):
        nonlocal count
        count += 1
        if times > 1: add(times - 1)
    return add, lambda: count

def scaled(function):
    factor = [1]
    @functools.wraps(function)
    def wrapper(): return factor[0] * function()
    wrapper.factor = factor
    return wrapper

add, count = make_counter()
RUN, FAST, SLOW, TABLE, OLD = uuid.uuid4(), object(), object(), list(range(1000)), 1
MODE, NESTED = SLOW, {"a": {"b": {"c": {"d": {"e": {1}}}}}}
Pair = collections.namedtuple("Pair", "a b")

@scaled
def two(): return 2
def tagged(): return tagged.tag
tagged.tag = "old"
def scalar(x=1, *, y=1): return x, y
def remember(item=None, seen=[]): return seen.append(item) or len(seen)
@functools.cache
def cached(): return TABLE[0]
@contextlib.contextmanager
def managed(table=TABLE): yield table[1]
@functools.singledispatch
def kind(value): return "any"

class Base(abc.ABC):
    size, _hidden, registry = 1, [1], {}
    @property
    def double(self): return 2 * self.size
    @functools.cached_property
    def hidden(self): return self._hidden[0]
    @staticmethod
    def static(x=1): return x
    @classmethod
    def names(cls): return sorted(cls.registry)
    def __len__(self): return 1

@dataclasses.dataclass
class Child(Base):
    size = 5
    items: list = dataclasses.field(default_factory=list)
    def __len__(self): return super().__len__() + 1

class Slots:
    __slots__ = ("a",)
class Row(typing.NamedTuple):
    a: int = 1
class Colour(enum.Enum):
    RED = 1
    def __init__(self, _): self.shade = "light"
"""


class StateTest(unittest.TestCase):
    def output(self, program, **modules):
        return output(program, conf=CONF, **modules)

    def test_a_plain_call_imports_no_costly_module(self):
        program = """
            import atexit, single
            costly = set("cloudpickle logging pathlib pickle re threading traceback typing zipfile".split())
            # A .pth file of this Python may import some of them.
            command = [sys.executable, "-c", "import runpy, sys; print(*sys.modules)"]
            costly -= set(subprocess.check_output(command, env={}, text=True).split())
            def make(offset):
                def plain(n: int = 1):
                    atexit.register(lambda: print(sorted(costly.intersection(sys.modules))))
                    return [n + offset, single.f()]
                return plain
            print(call(make(2)))
        """
        self.assertEqual(self.output(program, single="def f(): return 5"), ["[]", "[3, 5]"])

    def test_a_call_compiles_neither_the_worker_nor_the_modules_that_the_program_has_imported(self):
        program = """
            __import__("pkg.steps")
            def compiled():
                files = []
                sys.addaudithook(lambda event, given: event == "compile" and files.append(str(given[1])))
                import cloudpickle, pkg.steps, pkg.late
                return [os.path.basename(one) for one in files if one.endswith(".py")]
            print(call(compiled))
        """
        self.assertEqual(self.output(program, **{"pkg/steps": "X = 1", "pkg/late": ""}), ["['late.py']"])

    def test_a_result_or_an_exception_comes_back_after_the_call_has_cleared_its_path_and_directory(self):
        program = """
            def f(fails):
                sys.path.clear()
                for name in os.listdir():
                    os.remove(name)
                return 1 / 0 if fails else [[0] * 30_000, lambda: 2]
            print(call(f, False)[1]())
            try: call(f, True)
            except ZeroDivisionError as error: print(error)
        """
        self.assertEqual(self.output(program), ["2", "division by zero"])

    def test_a_call_sees_what_the_program_has_changed_in_its_modules(self):
        program = """
            import conf, model, pkg.deep
            conf.LR, conf.ACTIVE, conf.SEED, conf.activation = 0.5, conf.LARGE, 7, lambda: "patched"
            conf.settings.width, conf.Settings.depth, pkg.deep.LIMIT, conf.added = 3, 4, 5, 6
            print(call(model.everything) == model.everything(), model.everything())
            conf.LR = 0.7
            model.Model.name = lambda self: 'patched'
            print(call(conf.rate), call(lambda name: getattr(conf, name), "LR"), call(model.Model().rate))
            print(call(lambda one: one.name(), model.Model()))
        """
        model = """
            import conf
            def everything():
                from pkg.deep import LIMIT
                called = conf.rate(), conf.sizes(), conf.SEED, conf.activation(), conf.shape()
                return *called, LIMIT, conf.added
            class Model:
                def rate(self): return conf.LR
                def name(self): return 'plain'
        """
        self.assertEqual(
            self.output(program, model=textwrap.dedent(model), **{"pkg/deep": "LIMIT = 0"}),
            ["True (0.5, (1, 2), 7, 'patched', (3, 3, 4), 5, 6)", "0.7 0.7 0.7", "patched"],
        )

    def test_each_kind_of_change_gives_the_call_what_it_gives_the_program(self):
        program = """
            import kinds as k
            for change, read in (
                ("k.add()", lambda: (k.add(2), k.count())),
                ("k.two.factor[0] = 3", lambda: k.two()),
                ("k.tagged.tag = 'new'", k.tagged),
                ("k.scalar.__defaults__ = (2,); k.scalar.__kwdefaults__['y'] = 3", k.scalar),
                ("k.remember()", k.remember),
                ("k.MODE = k.FAST", lambda: (k.MODE is k.FAST, k.RUN)),
                ("k.TABLE[:2] = 7, 8", lambda: (k.cached(), (one := k.managed()).__enter__(), bool(one))),
                ("k.NESTED['a']['b']['c']['d']['e'].add(2)", lambda: k.NESTED),
                ("k.kind.register(int, lambda _: 'int')", lambda: k.kind(1)),
                ("del k.OLD, k.Child.size; k.Base.size = 4", lambda: (hasattr(k, "OLD"), k.Child().double)),
                ("k.Base._hidden[0] = k.Base.registry['a'] = 2", lambda: (k.Child().hidden, k.Child.names())),
                ("k.Base.static.__defaults__ = (2,)", k.Child.static),
                ("k.Base.__len__ = lambda _: 7", lambda: (len(k.Child()), k.Child())),
                ("k.Colour.RED.shade = 'dark'", lambda: (k.Colour(1).shade, k.Colour.RED)),
                ("k.Slots.b = 2", lambda: (k.Slots().b, k.Row()._replace(a=2), k.Pair(1, 2))),
                ("k.two.__wrapped__.__code__ = (lambda: 9).__code__", k.two),
            ):
                exec(change)
                remote, local = call(read), read()
                print("same" if remote == local else (change, remote, local))
        """
        self.assertEqual(self.output(program, kinds=KINDS), ["same"] * 16)

    def test_a_change_is_seen_through_a_late_import_and_through_a_library(self):
        program = """
            import conf
            conf.LR = 0.5
            def late():
                import late
                return late.RATE
            print(call(late), call(lambda: "{0.LR}".format(conf)), call("{0.LR}".format, conf))
        """
        self.assertEqual(self.output(program, late="from conf import LR as RATE"), ["0.5 0.5 0.5"])

    def test_a_change_is_seen_however_a_function_imports_a_module_and_passes_it_on(self):
        program = """
            import conf, pkg.deep
            conf.LR = pkg.deep.LR = 0.5
            def second(name="", template="{1.LR}"):
                import conf
                return template.format(name, conf)
            def first(name="", template="{0.LR}"):
                import conf
                return str.format(template, *(conf, name))
            def same_line():
                import conf; pair = conf, 0; return "{0[0].LR}".format(pair)
            def renamed():
                import conf as settings
                return (lambda: "{0.LR}".format(settings))()
            def renamed_part():
                from pkg import deep as settings
                return "{0.LR}".format(settings)
            def renamed_path():
                import pkg.deep as settings
                return "{0.LR}".format(settings)
            print(*map(call, (second, first, same_line, renamed, renamed_part, renamed_path)))
            import body
            print(call(body.in_class))
        """
        body = "import conf as c\ndef in_class():\n class A: text = '{0.LR}'.format(c)\n return A.text"
        self.assertEqual(
            self.output(program, body=body, **{"pkg/deep": "LR = 0"}), [" ".join(["0.5"] * 6), "0.5"]
        )

    def test_the_main_scripts_models_and_type_aliases_travel(self):
        program = """
            import pydantic, typing
            Id = Ids = typing.NewType("Id", int)
            if sys.version_info >= (3, 12):
                exec("type Ids = Id | list[Id]")
            class Order(pydantic.BaseModel):
                id: Id
                parts: Ids
            print(call(lambda one: Order(id=str(Id(one.id + 1)), parts=3), Order(id=1, parts=2)))
        """
        self.assertEqual(self.output(program), ["id=2 parts=3"])

    def test_only_a_global_that_is_imported_from_a_library_stays_the_agents(self):
        program = """
            import json, shared
            json.table = shared.table
            shared.table["a"] = 2
            packer = Packer([], None)
            print(call(lambda: (shared.table, shared.ENV["PLACE"], shared.arguments is sys.argv)))
        """
        shared = "import os\nfrom sys import argv as arguments\ntable, ENV = {'a': 1}, os.environ"
        self.assertEqual(self.output(program, shared=shared), ["({'a': 2}, 'agent', True)"])

    def test_the_agent_imports_only_the_modules_that_the_call_reaches(self):
        files = {"pkg/steps": "X = 1\ndef f(): return X", "pkg/plots": "import os\nX = os.environ['DISPLAY']"}
        program = "os.environ['DISPLAY'] = ''\nimport pkg.plots, pkg.steps\nprint(call(pkg.steps.f))"
        self.assertEqual(self.output(program, **files), ["1"])

    def test_a_nested_function_needs_its_module_only_to_share_a_global_that_is_assigned_again(self):
        local = "import os\nX = os.environ['DISPLAY']\ndef make():\n class A: pass\n return lambda: A and X"
        shared = "X = 1\ndef grow(): global X; X += 1\ndef make(): return lambda: grow() or X"
        program = "os.environ['DISPLAY'] = 'a'\nimport local, shared\n"
        program += "print(call(local.make()), call(shared.make()))"
        self.assertEqual(self.output(program, local=local, shared=shared), ["a 2"])

    def test_a_global_that_cannot_be_sent_fails_only_the_calls_that_use_it(self):
        program = """
            import db
            db.connection = db.sqlite3.connect("other")
            print(call(lambda: db.Pool().connection), failure(db.swallow), failure(db.draw), sep="\\n")
        """
        db = """
            import random, sqlite3
            connection, generator = sqlite3.connect(":memory:"), random.Random()
            class Pool: connection = "unrelated"
            def draw(): return generator.random()
            def swallow():
                try: return connection.execute("select 1").fetchone()
                except Exception: return None
        """
        unused, swallowed, drawn = self.output(program, db=textwrap.dedent(db))
        self.assertEqual(unused, "unrelated")
        self.assertRegex(swallowed, "uses db.connection, which cannot be sent.*functools.cache")
        self.assertRegex(drawn, "a random generator in db.generator")

    def test_calls_never_draw_the_same_random_numbers_from_a_global(self):
        program = """
            from random import Random, random
            nested = {"one": Random()}
            print(call(lambda: random()) != call(lambda: random()), failure(lambda: nested["one"].random()))
            print(call(lambda: len(nested)), call(Random.random, Random(1)) == Random(1).random())
        """
        drawn, allowed = self.output(program)
        self.assertRegex(drawn, "^True the call has used a random generator in nested")
        self.assertEqual(allowed, "1 True")

    def test_a_global_from_a_variable_travels_and_the_executor_may_not_set_that_variable(self):
        program = """
            os.environ["PLACE"] = "shell"
            import conf, place
            print(call(lambda: place.PLACE))
            packer = Packer([], None, ["PLACE"])
            print(call(conf.ordinary)[0], failure(lambda: place.PLACE))
        """
        sent, refused = self.output(program, place="import os\nPLACE = os.getenv('PLACE')")
        self.assertEqual(sent, "shell")
        self.assertRegex(refused, "^agent the Executor sets PLACE, but place has read it")

    def test_a_call_has_free_locks_and_the_agents_libraries(self):
        program = """
            import conf
            conf.settings.width = conf.LR = 2
            with conf.LOCK:
                print(call(conf.ordinary))
        """
        self.assertEqual(self.output(program), ["('agent', True, True, 2)"])

    def test_only_a_change_that_the_call_can_read_gives_a_new_id(self):
        program = """
            import conf
            conf.progress.append(time.time())
            conf.settings.width, conf.LR = %s
            print(packer.pack(conf.ordinary, (), {}).id)
        """
        ids = [self.output(program % values)[0] for values in ("2, 2", "2, 2", "3, 2", "2, 3")]
        self.assertEqual([ids.index(one) for one in ids], [0, 0, 2, 3])

    def test_a_changed_closure_or_class_gives_a_new_id(self):
        program = """
            import kinds as k
            %s
            print(packer.pack(lambda: (k.count(), k.Child().double, k.kind(1), k.cached()), (), {}).id)
        """
        ids = [self.output(program % one, kinds=KINDS)[0] for one in ("", "", "k.add()", "k.Base.size = 2")]
        self.assertEqual([ids.index(one) for one in ids], [0, 0, 2, 3])

    def test_a_cached_function_of_the_main_script_travels_and_counts_in_the_id(self):
        program = """
            import conf, functools
            conf.LR = 1
            @functools.lru_cache(maxsize=None)
            def fib(n): return conf.LR * %d if n < 2 else fib(n - 1) + fib(n - 2)
            print(call(fib, 80), call(lambda: fib)(3), call(lambda: fib.cache_parameters()["maxsize"]))
            print(packer.pack(fib, (1,), {}).id)
        """
        (first, id), (_, again), (_, other) = (self.output(program % n) for n in (1, 1, 2))
        self.assertEqual((first, id == again, id == other), ("37889062373143906 3 None", True, False))

    def test_a_call_can_hand_the_main_scripts_functions_and_classes_to_a_forked_pool(self):
        program = """
            class Box: value = 3
            def square(box): return box.value ** 2
            def main():
                import multiprocessing
                with multiprocessing.get_context("fork").Pool(1) as pool:
                    return pool.map(square, [Box()])
            print(call(main))
        """
        self.assertEqual(self.output(program), ["[9]"])

    def test_small_data_files_travel_unless_they_are_hidden_ignored_or_logs(self):
        program = """
            import pkg.steps, single
            print(call(pkg.steps.files), call(single.read))
            pathlib.Path("pkg/cfg.json").write_text("edited")
            print(call(pkg.steps.files)[0])
            pathlib.Path("pkg/my-data/b.json").write_text("new")
            print(call(pkg.steps.files)[-1])
        """
        steps = "import pathlib\ndef files(): return [one.read_text() for one in found()]\n"
        steps += "def found(): return sorted(pathlib.Path(__file__).parent.rglob('*.[jle]*'))"
        single = "from pathlib import Path\n"
        single += "def read(): return Path(__file__).with_name('single.toml').read_text()"
        files = {"pkg/steps": steps, "pkg/cfg.json": "cfg", "pkg/my-data/a.json": "a", "single.toml": "toml"}
        files |= {"pkg/.env": "no", "pkg/run.log": "no", "pkg/key.json": "no", "pkg/.tepuiignore": "key.*"}
        self.assertEqual(self.output(program, single=single, **files), ["['cfg', 'a'] toml", "edited", "new"])

    def test_paths_beside_a_module_lead_to_the_files_that_have_travelled(self):
        program = """
            import single
            single.OUTPUT = single.HERE / "elsewhere"
            texts, paths = call(single.read)
            print(texts, [str(one).startswith(os.getcwd()) for one in paths])
        """
        single = """
            import os, pathlib
            OUTPUT = HERE = pathlib.Path(__file__).parent
            PATHS = {"table": os.path.join(os.path.dirname(__file__), "data/table.txt")}
            def read(default=HERE / "a.csv"):
                paths = [*HERE.glob("*.csv"), default, pathlib.Path(PATHS["table"])]
                return sorted(one.read_text() for one in paths), [*paths, OUTPUT]
        """
        files = {"single": textwrap.dedent(single), "a.csv": "a", "b.csv": "b", "data/table.txt": "t"}
        self.assertEqual(self.output(program, **files), [f"['a', 'a', 'b', 't'] {[False] * 4 + [True]}"])

    def test_a_data_file_that_git_ignores_fails_the_call_until_tepuiignore_decides(self):
        program = """
            import pkg.steps
            print(failure(pkg.steps.total))
            pathlib.Path("pkg/.tepuiignore").write_text("!data/b.csv")
            print(call(pkg.steps.total))
        """
        steps = "from pathlib import Path\n"
        steps += (
            "def total(): return sum(int(one.read_text()) for one in Path(__file__).parent.glob('data/*'))"
        )
        files = {"pkg/steps": steps, "pkg/data/a.csv": "1", "pkg/data/b.csv": "100", "pkg/logs/a.log": ""}
        error, total = self.output(program, **files, **{"pkg/.gitignore": "b.csv\nlogs"})
        self.assertIn('Git ignores "data/b.csv", which', error)
        self.assertEqual(total, "101")

    def test_too_much_data_fails_the_call_until_it_is_ignored(self):
        program = """
            import pkg.steps, single
            for path in ("pkg/large.bin", "large.bin"):
                with open(path, "wb") as file:
                    file.truncate(33 << 20)
            print(failure(pkg.steps.f), failure(single.f), sep="\\n")
            pathlib.Path(".tepuiignore").write_text("large.bin")
            pathlib.Path("pkg/.tepuiignore").write_text("large.bin")
            print(call(pkg.steps.f), call(single.f))
        """
        source = "import pathlib\ndef f(): return pathlib.Path(__file__).with_name('large.bin').exists()"
        *errors, ignored = self.output(program, single=source, **{"pkg/steps": source})
        for error in errors:
            self.assertRegex(error, "exceed 32 MiB.*large.bin.*tepuiignore")
        self.assertEqual((len(errors), ignored), (2, "False False"))

    def test_an_edited_module_travels_once_it_is_reloaded(self):
        program = """
            import cell
            print(call(cell.f))
            pathlib.Path("cell.py").write_text("def f(): return 'edited'")
            print(call(cell.f))
            importlib.reload(cell)
            print(call(cell.f))
        """
        self.assertEqual(self.output(program, cell="def f(): return 'old'"), ["old", "old", "edited"])

    def test_in_a_notebook_an_edit_of_a_module_that_only_calls_import_travels(self):
        program = """
            def f():
                import cell
                return cell.X
            sys.ps1 = ">>> "
            print(call(f))
            pathlib.Path("cell.py").write_text("X = 'edited'")
            print(call(f))
        """
        self.assertEqual(self.output(program, cell="X = 'old'"), ["old", "edited"])

    def test_a_thread_or_a_process_that_the_function_leaves_does_not_hold_up_its_result(self):
        program = """
            def f(path):
                import multiprocessing
                multiprocessing.get_context("fork").Process(target=time.sleep, args=[600]).start()
                threading.Thread(target=time.sleep, args=[600]).start()
                sys.unclosed = open(path, "w")
                return sys.unclosed.write("kept")
            print(call(f, os.path.abspath("notes")), open("notes").read())
        """
        self.assertEqual(self.output(program), ["4 kept"])
