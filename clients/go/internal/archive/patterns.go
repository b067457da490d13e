package archive

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// pattern is one line in the syntax of gitignore(5). As in Git's wildmatch.c, it matches bytes and not characters.
type pattern struct {
	base                     string // ends with a slash
	matcher                  *regexp.Regexp
	negated, onlyDirectories bool
}

var (
	globToken = regexp.MustCompile(`(?s)^(?:\*+|\[[!^]?|\\?.)`)
	// bracketMember matches a named class, or a byte that may begin a range.
	bracketMember        = regexp.MustCompile(`(?s)^(?:\[:([^\]]*):\]|(\\.|[^\\])(?:-(\\.|[^\]\\]))?)`)
	beforeTrailingSpaces = regexp.MustCompile(`(?s)^(?: *(?:\\.?|[^\\ ]))*`)
	classes              = map[string]string{
		"alnum": `a-zA-Z0-9`, "alpha": `a-zA-Z`, "blank": ` \t`, "cntrl": `\x00-\x1f\x7f`, "digit": `0-9`, "graph": `!-~`,
		"lower": `a-z`, "print": ` -~`, "punct": `[:punct:]`, "space": ` \t\n\r`, "upper": `A-Z`, "xdigit": `0-9a-fA-F`,
	}
)

// verdict says whether a pattern matches the file, and whether the last one that does ignores it.
func verdict(patterns []pattern, file string, isDirectory bool) (matches, ignores bool) {
	file = runePerByte(file)
	for _, p := range slices.Backward(patterns) {
		if (isDirectory || !p.onlyDirectories) && p.matcher.MatchString(strings.TrimPrefix(file, p.base)) {
			return true, !p.negated
		}
	}
	return false, false
}

func ignores(patterns []pattern, file string, isDirectory bool) bool {
	_, ignored := verdict(patterns, file, isDirectory)
	return ignored
}

func runePerByte(text string) string {
	runes := make([]rune, len(text))
	for i := range runes {
		runes[i] = rune(text[i])
	}
	return string(runes)
}

func parsePatterns(base, text string, ignoresCase bool) (patterns []pattern) {
	flags := "(?s)"
	if ignoresCase {
		flags = "(?is)"
	}
	for line := range strings.SplitSeq(runePerByte(strings.TrimPrefix(text, "\ufeff")), "\n") {
		if line = beforeTrailingSpaces.FindString(strings.TrimSuffix(line, "\r")); line == "" || line[0] == '#' {
			continue
		}
		p := pattern{base: runePerByte(strings.TrimSuffix(base, "/") + "/")}
		line, p.negated = strings.CutPrefix(line, "!")
		line, p.onlyDirectories = strings.CutSuffix(line, "/")
		// As in Git, a malformed pattern matches nothing.
		expression := globExpression(strings.TrimPrefix(line, "/"))
		if expression == "" {
			continue
		}
		if !strings.Contains(line, "/") {
			expression = "(?:.*/)?" + expression
		}
		if p.matcher, _ = regexp.Compile(flags + "^" + expression + "$"); p.matcher != nil {
			patterns = append(patterns, p)
		}
	}
	return patterns
}

// globExpression returns "" for a malformed glob.
func globExpression(glob string) (expression string) {
	for rest := glob; rest != ""; {
		token, before := globToken.FindString(rest), glob[:len(glob)-len(rest)]
		rest = rest[len(token):]
		spansDirectories := strings.HasPrefix(token, "**") && (before == "" || strings.HasSuffix(before, "/"))
		switch {
		case spansDirectories && strings.HasPrefix(rest, "/"):
			expression, rest = expression+"(?:.*/)?", rest[1:]
		case spansDirectories && (rest == "" || strings.HasPrefix(rest, `\/`)):
			expression += ".*"
		case token[0] == '*':
			expression += "[^/]*"
		case token[0] == '[':
			var class string
			if class, rest = bracketExpression(rest, token != "["); class == "" {
				return ""
			}
			expression += class
		case token == `\`:
			return ""
		case token == "?":
			expression += "[^/]"
		default:
			expression += regexp.QuoteMeta(strings.TrimPrefix(token, `\`))
		}
	}
	return expression
}

// bracketExpression translates what follows an opening bracket, and returns "" if that is malformed or matches nothing.
func bracketExpression(glob string, negated bool) (class, rest string) {
	members := ""
	for members == "" || !strings.HasPrefix(glob, "]") {
		found := bracketMember.FindStringSubmatch(glob)
		if found == nil || (found[2] == "" && classes[found[1]] == "") {
			return "", ""
		}
		if glob, members = glob[len(found[0]):], members+classes[found[1]]; found[2] != "" {
			first, last := lastRune(found[2]), lastRune(found[2]+found[3])
			members += fmt.Sprintf(`\x%02x-\x%02x`, first, max(first, last))
		}
	}
	if negated {
		return "[^/" + members + "]", glob[1:]
	}
	// No class matches a slash, and regexp cannot subtract one.
	listed := regexp.MustCompile("[" + members + "]")
	for one := range rune(256) {
		if one != '/' && listed.MatchString(string(one)) {
			class += fmt.Sprintf(`\x%02x`, one)
		}
	}
	if class == "" {
		return "", ""
	}
	return "[" + class + "]", glob[1:]
}

func lastRune(text string) rune {
	last, _ := utf8.DecodeLastRuneInString(text)
	return last
}
