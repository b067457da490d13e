package archive

import (
	"encoding/binary"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf16"
)

// Ignoring says which ignore rules apply. clients/conformance/ignore-cases.json holds all clients to the same rules.
type Ignoring int

const (
	// RefuseGitIgnored fails if Git ignores a file about which no other rule decides.
	RefuseGitIgnored Ignoring = iota
	// SendGitIgnored packs such files.
	SendGitIgnored
	// SkipGitIgnored leaves them out.
	SkipGitIgnored
	// IgnoreNothing applies no rule at all.
	IgnoreNothing
)

// rule says what leaves a file out.
type rule int

const (
	noRule  rule = iota
	ownRule      // .tepuiignore, the built-in patterns or the caches
	gitRule
)

const ownIgnoreFile = ".tepuiignore"

var (
	// builtIn names credentials, and what `tepui dev` and Python leave in a working directory.
	builtIn = parsePatterns("/", ".env\n.env.*\n.tepui/\n__pycache__/", false)
	// caches names caches and tools' own files. If Git ignores one, it is left out without the user's decision.
	caches = parsePatterns("/", strings.Join(strings.Fields(`node_modules .venv venv .tox .nox .mypy_cache .pytest_cache
		.ruff_cache .ipynb_checkpoints *.egg-info *.pyc .eslintcache .gradle .direnv .idea .vscode .DS_Store *.swp *~
		.gitignore .tepuiignore`), "\n"), false)
)

// ignoreRules says what is left out in one directory.
type ignoreRules struct {
	choice      Ignoring
	own, git    []pattern
	tree        *workTree // nil outside a work tree
	ignoresCase bool
	// isIgnored says that Git ignores the whole directory, except for the files that it tracks.
	isIgnored bool
	// isCache says that the directory is a cache or lies in one. Many caches have a .gitignore of their own.
	isCache bool
}

// rulesAt includes the ignore files above root, up to the top of its Git work tree. They cannot exclude root itself.
func rulesAt(root string, choice Ignoring) (rules ignoreRules, err error) {
	chain := []string{root}
	for ; !isTopOfWorkTree(chain[0]); chain = slices.Insert(chain, 0, filepath.Dir(chain[0])) {
		if chain[0] == filepath.Dir(chain[0]) {
			chain = []string{root}
			break
		}
	}
	rules.choice = choice
	for i := 0; i < len(chain) && err == nil; i++ {
		rules, err = rules.withFilesOf(chain[i], root)
	}
	return rules, err
}

// enter returns the rules inside a directory that is uploaded.
func (r ignoreRules) enter(directory string) (ignoreRules, error) {
	isDecided, _ := verdict(r.own, directory, true)
	r.isIgnored = !isDecided && (r.isIgnored || ignores(r.git, directory, true))
	r.isCache = !isDecided && (r.isCache || ignores(caches, filepath.Base(directory), true))
	return r.withFilesOf(directory, directory)
}

// withFilesOf adds the directory's ignore files. The patterns of one work tree do not reach into another.
func (r ignoreRules) withFilesOf(directory, uploaded string) (_ ignoreRules, err error) {
	if r.choice == IgnoreNothing {
		return r, nil
	}
	var files []string
	if isTopOfWorkTree(directory) {
		r.tree = newWorkTree(directory, uploaded)
		r.git, r.isIgnored, r.ignoresCase, files = nil, false, r.tree.ignoresCase(), r.tree.excludeFiles()
	}
	gitignore := filepath.Join(directory, ".gitignore")
	if info, err := os.Lstat(gitignore); err == nil && info.Mode()&fs.ModeSymlink == 0 { // Git follows no link there.
		files = append(files, gitignore)
	}
	for _, file := range files {
		patterns, err := readPatterns(directory, file, r.ignoresCase)
		if err != nil {
			return r, err
		}
		r.git = slices.Concat(r.git, patterns)
	}
	own, err := readPatterns(directory, filepath.Join(directory, ownIgnoreFile), false)
	r.own = slices.Concat(r.own, own)
	return r, err
}

// ruleAgainst fails if it would have to guess.
func (r ignoreRules) ruleAgainst(file string, isDirectory bool) (rule, error) {
	name := filepath.Base(file)
	isDecided, isUnwanted := verdict(r.own, file, isDirectory)
	switch {
	case r.choice == IgnoreNothing:
		return noRule, nil
	case name == ".git" || isUnwanted:
		return ownRule, nil
	case isDecided:
		return noRule, nil
	case ignores(builtIn, name, isDirectory):
		return ownRule, nil
	case !r.isIgnored && !ignores(r.git, file, isDirectory), r.tree != nil && r.tree.tracks(file):
		return noRule, nil
	case r.isCache || ignores(caches, name, isDirectory):
		return ownRule, nil
	case r.choice == SendGitIgnored:
		return noRule, nil
	case isDirectory && isEmpty(file):
		return ownRule, nil
	case r.choice == SkipGitIgnored && r.tree != nil && r.tree.failure != nil:
		return noRule, fmt.Errorf("the patterns of Git match %q, and git cannot say which files it tracks (%w); make git work "+
			"there, or decide in %s", file, r.tree.failure, ownIgnoreFile)
	}
	return gitRule, nil
}

func isEmpty(directory string) bool {
	children, err := os.ReadDir(directory)
	return err == nil && len(children) == 0
}

func readPatterns(base, file string, ignoresCase bool) ([]pattern, error) {
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
		return nil, nil
	}
	content, err := os.ReadFile(file)
	text := string(content)
	orders := map[string]binary.ByteOrder{"\xff\xfe": binary.LittleEndian, "\xfe\xff": binary.BigEndian}
	if order := orders[text[:min(2, len(text))]]; order != nil && filepath.Base(file) == ownIgnoreFile {
		units := make([]uint16, len(content)/2)
		_, err = binary.Decode(content, order, units)
		text = string(utf16.Decode(units))
	}
	return parsePatterns(base, text, ignoresCase), err
}

func undecidedError(names []string) error {
	const shown = 10
	list := ""
	for _, name := range names[:min(shown, len(names))] {
		list += fmt.Sprintf("%q, ", name)
	}
	if len(names) > shown {
		list += fmt.Sprintf("and %d more, ", len(names)-shown)
	}
	return fmt.Errorf("tasks may need %swhich Git ignores; in %s, write !NAME to send a file or NAME to leave it out, or decide "+
		"for all with tepui.GitIgnored(tepui.Send) or tepui.GitIgnored(tepui.Skip)", list, ownIgnoreFile)
}
