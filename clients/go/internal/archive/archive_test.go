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
	packed := must(Pack(directoryAfter(t, "mkdir a; echo hi > a/run; chmod 700 a/run; touch a.txt; printf x > "+long+"; ln -s a/../"+long+" link"), true))
	content := bytesOf(packed)
	if sum := fmt.Sprintf("%x", sha256.Sum256(content)); sum != "ae3a3db909ce6be92195a85cbdc0cbbe483f00a86596de25b7f9a3cd5494d7a2" {
		t.Fatalf("%d bytes with the checksum %s", len(content), sum)
	}
	if err := iotest.TestReader(io.NewSectionReader(packed, 0, packed.Size()), content); err != nil {
		t.Fatal(err)
	}
	unpacked := t.TempDir()
	if err := Unpack(bytes.NewReader(content), unpacked); err != nil || !bytes.Equal(bytesOf(must(Pack(unpacked, false))), content) {
		t.Fatalf("the unpacked directory differs: %v", err)
	}
}

func TestOnlyWhatGitsIgnoreFilesLeaveOutIsListedAsGitIgnored(t *testing.T) {
	a := must(Pack(directoryAfter(t, "mkdir .git; touch a.csv b.csv c.csv .env; echo '*.csv' > .gitignore; printf 'b.csv\\n!c.csv' > .tepuiignore"), true))
	if !slices.Equal(a.GitIgnored, []string{"a.csv"}) {
		t.Fatalf("listed %q", a.GitIgnored)
	}
}

func TestPipesAndLinksThatLeadNowhereOrOutAreSkipped(t *testing.T) {
	a := must(Pack(directoryAfter(t, "mkfifo pipe; ln -s .. out; ln -s missing broken; ln -s . self; touch 'a\nb'"), true))
	if !slices.Equal(a.Skipped, []string{"a\nb", "broken", "out", "pipe"}) || !slices.Equal(filesOf(a), []string{"self"}) {
		t.Fatalf("skipped %q, and packed %q", a.Skipped, filesOf(a))
	}
}

func TestIgnoreFilesMeanWhatTheyMeanToGit(t *testing.T) {
	root := directoryAfter(t, `git init -q; mkdir -p p/build p/a/b/c p/docs/x p/src/build.d p/keep
		echo excluded > .git/info/exclude
		printf '%s\n' '*.log' '!keep.log' /top 'p/docs/*.md' '# c' > .gitignore
		printf '%s\n' build/ /only 'a/**/deep' 'keep/**' '!keep/this' '?.o' '[!a-c]x' '[[:digit:]]y' '\#hash' 'space  ' 'open[' > p/.gitignore
		printf '!*.log\r\n' > p/a/.gitignore
		cd p; touch excluded x.log keep.log a/y.log top docs/a.md docs/x/b.md build/f src/build only src/only a/deep a/b/c/deep
		touch keep/this keep/that a.o ab.o ax dx 1y zy '#hash' '# c' space 'open['`)
	git := exec.Command("git", "-c", "core.excludesFile=", "ls-files", "-z", "--others", "--exclude-standard")
	git.Dir = filepath.Join(root, "p")
	wanted := strings.Split(strings.TrimSuffix(string(must(git.Output())), "\x00"), "\x00")
	if got := filesOf(must(Pack(git.Dir, true))); !slices.Equal(got, wanted) {
		t.Fatalf("packed %q, where Git has %q", got, wanted)
	}
}

func TestTepuiignoreOverrulesTheBuiltInPatternsAndGitignore(t *testing.T) {
	root := directoryAfter(t, `mkdir dist .git; touch .env .env.example dist/app data .git/HEAD
		printf 'dist\n!.env\n' > .gitignore; printf '!dist\n!.env.example\ndata\n.*ignore\n' > .tepuiignore`)
	if got := filesOf(must(Pack(root, true))); !slices.Equal(got, []string{".env.example", "dist/app"}) {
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
