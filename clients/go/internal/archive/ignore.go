package archive

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// builtIn names credentials, and what `tepui dev` and Python leave in a working directory.
const builtIn = ".env\n.env.*\n.tepui/\n__pycache__/"

// ignoreRules says what is left out in one directory. The last pattern that matches decides, and own follows git. A nil
// pointer leaves nothing out.
type ignoreRules struct{ git, own []pattern }

// pattern is one line of a file in the format of .gitignore.
type pattern struct {
	base                     string // ends with a slash
	matcher                  *regexp.Regexp
	negated, onlyDirectories bool
}

// rulesAt includes the ignore files above root, up to the top of its Git work tree.
func rulesAt(root string) (*ignoreRules, error) {
	chain := []string{root}
	for ; !exists(filepath.Join(chain[0], ".git")); chain = slices.Insert(chain, 0, filepath.Dir(chain[0])) {
		if chain[0] == filepath.Dir(chain[0]) {
			chain = []string{root}
			break
		}
	}
	excluded, err := readPatterns(chain[0], ".git/info/exclude")
	rules := &ignoreRules{git: excluded, own: parsePatterns(root, builtIn)}
	for i := 0; i < len(chain) && err == nil; i++ {
		rules, err = rules.enter(chain[i])
	}
	return rules, err
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

func (r *ignoreRules) enter(directory string) (*ignoreRules, error) {
	if r == nil {
		return nil, nil
	}
	git, err := readPatterns(directory, ".gitignore")
	if err != nil {
		return nil, err
	}
	own, err := readPatterns(directory, ".tepuiignore")
	return &ignoreRules{git: slices.Concat(r.git, git), own: slices.Concat(r.own, own)}, err
}

// ignores says whether a file is left out, and whether one of Git's ignore files is the reason.
func (r *ignoreRules) ignores(file string, isDirectory bool) (ignored, byGit bool) {
	if r == nil || filepath.Base(file) == ".git" {
		return r != nil, false
	}
	for i, patterns := range [][]pattern{r.own, r.git} {
		for _, p := range slices.Backward(patterns) {
			if (isDirectory || !p.onlyDirectories) && p.matcher.MatchString(strings.TrimPrefix(file, p.base)) {
				return !p.negated, !p.negated && i > 0
			}
		}
	}
	return false, false
}

func readPatterns(base, name string) ([]pattern, error) {
	if info, err := os.Stat(filepath.Join(base, name)); err != nil || !info.Mode().IsRegular() {
		return nil, nil
	}
	text, err := os.ReadFile(filepath.Join(base, name))
	return parsePatterns(base, string(text)), err
}

var (
	// globToken matches an escaped character, a class of characters, stars, or any other character.
	globToken      = regexp.MustCompile(`\\.|\[[!^]?\]?(?:\[:\w+:\]|\\.|[^\]])*\]|\*+|.`)
	trailingSpaces = regexp.MustCompile(`(\\ )? *\r?$`)
)

func parsePatterns(base, text string) (patterns []pattern) {
	for line := range strings.SplitSeq(strings.TrimPrefix(text, "\ufeff"), "\n") {
		if line = trailingSpaces.ReplaceAllString(line, "$1"); line == "" || line[0] == '#' {
			continue
		}
		p := pattern{base: strings.TrimSuffix(base, "/") + "/"}
		line, p.negated = strings.CutPrefix(line, "!")
		line, p.onlyDirectories = strings.CutSuffix(line, "/")
		if !strings.Contains(line, "/") {
			line = "**/" + line
		}
		// Git, too, lets a malformed pattern match nothing.
		if p.matcher, _ = regexp.Compile("^" + globExpression(strings.TrimPrefix(line, "/")) + "$"); p.matcher != nil {
			patterns = append(patterns, p)
		}
	}
	return patterns
}

func globExpression(glob string) (expression string) {
	for segment := range strings.SplitAfterSeq(glob, "/") {
		switch segment {
		case "**/":
			expression += "(?:.*/)?"
		case "**":
			expression += ".+"
		default:
			expression += globToken.ReplaceAllStringFunc(segment, tokenExpression)
		}
	}
	return expression
}

func tokenExpression(token string) string {
	switch {
	case token[0] == '*':
		return "[^/]*"
	case token == "?":
		return "[^/]"
	case strings.HasPrefix(token, "[!") || strings.HasPrefix(token, "[^"):
		return "[^" + token[2:len(token)-1] + "/]"
	case token[0] == '[':
		return token
	}
	return regexp.QuoteMeta(strings.TrimPrefix(token, `\`))
}
