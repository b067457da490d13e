"""What the caller gets of a call's exception. The worker runs here, so it needs no cluster."""

import sys
import textwrap
import unittest

from worker_support import output

HEAD = """
import dataclasses, errno

class Refused(Exception):
    def __init__(self, code, *, reason):
        super().__init__(f"{code}: {reason}")
        self.code, self.lock = code, threading.Lock()

class Full(OSError):
    def __init__(self, path):
        super().__init__(errno.ENOSPC, "No space", path)

def raised(create):
    def function():
        raise create()
    try:
        call(function)
    except BaseException as error:
        return error

def chained(error, cause):
    error.__cause__ = cause
    return error

def only_on_the_agent():
    pathlib.Path("absent.py").write_text("class Absent(Exception): pass\\nclass Detail: pass")
    sys.path.append(os.getcwd())
    return importlib.import_module("absent")
"""


class ErrorsTest(unittest.TestCase):
    def output(self, program):
        return output(HEAD + textwrap.dedent(program))

    def test_each_kind_of_exception_keeps_its_type_its_message_and_its_attributes(self):
        program = """
            import json, urllib.error
            class Prefixed(Exception):
                def __init__(self, text): super().__init__("problem: " + text)
            class Both(KeyError, OSError):
                def __init__(self): OSError.__init__(self, errno.EIO, "Broken")
            class Slotted(Exception):
                __slots__ = ("code",)
                def __init__(self, *, code): self.code = code
            class Missing(ImportError):
                def __init__(self, name): super().__init__("no " + name, name=name)
            class Undecodable(UnicodeDecodeError):
                def __init__(self): super().__init__("ascii", b"ab", 0, 1, "odd")
            class Stop(SystemExit):
                def __init__(self): super().__init__(3)
            @dataclasses.dataclass(frozen=True)
            class Frozen(Exception):
                code: int
            cases = [
                lambda: Full("/data"), lambda: Prefixed("a"), Both, lambda: Slotted(code=1),
                lambda: Missing("b"), Undecodable, Stop, lambda: Frozen(code=2),
                lambda: BlockingIOError(errno.EAGAIN, "Later", 5), lambda: OSError(2, "No", "a", None, "b"),
                lambda: json.JSONDecodeError("Bad", "{]", 1), lambda: SyntaxError("Bad", ("a.py", 1, 2, "x")),
                lambda: subprocess.CalledProcessError(returncode=4, cmd="ls"),
                lambda: urllib.error.HTTPError("http://a.invalid", 404, "Gone", {}, io.BytesIO()),
            ]
            names = "args errno strerror filename filename2 characters_written code name reason lineno cmd"
            def facts(error):
                return type(error), str(error), [getattr(error, name, "") for name in names.split()]
            returned = call(lambda: [create() for create in cases])
            for create, error in [*zip(cases, returned), *((one, raised(one)) for one in (cases[0], Stop))]:
                print("same" if facts(error) == facts(create()) else (facts(error), facts(create())))
        """
        self.assertEqual(self.output(program), ["same"] * 16)

    @unittest.skipIf(sys.version_info < (3, 11), "this Python has no ExceptionGroup")
    def test_nested_groups_keep_their_members_with_causes_and_notes(self):
        program = """
            class Batch(ExceptionGroup):
                def __new__(cls, errors, *, size): return super().__new__(cls, "batch", errors)
                def __init__(self, errors, *, size):
                    super().__init__("batch", errors)
                    self.size = size
            def create():
                refused = chained(Refused(7, reason="no"), Full("/cause"))
                refused.add_note("a note")
                inner = Batch([refused, Full("/data")], size=2)
                refused.group = inner
                others = [KeyboardInterrupt(), only_on_the_agent().Absent("x")]
                return BaseExceptionGroup("all", [inner, *others])
            batch, interrupt, absent = (error := raised(create)).exceptions
            refused, full = batch.exceptions
            print(error, type(batch) is Batch, batch.size, type(interrupt).__name__, absent, sep="|")
            print(refused, refused.code, refused.__notes__, refused.group is batch)
            print(refused.__cause__, full.errno)
        """
        self.assertEqual(
            self.output(program),
            [
                "all (3 sub-exceptions)|True|2|KeyboardInterrupt|"
                "the call has raised an exception that cannot be loaded here: Absent: x",
                "7: no 7 ['a note'] True",
                "[Errno 28] No space: '/cause' 28",
            ],
        )

    def test_the_original_cause_follows_the_remote_traceback(self):
        program = """
            import json
            def create():
                error = chained(json.JSONDecodeError("Bad", "{]", 1), Refused(7, reason="no"))
                error.__notes__, error.__context__ = ["a note"], Full("/a")
                error.__cause__.__context__ = error
                return error
            remote = (error := raised(create)).__cause__
            print(error.pos, error.__notes__, error.__context__.errno, type(remote).__name__)
            print(remote.__cause__.code, remote.__cause__.__context__ is error)
        """
        self.assertEqual(self.output(program), ["1 ['a note'] 28 RemoteTraceback", "7 True"])

    def test_a_part_that_cannot_be_sent_or_loaded_spoils_nothing_else(self):
        program = """
            def create():
                library = only_on_the_agent()
                error = chained(ValueError("text", library.Detail(), threading.Lock()), library.Absent())
                error.detail, error.code = library.Detail(), 7
                return error
            class Unprintable(Exception):
                def __str__(self): raise TypeError
            error = raised(create)
            print(type(error).__name__, [one[:7] for one in error.args], vars(error))
            print(type(error.__cause__.__cause__).__name__, type(raised(Unprintable)).__name__)
        """
        self.assertEqual(
            self.output(program),
            ["ValueError ['text', '<absent', '<unlock'] {'code': 7}", "RuntimeError Unprintable"],
        )

    def test_a_compiled_exception_and_a_long_chain_come_back(self):
        program = """
            import functools, pydantic
            def invalid():
                try: pydantic.TypeAdapter(int).validate_python("a")
                except ValueError as error: return error
            print(raised(invalid).errors()[0]["type"])
            def wrap(inner, _): return chained(LookupError("outer", inner), inner)
            error, depth = call(lambda: functools.reduce(wrap, range(100), Full("/a"))), 0
            while error.__cause__:
                error, depth = error.args[1], depth + 1
            print(depth, error.errno)
        """
        self.assertEqual(self.output(program), ["int_parsing", "100 28"])

    def test_a_missing_file_has_a_note_that_the_agent_does_not_share_the_programs_files(self):
        program = """
            import traceback
            pathlib.Path("in.txt").touch()
            try:
                call(open, "in.txt")
            except FileNotFoundError as error:
                print(error.errno, error.filename, error)
                note = "agent, which does not share the program's files"
                print([note in one for one in error.__notes__], note in traceback.format_exc())
            print(hasattr(raised(lambda: Full("/a")), "__notes__"))
        """
        self.assertEqual(
            self.output(program),
            ["2 in.txt [Errno 2] No such file or directory: 'in.txt'", "[True] True", "False"],
        )
