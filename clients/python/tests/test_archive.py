"""Packs and unpacks directories. It needs no cluster."""

import hashlib
import io
import json
import os
import re
import subprocess
import tarfile
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from tepui_client import NotDoneError
from tepui_client._archive import Archive, unpack

CASES = json.loads((Path(__file__).parents[2] / "conformance/ignore-cases.json").read_bytes())


class ArchiveTest(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.scratch = Path(directory.name)
        (root := self.scratch / "root").mkdir()
        self.root = root

    def write(self, files):
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text)

    def home(self, directory):
        return mock.patch.dict(os.environ, HOME=str(directory), XDG_CONFIG_HOME="")

    def packed(self, root, git_ignored=None):
        return (archive := Archive(root, ignoring=True, git_ignored=git_ignored)).read(0, archive.size)

    def files(self, root, git_ignored=None):
        with tarfile.open(fileobj=io.BytesIO(self.packed(root, git_ignored))) as tar:
            return sorted(one.name for one in tar if not one.isdir())

    def test_an_archive_has_the_bytes_of_the_other_clients_in_parts_of_any_size(self):
        self.write({"a/run": "hi\n", "a.txt": "", "é" * 60: "x"})
        (self.root / "a/run").chmod(0o700)
        (self.root / "link").symlink_to(self.root / ("é" * 60))
        archive = Archive(self.root, ignoring=True)
        for step in (1, 511, 1000, archive.size):
            data = b"".join(
                archive.read(at, min(step, archive.size - at)) for at in range(0, archive.size, step)
            )
            expected = "ae3a3db909ce6be92195a85cbdc0cbbe483f00a86596de25b7f9a3cd5494d7a2"
            self.assertEqual(hashlib.sha256(data).hexdigest(), expected)
        (self.scratch / "tar").write_bytes(data)
        unpack(self.scratch / "tar", self.scratch / "copy")
        self.assertEqual(self.packed(self.scratch / "copy"), data)

    def test_patterns_mean_what_they_mean_to_git(self):
        subprocess.run(["git", "init", "-q"], cwd=self.root, check=True)
        self.write(dict.fromkeys(CASES["patterns"]["files"], ""))
        for text in CASES["patterns"]["texts"]:
            with self.subTest(text), self.home(self.scratch):
                (self.root / ".git/info/exclude").write_bytes(text.encode())
                command = ["git", "ls-files", "-z", "--others", "--exclude-standard"]
                if wanted := subprocess.check_output(command, cwd=self.root).decode().split("\0")[:-1]:
                    self.assertEqual(self.files(self.root, "skip"), sorted(wanted))
                else:
                    self.assertRaisesRegex(NotDoneError, "leave out all files", self.files, self.root, "skip")

    def test_an_upload_never_guesses(self):
        for case in CASES["uploads"]:
            with self.subTest(case["title"]), self.home(tempfile.mkdtemp(dir=self.scratch)):
                subprocess.run(
                    ["sh", "-ec", case["script"]], cwd=(top := tempfile.mkdtemp(dir=self.root)), check=True
                )
                if case.get("withoutGit"):
                    os.environ["PATH"] = str(self.scratch)
                arguments = Path(top, case.get("root", "")), case.get("gitIgnored")
                if "refused" in case:
                    self.assertRaisesRegex(
                        NotDoneError, re.escape(", ".join(case["refused"])), self.files, *arguments
                    )
                else:
                    self.assertEqual(self.files(*arguments), case["sent"])

    def test_it_leaves_out_credentials_and_odd_files_unless_tepuiignore_wants_them(self):
        self.write({".env": "", ".env.ok": "", "data/a": "", "b": "", "line\nbreak": ""})
        self.write({".gitignore": "data\n.*ignore", ".tepuiignore": "!data\n!.env.ok\nb"})
        os.mkfifo(self.root / "pipe")
        for name, target in (("out", ".."), ("broken", "none"), ("loop", "loop")):
            (self.root / name).symlink_to(target)
        self.assertEqual(self.files(self.root), [".env.ok", "data/a"])
        self.assertEqual(len(Archive(self.root, ignoring=True).unfit), 5)

    def test_a_directory_whose_files_are_all_ignored_is_refused(self):
        self.write({".gitignore": "*", "sub/a": ""})
        self.assertRaisesRegex(NotDoneError, "leave out all files", self.files, self.root, "skip")

    def test_a_file_that_shrinks_fails_the_upload(self):
        self.write({"a": "long"})
        archive = Archive(self.root, ignoring=True)
        self.write({"a": ""})
        self.assertRaisesRegex(NotDoneError, "has changed", archive.read, 0, archive.size)

    def test_no_entry_leads_out_of_the_directory(self):
        file, link, directory = tarfile.REGTYPE, tarfile.SYMTYPE, tarfile.DIRTYPE
        cases = [
            [("../escaped", file, "")],
            [(str(self.scratch / "escaped"), file, "")],
            [("a", link, "..")],
            [("a", link, str(self.scratch))],
            [("a", link, "."), ("b", link, "a/..")],
            [("d", directory, ""), ("a", link, "d"), ("a/b", link, "..")],
            [("a", link, "b"), ("a", file, "")],
            [("a", file, ""), ("b", tarfile.LNKTYPE, "a")],
            [("a", tarfile.FIFOTYPE, "")],
        ]
        for n, entries in enumerate(cases):
            with tarfile.open(self.scratch / "tar", "w", format=tarfile.GNU_FORMAT) as tar:
                for name, kind, target in entries:
                    entry = tarfile.TarInfo(name)
                    entry.type, entry.linkname = kind, target
                    tar.addfile(entry)
            with self.subTest(entries), self.assertRaisesRegex(NotDoneError, "MALFORMED"):
                unpack(self.scratch / "tar", self.scratch / str(n))
        self.assertFalse((self.scratch / "escaped").exists())
