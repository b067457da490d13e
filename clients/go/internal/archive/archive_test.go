package archive

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// directoryAfter returns a directory in which a shell script has run.
func directoryAfter(t *testing.T, script string) string {
	t.Helper()
	command := exec.Command("sh", "-ec", script)
	command.Dir = t.TempDir()
	if output, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	return command.Dir
}

func bytesOf(a *Archive) []byte { return must(io.ReadAll(io.NewSectionReader(a, 0, a.Size()))) }

func filesOf(a *Archive) (names []string) {
	for _, e := range a.entries {
		if e.kind != '5' {
			names = append(names, e.name)
		}
	}
	slices.Sort(names)
	return names
}

func TestAnArchiveHasTheSameBytesAsInOtherLanguagesAndUnpacksToItself(t *testing.T) {
	long := strings.Repeat("é", 60)
	packed := must(Pack(directoryAfter(t, "mkdir a; echo hi > a/run; chmod 700 a/run; touch a.txt; printf x > "+long+"; ln -s a/../"+long+" link"), RefuseGitIgnored))
	content := bytesOf(packed)
	if sum := fmt.Sprintf("%x", sha256.Sum256(content)); sum != "ae3a3db909ce6be92195a85cbdc0cbbe483f00a86596de25b7f9a3cd5494d7a2" {
		t.Fatalf("%d bytes with the checksum %s", len(content), sum)
	}
	if err := iotest.TestReader(io.NewSectionReader(packed, 0, packed.Size()), content); err != nil {
		t.Fatal(err)
	}
	unpacked := t.TempDir()
	if err := Unpack(bytes.NewReader(content), unpacked); err != nil || !bytes.Equal(bytesOf(must(Pack(unpacked, IgnoreNothing))), content) {
		t.Fatalf("the unpacked directory differs: %v", err)
	}
}

func TestPipesAndLinksThatLeadNowhereOrOutAreSkipped(t *testing.T) {
	a := must(Pack(directoryAfter(t, "mkfifo pipe; ln -s .. out; ln -s missing broken; ln -s . self; touch 'a\nb'"), RefuseGitIgnored))
	if !slices.Equal(a.Skipped, []string{"a\nb", "broken", "out", "pipe"}) || !slices.Equal(filesOf(a), []string{"self"}) {
		t.Fatalf("skipped %q, and packed %q", a.Skipped, filesOf(a))
	}
}

func TestTepuiignoreOverrulesTheBuiltInPatternsAndGitignore(t *testing.T) {
	root := directoryAfter(t, `mkdir dist .git; touch .env .env.example dist/app data .git/HEAD
		printf 'dist\n!.env\n' > .gitignore; printf '!dist\n!.env.example\ndata\n.*ignore\n' > .tepuiignore`)
	if got := filesOf(must(Pack(root, RefuseGitIgnored))); !slices.Equal(got, []string{".env.example", "dist/app"}) {
		t.Fatal(got)
	}
}

func TestUnpackRefusesEntriesThatCouldLeadOut(t *testing.T) {
	link := func(name, target string) tar.Header {
		return tar.Header{Name: name, Linkname: target, Typeflag: tar.TypeSymlink}
	}
	for _, headers := range [][]tar.Header{
		{{Name: "../file"}}, {{Name: "a/file"}}, {{Name: "a"}, {Name: "a"}}, {{Name: "a", Typeflag: tar.TypeFifo}},
		{link("a", "..")}, {link("a", "/")}, {link("a", "b/..")}, {link("a", "."), {Name: "a/file"}}, {link("a", "b"), {Name: "a"}},
		{{Name: "a/", Typeflag: tar.TypeDir}, link("a/b", "../..")},
	} {
		var content bytes.Buffer
		writer, outer := tar.NewWriter(&content), directoryAfter(t, "mkdir inner")
		for _, header := range headers {
			must(0, writer.WriteHeader(&header))
		}
		writer.Close()
		if Unpack(&content, filepath.Join(outer, "inner")) == nil || len(must(os.ReadDir(outer))) != 1 {
			t.Errorf("%+v was unpacked", headers)
		}
	}
}
