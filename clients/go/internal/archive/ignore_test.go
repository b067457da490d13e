package archive

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// sharedCases are those of all three clients.
type sharedCases struct {
	Patterns struct{ Files, Texts []string }
	Uploads  []struct {
		Title, Script, Root, GitIgnored string
		WithoutGit                      bool
		Sent, Refused                   []string
	}
}

func readCases() (cases sharedCases) {
	must(0, json.Unmarshal(must(os.ReadFile("../../../conformance/ignore-cases.json")), &cases))
	return cases
}

func useEmptyHome(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CONFIG_HOME", "")
}

func TestPatternsMeanWhatTheyMeanToGit(t *testing.T) {
	useEmptyHome(t)
	cases, root := readCases().Patterns, directoryAfter(t, "git init -q")
	for _, name := range cases.Files {
		must(0, os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o755))
		must(0, os.WriteFile(filepath.Join(root, name), nil, 0o644))
	}
	for _, text := range cases.Texts {
		must(0, os.WriteFile(filepath.Join(root, ".git/info/exclude"), []byte(text), 0o644))
		listed := must(exec.Command("git", "-C", root, "ls-files", "-z", "--others", "--exclude-standard").Output())
		wanted := strings.FieldsFunc(string(listed), func(one rune) bool { return one == 0 })
		if got := filesOf(must(Pack(root, SkipGitIgnored))); !slices.Equal(got, wanted) {
			t.Errorf("%q: packed %q, where Git has %q", text, got, wanted)
		}
	}
}

func TestAnUploadNeverGuesses(t *testing.T) {
	for _, one := range readCases().Uploads {
		t.Run(one.Title, func(t *testing.T) {
			useEmptyHome(t)
			root := filepath.Join(directoryAfter(t, one.Script), one.Root)
			if one.WithoutGit {
				t.Setenv("PATH", t.TempDir())
			}
			packed, err := Pack(root, map[string]Ignoring{"send": SendGitIgnored, "skip": SkipGitIgnored}[one.GitIgnored])
			if one.Refused != nil {
				if err == nil || !strings.Contains(err.Error(), strings.Join(one.Refused, ", ")) {
					t.Fatalf("got %v", err)
				}
			} else if got := filesOf(must(packed, err)); !slices.Equal(got, one.Sent) {
				t.Fatalf("packed %q", got)
			}
		})
	}
}
