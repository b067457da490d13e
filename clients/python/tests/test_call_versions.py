"""Which installed distributions count for a call of a named Executor. It needs no cluster."""

import json
import subprocess
import sys
import tempfile
import textwrap
import unittest
from pathlib import Path

from tepui_client.executor._versions import Versions, search_path

HEAD = """
import importlib, json, os, sys
from tepui_client.executor._pickling import Packer

sys.path.append(os.path.abspath("site-packages"))
packer = Packer([], "options", libraries=sys.path)

def show(function, *arguments):
    call = packer.pack(function, arguments, {})
    print(json.dumps([call.id, call.versions]))
"""


def install(directory, name, version, *requirements, module=None, source="class Thing: pass"):
    """Writes what pip writes for a wheel with one package."""
    module = module or name
    (info := Path(directory, f"{name}-{version}.dist-info")).mkdir(parents=True)
    lines = ["Metadata-Version: 2.1", f"Name: {name}", f"Version: {version}"]
    (info / "METADATA").write_text("\n".join(lines + [f"Requires-Dist: {one}" for one in requirements]))
    (info / "RECORD").write_text(f"{module}/__init__.py,,\n{info.name}/METADATA,,\n../../../bin/tool.py,,\n")
    Path(directory, module).mkdir(exist_ok=True)
    Path(directory, module, "__init__.py").write_text(source)
    return info


class VersionsTest(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory, self.site = Path(directory.name), Path(directory.name, "site-packages")

    def calls(self, program):
        (self.directory / "main.py").write_text(HEAD + textwrap.dedent(program))
        output = subprocess.check_output([sys.executable, "-B", "main.py"], cwd=self.directory, text=True)
        return [json.loads(line) for line in output.splitlines()]

    def versions(self, *modules):
        return Versions([str(self.site)]).of(modules)

    def test_a_library_counts_however_the_call_reaches_it(self):
        install(self.site, "Fancy_Maths", "1.0", module="maths")
        install(self.site, "unused", "1.0")
        (self.directory / "outer.py").write_text("def f(): import inner")
        (self.directory / "inner.py").write_text("from maths import Thing")
        program = """
            import maths, outer, unused
            from maths import Thing
            def inside(): import maths.more
            class Model:
                def fit(self): return inside()
            for function in (lambda: maths, lambda: Thing(), Thing, inside, Model().fit, outer.f):
                show(function)
            show(lambda: importlib.import_module("maths"))
            show(id, [Thing()])
            show(lambda: json.dumps("maths"))
        """
        self.assertEqual([one for _, one in self.calls(program)], [{"fancy-maths": "1.0"}] * 8 + [{}])

    def test_an_upgrade_changes_the_versions_and_not_the_id(self):
        program = "def f(): import maths\nshow(f)"
        info = install(self.site, "maths", "1.0")
        [(id, old)] = self.calls(program)
        info.rename(self.directory / "uninstalled")
        install(self.site, "maths", "2.0")
        self.assertEqual((old, self.calls(program)), ({"maths": "1.0"}, [[id, {"maths": "2.0"}]]))

    def test_installed_dependencies_count_except_development_tools_and_this_package(self):
        extras = ['fast; extra == "docx"', "checker; extra == 'test'", 'checker; extra == "all"']
        install(self.site, "top", "1", "Middle.Part[x] (>=2)", "absent", "tepui-client", *extras)
        install(self.site, "middle_part", "2", 'bottom>=1; python_version >= "3"')
        for name in ("bottom", "fast", "checker", "tepui_client"):
            install(self.site, name, "3", "top")
        expected = {"top": "1", "middle-part": "2", "bottom": "3", "fast": "3"}
        self.assertEqual((self.versions("top.part"), self.versions("tepui_client", "json")), (expected, {}))

    def test_each_form_of_metadata_is_read(self):
        info = install(self.site, "from_git", "1")
        (info / "direct_url.json").write_text(json.dumps({"vcs_info": {"commit_id": "ab" * 20}}))
        (install(self.site, "binary", "2") / "RECORD").write_text("_speed.cpython-310-x86_64-linux-gnu.so,,")
        (install(self.site, "broken", "3") / "METADATA").write_bytes(b"\xff")
        (egg := self.site / "Old_Style-4.egg-info").mkdir()
        (egg / "PKG-INFO").write_text("Name: Old-Style\nVersion: 4")
        (egg / "top_level.txt").write_text("old\n")
        self.assertEqual(
            self.versions("from_git", "_speed", "broken", "old"),
            {"from-git": "1@abababababab", "binary": "2", "broken": "unknown", "old-style": "4"},
        )

    def test_many_dependencies_share_one_entry_that_changes_with_each(self):
        names = [f"part{n:03}" for n in range(100)]
        install(self.site, "whole", "1", *names)
        last = [install(self.site, name, "1") for name in names][-1]
        before = self.versions("whole")
        (last / "METADATA").write_text("Version: 2")
        after = self.versions("whole")
        self.assertEqual((len(before), before["whole"]), (16, "1"))
        self.assertEqual([name for name in before if before[name] != after[name]], ["*"])

    def test_the_libraries_of_the_executors_python_come_before_the_callers(self):
        packages = "venv/lib/python{}.{}/site-packages".format(*sys.version_info)
        install(self.directory / packages, "h2", "0.1")
        install(self.site, "hpack", "0.2")
        versions = Versions(search_path(f"{self.directory}/venv/bin/python", str(self.site)))
        self.assertEqual(versions.of(["h2", "hpack"]), {"h2": "0.1", "hpack": "0.2"})
        self.assertIn("protobuf", versions.of(["google.protobuf"]))
