package archive

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

const gitTimeout = time.Minute

// ofARepository matches the variables that Git sets for its hooks, and that may name another repository.
var ofARepository = regexp.MustCompile(`^GIT_(?:DIR|COMMON_DIR|WORK_TREE|INDEX_FILE)=`)

// workTree has what only Git knows about a work tree: its settings, and the files below start that it tracks.
type workTree struct {
	top, start, gitDirectory string
	tracked                  map[string]bool
	// failure says why tracks cannot know its answer.
	failure error
}

func isTopOfWorkTree(directory string) bool { return exists(filepath.Join(directory, ".git")) }

func newWorkTree(top, start string) *workTree {
	// In a linked work tree or a submodule, .git is a file that names the directory.
	named := strings.TrimPrefix(readLine(filepath.Join(top, ".git")), "gitdir: ")
	return &workTree{top: top, start: start, gitDirectory: resolve(top, cmp.Or(named, ".git"))}
}

func (t *workTree) ignoresCase() bool {
	output, _ := t.git("config", "-z", "--bool", "core.ignoreCase")
	return output == "true\x00"
}

// excludeFiles returns the user's global file, and then info/exclude.
func (t *workTree) excludeFiles() []string {
	common := resolve(t.gitDirectory, readLine(filepath.Join(t.gitDirectory, "commondir")))
	global, err := t.git("config", "-z", "--path", "core.excludesFile")
	if err != nil {
		global = cmp.Or(os.Getenv("XDG_CONFIG_HOME"), os.Getenv("HOME")+"/.config") + "/git/ignore"
	}
	return []string{resolve(t.top, strings.TrimSuffix(global, "\x00")), filepath.Join(common, "info/exclude")}
}

// tracks says whether Git tracks this file, or a file in this directory.
func (t *workTree) tracks(file string) bool {
	if t.tracked == nil {
		t.tracked, t.failure = t.listTracked()
	}
	name, _ := filepath.Rel(t.start, file)
	return t.tracked[name]
}

func (t *workTree) listTracked() (map[string]bool, error) {
	tracked := map[string]bool{}
	if !exists(filepath.Join(t.gitDirectory, "index")) {
		return tracked, nil
	}
	// A repository's file system monitor is a program, which an upload must not run.
	output, err := t.git("-c", "core.fsmonitor=", "ls-files", "-z")
	for name := range strings.SplitSeq(output, "\x00") {
		for ; !tracked[name]; name = filepath.Dir(name) {
			tracked[name] = true
		}
	}
	return tracked, err
}

func (t *workTree) git(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), gitTimeout)
	defer cancel()
	var stderr strings.Builder
	git := exec.CommandContext(ctx, "git", args...)
	git.Dir, git.Env, git.Stderr = t.start, slices.DeleteFunc(os.Environ(), ofARepository.MatchString), &stderr
	output, err := git.Output()
	if err != nil {
		reason, _, _ := strings.Cut(stderr.String(), "\n")
		return "", errors.New(cmp.Or(reason, err.Error()))
	}
	return string(output), nil
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

func resolve(directory, name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(directory, name)
}

func readLine(file string) string {
	text, _ := os.ReadFile(file)
	return strings.TrimRight(string(text), "\r\n ")
}
