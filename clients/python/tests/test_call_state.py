"""What a call sees of the caller's own modules. The worker runs here, so it needs no cluster."""

import os
import subprocess
import sys
import tempfile
import textwrap
import unittest
from pathlib import Path

HEAD = """
import importlib, io, os, pathlib, subprocess, sys, tempfile, threading, time
from tepui_client.executor._pickling import Packer, load_outcome

sys.dont_write_bytecode = True
packer = Packer([], "options")

def call(function, *arguments):
    packed = packer.pack(function, arguments, {})
    with tempfile.TemporaryDirectory() as sandbox:
        pathlib.Path(sandbox, "call.pickle").write_bytes(packed.pieces)
        for name, blob in packed.inputs.items():
            pathlib.Path(sandbox, name).write_bytes(blob.data)
        env = {"TEPUI_RESULT": "value", "PLACE": "agent"}
        subprocess.run([sys.executable, "worker.zip"], cwd=sandbox, env=env, check=True, timeout=60)
        value, error = load_outcome(io.BytesIO(pathlib.Path(sandbox, "value").read_bytes()), packed, "here")
    if error:
        raise error
    return value
"""

CONF = """
import logging, os, random, threading, time

LR = 0.1
SMALL, LARGE = {"size": 1}, {"size": 2}
ACTIVE = SMALL
START, SECOND = time.time(), int(time.time())
SEED, RANDOM, WEIGHTS = random.random(), random.Random(), bytearray(os.urandom(8))
PLACE = os.environ.get("PLACE", "caller")
LOG, LOCK, FILE, MISSING = logging.getLogger("conf"), threading.Lock(), open(__file__), object()
progress, connection = [], None

class Settings:
    depth = 1
    def __init__(self): self.width, self.lock, self.created = 1, threading.Lock(), time.time()

settings = Settings()

def rate(): return LR
def activation(): return "plain"
def sizes(): return SMALL["size"], ACTIVE["size"]
def shape(given=settings): return given.width, settings.width, Settings.depth

def ordinary(value=MISSING):
    global connection
    connection = connection or threading.Lock()
    with LOCK, settings.lock, connection:
        LOG.debug("%s %s %s %s", time.time() - START, SECOND, SEED, RANDOM.random())
        return PLACE, FILE.closed, value is MISSING, LR
"""


class StateTest(unittest.TestCase):
    def output(self, program, **modules):
        with tempfile.TemporaryDirectory() as directory:
            files = {"main": HEAD + textwrap.dedent(program), "conf": CONF, **modules}
            for name, text in files.items():
                (path := Path(directory, name if "." in name else f"{name}.py")).parent.mkdir(
                    parents=True, exist_ok=True
                )
                path.write_text(text)
            command = [sys.executable, f"{directory}/main.py"]
            env = {name: value for name, value in os.environ.items() if name != "PLACE"}
            return subprocess.check_output(command, cwd=directory, env=env, text=True).splitlines()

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

    def test_a_change_of_a_value_that_each_import_makes_anew_travels(self):
        for change, read, expected in (
            ("conf.WEIGHTS[:] = b'fit'", "conf.WEIGHTS.decode()", "fit"),
            ("conf.RANDOM.seed(1)", "conf.RANDOM.randrange(10**6)", "140891"),
            ("for pair in [('SEED', 7)]: setattr(conf, *pair)", "conf.SEED", "7"),
        ):
            self.assertEqual(self.output(f"import conf\n{change}\nprint(call(lambda: {read}))"), [expected])

    def test_a_global_from_the_callers_variable_travels_unless_the_executor_sets_that_variable(self):
        program = """
            os.environ["PLACE"] = "shell"
            import conf
            print(call(lambda: conf.PLACE))
            packer = Packer([], None, ["PLACE"])
            print(call(lambda: conf.PLACE))
        """
        self.assertEqual(self.output(program), ["shell", "agent"])

    def test_the_agent_keeps_its_own_locks_files_and_variables(self):
        program = """
            import conf
            conf.ordinary()
            conf.settings.width = conf.LR = 2
            print(call(conf.ordinary))
        """
        self.assertEqual(self.output(program), ["('agent', False, True, 2)"])

    def test_only_a_change_that_the_call_can_read_gives_a_new_id(self):
        program = """
            import conf
            conf.ordinary()
            conf.progress.append(time.time())
            conf.settings.width, conf.LR = %s
            print(packer.pack(conf.ordinary, (), {}).id)
        """
        ids = [self.output(program % values)[0] for values in ("2, 2", "2, 2", "3, 2", "2, 3")]
        self.assertEqual([ids.index(one) for one in ids], [0, 0, 2, 3])

    def test_a_module_that_only_the_caller_can_import_again_has_all_its_values_sent(self):
        program = """
            os.environ["ONCE"] = "1"
            import once
            once.LR = 0.5
            print(call(once.rate))
        """
        once = "import os\nassert os.environ.pop('ONCE', 0) or os.getenv('PLACE')\nLR = 1\nrate = lambda: LR"
        self.assertEqual(self.output(program, once=once), ["0.5"])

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
        """
        steps = "import pathlib\ndef files(): return [one.read_text() for one in found()]\n"
        steps += "def found(): return sorted(pathlib.Path(__file__).parent.rglob('*.[jle]*'))"
        single = "from pathlib import Path\n"
        single += "def read(): return Path(__file__).with_name('single.toml').read_text()"
        files = {"pkg/steps": steps, "pkg/cfg.json": "cfg", "pkg/my-data/a.json": "a", "single.toml": "toml"}
        files |= {"pkg/.env": "no", "pkg/run.log": "no", "pkg/key.json": "no", "pkg/.gitignore": "key.*"}
        files |= {"pkg/large.json": "x" * (2 << 20)}
        self.assertEqual(self.output(program, single=single, **files), ["['cfg', 'a'] toml", "edited"])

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
