"""Packs and unpacks directories. It needs no cluster."""

import hashlib
import io
import os
import subprocess
import tarfile
import tempfile
import unittest
from pathlib import Path

from tepui_client import NotDoneError
from tepui_client._archive import Archive, unpack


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

    def packed(self, root):
        return (archive := Archive(root, ignoring=True)).read(0, archive.size)

    def files(self, root):
        with tarfile.open(fileobj=io.BytesIO(self.packed(root))) as tar:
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

    def test_it_leaves_out_what_git_ignores(self):
        patterns = "*.log !keep.log /top build/ doc/*.md a/**/z **/deep/x all/**"
        patterns += " ?.c [!a-c]x [[:digit:]]n \\#h #c ["
        names = "x.log keep.log top build doc/a.md doc/b/a.md a/z a/b/c/z deep/x all/b/c"
        names += " m.c mm.c ax dx 1n #h #c ["
        self.write({f"{parent}{name}": "" for name in names.split() for parent in ("", "sub/")})
        self.write(
            {".gitignore": patterns.replace(" ", " \n"), "sub/.gitignore": "!x.log\n/ax", "b/build/a": ""}
        )
        subprocess.run(["git", "init", "-q"], cwd=self.root, check=True)
        self.write({".git/info/exclude": "mm.c"})
        for root in (self.root, self.root / "sub"):
            command = ["git", "-c", "core.excludesFile=", "ls-files", "--others", "--exclude-standard"]
            self.assertEqual(
                self.files(root), sorted(subprocess.check_output(command, cwd=root, text=True).split())
            )

    def test_it_leaves_out_credentials_and_odd_files_unless_tepuiignore_wants_them(self):
        self.write({".env": "", ".env.ok": "", "data/a": "", "b": "", "line\nbreak": ""})
        self.write({".gitignore": "data\n.*ignore", ".tepuiignore": "!data\n!.env.ok\nb"})
        os.mkfifo(self.root / "pipe")
        for name, target in (("out", ".."), ("broken", "none"), ("loop", "loop")):
            (self.root / name).symlink_to(target)
        self.assertEqual(self.files(self.root), [".env.ok", "data/a"])
        self.assertEqual(len(Archive(self.root, ignoring=True).unfit), 5)

    def test_it_lists_only_what_gits_ignore_files_leave_out_as_git_ignored(self):
        self.write({".env": "", ".git/HEAD": "", "sub/a.csv": "", "b.csv": "", "c.csv": ""})
        self.write({".gitignore": "*.csv", ".tepuiignore": "b.csv\n!c.csv"})
        self.assertEqual(Archive(self.root, ignoring=True).git_ignored, ["sub/a.csv"])

    def test_a_directory_whose_files_are_all_ignored_is_refused(self):
        self.write({".gitignore": "*", "sub/a": ""})
        self.assertRaisesRegex(NotDoneError, "leave out all files", Archive, self.root, ignoring=True)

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
