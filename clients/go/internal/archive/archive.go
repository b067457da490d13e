// Package archive packs and unpacks directories, in the format that protos/tepui/v1/files.proto defines.
package archive

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"sort"
	"strings"
	"unicode/utf8"
)

const (
	// MaxEntries limits the files, directories and links of an archive.
	MaxEntries = 100_000
	blockBytes = 512
	nameBytes  = 100
)

// ErrTooManyEntries is the error for a directory beyond MaxEntries.
var ErrTooManyEntries = fmt.Errorf("it has more than %d files and directories", MaxEntries)

// Archive reads as the archive of a directory. Each read opens the files that it covers, so no copy is kept.
type Archive struct {
	// Skipped has the paths that were left out although no ignore rule names them.
	Skipped []string
	// HasIgnored says whether an ignore rule has left something out, and HasFiles whether more than directories is left.
	HasIgnored, HasFiles bool

	root    string
	entries []entry
	end     int64    // of the last entry
	byGit   []string // what is left out only because Git ignores it
}

type entry struct {
	name, link  string
	kind        byte
	mode        int
	start, size int64
}

// Pack lists a directory. It leaves out what the ignore rules name.
func Pack(directory string, ignoring Ignoring) (*Archive, error) {
	root, err := filepath.EvalSymlinks(directory)
	if err == nil && !filepath.IsAbs(root) {
		// The working directory's own path may have links too.
		var here string
		if here, err = os.Getwd(); err == nil {
			here, err = filepath.EvalSymlinks(here)
			root = filepath.Join(here, root)
		}
	}
	if err != nil {
		return nil, err
	}
	rules, err := rulesAt(root, ignoring)
	if err != nil {
		return nil, err
	}
	a := &Archive{root: root}
	if err = a.visit("", rules); err == nil && ignoring == RefuseGitIgnored && len(a.byGit) > 0 {
		err = undecidedError(a.byGit)
	}
	return a, err
}

func (a *Archive) visit(directory string, rules ignoreRules) error {
	children, err := os.ReadDir(filepath.Join(a.root, directory))
	if err != nil {
		return err
	}
	for _, child := range children {
		e := entry{name: path.Join(directory, child.Name()), start: a.end}
		file := filepath.Join(a.root, e.name)
		if rule, err := rules.ruleAgainst(file, child.IsDir()); err != nil {
			return err
		} else if rule != noRule {
			if rule == gitRule && child.IsDir() {
				a.byGit = append(a.byGit, e.name+"/")
			} else if rule == gitRule {
				a.byGit = append(a.byGit, e.name)
			}
			a.HasIgnored = a.HasIgnored || e.name != ".git"
			continue
		}
		info, err := child.Info()
		switch {
		case err != nil:
			return err
		case !utf8.ValidString(e.name) || strings.Contains(e.name, "\n"):
		case info.IsDir():
			e.name, e.kind, e.mode = e.name+"/", '5', 0o755
		case info.Mode().IsRegular():
			e.kind, e.mode, e.size = '0', int(Mode(info.Mode()&0o100 != 0)), info.Size()
		case info.Mode()&fs.ModeSymlink != 0:
			if e.link = a.linkInside(file); e.link != "" {
				e.kind, e.mode = '2', 0o777
			}
		}
		if e.kind == 0 {
			a.Skipped = append(a.Skipped, e.name)
			continue
		}
		a.HasFiles = a.HasFiles || !info.IsDir()
		if a.entries = append(a.entries, e); len(a.entries) > MaxEntries {
			return ErrTooManyEntries
		}
		if a.end += int64(len(e.header())) + padded(e.size); info.IsDir() {
			inner, err := rules.enter(file)
			if err == nil {
				err = a.visit(e.name, inner)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// Mode returns the permissions of a stored file. As in Git, only the executable bit counts.
func Mode(executable bool) fs.FileMode {
	if executable {
		return 0o755
	}
	return 0o644
}

// linkInside returns the shortest relative target of a link, or "" if the link is broken or leads out.
func (a *Archive) linkInside(link string) string {
	target, err := filepath.EvalSymlinks(link)
	if inside, _ := filepath.Rel(a.root, target); err != nil || !filepath.IsLocal(inside) || strings.Contains(target, "\n") {
		return ""
	}
	shortest, _ := filepath.Rel(filepath.Dir(link), target)
	return filepath.ToSlash(shortest)
}

// Size returns the archive's number of bytes.
func (a *Archive) Size() int64 { return a.end + 2*blockBytes }

// ReadAt implements [io.ReaderAt].
func (a *Archive) ReadAt(part []byte, offset int64) (int, error) {
	wanted := len(part)
	part = part[:max(0, min(int64(wanted), a.Size()-offset))]
	clear(part)
	end := offset + int64(len(part))
	first := sort.Search(len(a.entries), func(i int) bool { return a.entries[i].start > offset })
	for _, e := range a.entries[max(0, first-1):] {
		if e.start >= end {
			break
		}
		header := e.header()
		body := e.start + int64(len(header))
		if body > offset {
			copy(part[max(0, e.start-offset):], header[max(0, offset-e.start):])
		}
		if from, to := max(body, offset), min(end, body+e.size); from < to {
			if err := readPart(filepath.Join(a.root, e.name), part[from-offset:to-offset], from-body); err != nil {
				return 0, err
			}
		}
	}
	if len(part) < wanted {
		return len(part), io.EOF
	}
	return len(part), nil
}

func readPart(name string, part []byte, offset int64) error {
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	if _, err = file.ReadAt(part, offset); errors.Is(err, io.EOF) {
		return fmt.Errorf("%s has shrunk while it was read", name)
	}
	return err
}

// header does not use archive/tar, whose bytes differ in details, since equal content must have one checksum in every language.
func (e entry) header() []byte {
	return append(append(longText('K', e.link), longText('L', e.name)...), e.block()...)
}

func longText(kind byte, text string) []byte {
	if len(text) <= nameBytes {
		return nil
	}
	size := int64(len(text) + 1)
	content := make([]byte, padded(size))
	copy(content, text)
	return append(entry{name: "././@LongLink", kind: kind, size: size}.block(), content...)
}

func (e entry) block() []byte {
	block := make([]byte, blockBytes)
	copy(block[:nameBytes], e.name)
	copy(block[100:], fmt.Sprintf("%07o\x00%07o\x00%07o\x00%011o\x00%011o\x00%8s%c", e.mode, 0, 0, e.size, 0, "", e.kind))
	copy(block[157:157+nameBytes], e.link)
	copy(block[257:], "ustar  ")
	sum := 0
	for _, b := range block {
		sum += int(b)
	}
	copy(block[148:], fmt.Sprintf("%06o\x00", sum))
	return block
}

func padded(bytes int64) int64 { return (bytes + blockBytes - 1) / blockBytes * blockBytes }
