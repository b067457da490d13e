package archive

import (
	"archive/tar"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// Unpack fills an empty directory that nobody else can write. Each entry goes into a directory that this call has made,
// and nothing is overwritten, so nothing is written through a link.
func Unpack(from io.Reader, directory string) error {
	reader, parents := tar.NewReader(from), map[string]bool{".": true}
	for count := 1; ; count++ {
		header, err := reader.Next()
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		} else if count > MaxEntries {
			return ErrTooManyEntries
		}
		name := strings.TrimSuffix(header.Name, "/")
		if !fs.ValidPath(name) || name == "." || !parents[path.Dir(name)] {
			return fmt.Errorf("the archive's entry %q is not in one of its directories", name)
		}
		switch file := filepath.Join(directory, name); {
		case header.Typeflag == tar.TypeDir:
			parents[name], err = true, os.Mkdir(file, 0o755)
		case header.Typeflag == tar.TypeReg:
			err = WriteFile(reader, file, header.Mode&0o100 != 0)
		case header.Typeflag == tar.TypeSymlink && staysInside(header.Linkname, strings.Count(name, "/")):
			err = os.Symlink(header.Linkname, file)
		default:
			err = fmt.Errorf("the archive's entry %q is no file, no directory, and no link that stays inside", name)
		}
		if err != nil {
			return err
		}
	}
}

// WriteFile creates a file that does not exist yet.
func WriteFile(from io.Reader, name string, executable bool) error {
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, Mode(executable))
	if err != nil {
		return err
	}
	if _, err = io.Copy(file, from); err != nil {
		file.Close()
		return err
	}
	return file.Close()
}

// staysInside accepts ".." only at a target's start, because after a name it could climb out through another link.
func staysInside(target string, depth int) bool {
	for rest := target + "/"; ; depth-- {
		if !strings.HasPrefix(rest, "../") {
			return depth >= 0 && (rest == "" || fs.ValidPath(strings.TrimSuffix(rest, "/")))
		}
		rest = rest[len("../"):]
	}
}
