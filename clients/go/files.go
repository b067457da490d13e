package tepui

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"tepui.invalid/tepui/internal/archive"
	pb "tepui.invalid/tepui/proto/tepui/v1"
)

const (
	filePartBytes = 1 << 20
	// fileCallTimeout lets a master verify a large file before it answers.
	fileCallTimeout = 120 * time.Second
	// relayTimeout is longer than a master waits for an agent.
	relayTimeout  = 12 * time.Second
	parallelReads = 4
	// maxSetbacks is how often the masters may ask for bytes of an upload again.
	maxSetbacks = 20
)

// TransferOption changes an upload or a download.
type TransferOption func(*transfer)

// OnTransfer calls report after each part. Default: a line on standard error after a second, if that is a terminal.
func OnTransfer(report func(doneBytes, totalBytes int64)) TransferOption {
	return func(t *transfer) { t.report = report }
}

// Replace lets Download delete a directory that has other content.
func Replace() TransferOption { return func(t *transfer) { t.replace = true } }

// Choice is what Upload does with the files that Git ignores: [Send] or [Skip].
type Choice string

// The choices of [GitIgnored].
const (
	Send Choice = "send"
	Skip Choice = "skip"
)

// GitIgnored decides about the files of a directory that Git ignores, other than .env and caches such as node_modules.
// By default Upload fails and names them, unless .tepuiignore decides about each.
func GitIgnored(choice Choice) TransferOption { return func(t *transfer) { t.gitIgnored = choice } }

var ignoringFor = map[Choice]archive.Ignoring{"": archive.RefuseGitIgnored, Send: archive.SendGitIgnored, Skip: archive.SkipGitIgnored}

type transfer struct {
	ctx        context.Context
	masters    *masters
	report     func(doneBytes, totalBytes int64)
	replace    bool
	gitIgnored Choice
}

// Upload stores a file or a directory in the masters, for [Task.Inputs]. Of a directory it leaves out .git, .env and what
// .tepuiignore names; see also [GitIgnored]. Content that the team has stored before is not sent again.
func (s *Scheduler) Upload(ctx context.Context, path string, options ...TransferOption) (file *File, err error) {
	err = s.transfer(ctx, "upload", path, options, func(t *transfer) error {
		ignoring, isKnown := ignoringFor[t.gitIgnored]
		if !isKnown {
			return fmt.Errorf("GitIgnored takes tepui.Send or tepui.Skip, not %q", t.gitIgnored)
		}
		info, err := os.Stat(path)
		if err != nil {
			return err
		}
		if info.IsDir() {
			packed, err := archive.Pack(path, ignoring)
			if err != nil {
				return err
			}
			if packed.HasIgnored && !packed.HasFiles {
				return errors.New("ignore rules leave out all of its files; to send an ignored file, write !NAME in .tepuiignore")
			}
			if skipped := packed.Skipped; len(skipped) > 0 {
				s.reporter.notify(Notice{Kind: "skipped", Message: fmt.Sprintf("the upload of %q leaves out %d special files, unusual "+
					"names, or links that are broken or lead out, such as %q", path, len(skipped), skipped[0])})
			}
			file = &File{Size: uint64(packed.Size()), Directory: true}
			return t.send(packed, file)
		}
		if !info.Mode().IsRegular() {
			return errors.New("it is neither a file nor a directory")
		}
		content, err := os.Open(path)
		if err != nil {
			return err
		}
		defer content.Close()
		file = &File{Size: uint64(info.Size()), Executable: info.Mode()&0o100 != 0}
		return t.send(content, file)
	})
	if err != nil {
		return nil, err
	}
	return file, nil
}

// Download writes a stored file or directory to path, which appears only once it is whole and verified. It replaces a
// file. It replaces a directory with other content only with [Replace].
func (s *Scheduler) Download(ctx context.Context, file *File, path string, options ...TransferOption) error {
	return s.transfer(ctx, "download to", path, options, func(t *transfer) error {
		if file == nil || path == "" {
			return errors.New("the file is nil, or the path is empty; a result has only the Outputs that its Task names")
		}
		path, err := filepath.Abs(path)
		if err != nil {
			return err
		}
		existing, err := os.Stat(path)
		if err == nil && existing.IsDir() != file.Directory {
			return errors.New("a file cannot replace a directory, nor a directory a file; give the path that the download itself should have")
		}
		switch children, _ := os.ReadDir(path); {
		case len(children) == 0:
		case t.isCopy(path, file):
			return nil
		case holdsWorkingDirectory(path):
			return errors.New("that would delete the working directory; give the path that the download itself should have")
		case !t.replace:
			return errors.New("it is a directory with other content; delete it, or pass tepui.Replace()")
		}
		if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
			return err
		}
		scratch, err := os.MkdirTemp(filepath.Dir(path), ".tepui-download-")
		if err != nil {
			return err
		}
		defer os.RemoveAll(scratch)
		fresh, former := filepath.Join(scratch, "new"), filepath.Join(scratch, "old")
		if err := t.receive(file, fresh); err != nil {
			return err
		}
		if existing != nil && file.Directory {
			if err := os.Rename(path, former); err != nil { // Only a file can replace a file in one step.
				return err
			}
		}
		if err = os.Rename(fresh, path); err != nil {
			_ = os.Rename(former, path)
		}
		return err
	})
}

func holdsWorkingDirectory(directory string) bool {
	here, _ := os.Getwd()
	here, _ = filepath.EvalSymlinks(here)
	directory, _ = filepath.EvalSymlinks(directory)
	relative, err := filepath.Rel(directory, here)
	return err == nil && filepath.IsLocal(relative)
}

// Logs has the last MiB of a task's Stdout and Stderr, and says whether they are Truncated.
type Logs = pb.ReadLogsReply

// Logs returns the output of a task's latest attempt, for as long as its sandbox exists.
func (s *Scheduler) Logs(ctx context.Context, id string) (*Logs, error) {
	read := &pb.ReadLogsRequest{Scheduler: s.name(), Id: id}
	if _, err := encodeRequest(read); err != nil {
		return nil, err
	}
	ctx, ms, release := s.bulkCall(ctx)
	defer release()
	ctx, done := ms.limit(ctx)
	defer done()
	return request(ctx, ms, func(a *attempt) (*Logs, error) {
		a.watchdog.Reset(relayTimeout)
		return pb.NewRelayClient(a).ReadLogs(a.ctx, read)
	})
}

// bulkCall returns the context and the connections for a call that may be large. A call after the Scheduler's end
// connects anew, so that a program can read its results after Finish.
func (s *Scheduler) bulkCall(ctx context.Context) (_ context.Context, _ *masters, release func()) {
	if s.masters.ctx.Err() != nil {
		ms, _ := newMasters(s.masters.config)
		return ctx, ms, ms.disconnect
	}
	ctx, unlink := link(ctx, s.masters.ctx)
	return ctx, s.bulk, unlink
}

// transfer calls run, and gives the errors of the local file system a code.
func (s *Scheduler) transfer(ctx context.Context, verb, path string, options []TransferOption, run func(*transfer) error) error {
	ctx, ms, release := s.bulkCall(ctx)
	defer release()
	began := time.Now()
	defer showStatus("")
	t := &transfer{ctx: ctx, masters: ms, report: func(done, total int64) {
		if time.Since(began) > time.Second {
			showStatus(fmt.Sprintf("%s %q: %d of %d MiB", verb, filepath.Base(path), done>>20, total>>20))
		}
	}}
	for _, apply := range options {
		apply(t)
	}
	err := run(t)
	if _, isCoded := err.(*Error); err == nil || isCoded {
		return err
	}
	e := newError(ErrInvalidArgument, "cannot %s %q: %v", verb, path, err)
	if e.cause = err; errors.Is(err, archive.ErrTooManyEntries) {
		e.Code, e.Message = ErrTooLarge, e.Message+"; list what the tasks do not need in .tepuiignore"
	}
	return e
}

func (t *transfer) checksum(content io.ReaderAt, size int64) (string, error) {
	hash, part := sha256.New(), make([]byte, min(size, filePartBytes))
	for offset := int64(0); offset < size; offset += filePartBytes {
		data, err := readPart(content, part[:min(size-offset, filePartBytes)], offset)
		if err = cmp.Or(err, notDone(context.Cause(t.ctx))); err != nil {
			return "", err
		}
		hash.Write(data)
	}
	return hex.EncodeToString(hash.Sum(nil)), nil
}

func readPart(content io.ReaderAt, part []byte, offset int64) ([]byte, error) {
	_, err := content.ReadAt(part, offset)
	if err == io.EOF {
		err = errors.New("it has shrunk while it was read")
	}
	return part, err
}

func (t *transfer) isCopy(directory string, file *File) bool {
	packed, err := archive.Pack(directory, archive.IgnoreNothing)
	if err != nil || packed.Size() != int64(file.Size) {
		return false
	}
	sum, _ := t.checksum(packed, packed.Size())
	return sum == file.Sha256
}

// send stores the content, and sets the file's checksum.
func (t *transfer) send(content io.ReaderAt, file *File) (err error) {
	size := int64(file.Size)
	if file.Sha256, err = t.checksum(content, size); err != nil {
		return err
	}
	write, part := &pb.WriteFileRequest{Sha256: file.Sha256, Size: file.Size}, make([]byte, min(size, filePartBytes))
	for setbacks, first := 0, true; setbacks <= maxSetbacks; first = false {
		// The first call for a large file only asks what the masters have.
		if offset := int64(write.Offset); !first || size <= filePartBytes {
			if write.Data, err = readPart(content, part[:min(size-offset, filePartBytes)], offset); err != nil {
				return err
			}
		}
		reply, err := request(t.ctx, t.masters, func(a *attempt) (*pb.WriteFileReply, error) {
			a.watchdog.Reset(fileCallTimeout)
			return pb.NewFilesClient(a).WriteFile(a.ctx, write)
		})
		if err != nil {
			return err
		} else if reply.Complete {
			t.report(size, size)
			return nil
		} else if reply.Offset < write.Offset {
			setbacks++
		}
		write.Offset = min(reply.Offset, file.Size)
		t.report(int64(write.Offset), size)
	}
	return newError(ErrUnreachable, "the masters have lost parts of the upload %d times; try again when they are stable", maxSetbacks)
}

// receive writes the file to a path that does not exist, and verifies it.
func (t *transfer) receive(file *File, path string) (err error) {
	hash := sha256.New()
	content := io.TeeReader(&partReader{transfer: t, file: file}, hash)
	if !file.Directory {
		err = archive.WriteFile(content, path, file.Executable)
	} else if err = os.Mkdir(path, 0o755); err == nil {
		if err = archive.Unpack(content, path); err == nil {
			_, err = io.Copy(io.Discard, content)
		}
	}
	if err == nil && hex.EncodeToString(hash.Sum(nil)) != file.Sha256 {
		return errWrongContent
	}
	return err
}

var errWrongContent = errors.New("the stored bytes do not have the reference's size and checksum")

type filePart struct {
	data []byte
	err  error
}

// partReader reads a stored file in order, with several calls under way.
type partReader struct {
	*transfer
	file            *File
	part            bytes.Reader
	calls           []chan filePart
	asked, received uint64
}

func (r *partReader) Read(into []byte) (int, error) {
	if r.part.Len() > 0 {
		return r.part.Read(into)
	}
	// An empty file takes a call too, since the caller's team may not hold it.
	for ; len(r.calls) < parallelReads && r.asked < max(r.file.Size, 1); r.asked += filePartBytes {
		read, answer := &pb.ReadFileRequest{Sha256: r.file.Sha256, Offset: r.asked}, make(chan filePart, 1)
		r.calls = append(r.calls, answer)
		go func() {
			reply, err := request(r.ctx, r.masters, func(a *attempt) (*pb.ReadFileReply, error) {
				a.watchdog.Reset(fileCallTimeout)
				return pb.NewFilesClient(a).ReadFile(a.ctx, read)
			})
			answer <- filePart{reply.GetData(), err}
		}()
	}
	if len(r.calls) == 0 {
		return 0, io.EOF
	}
	next := <-r.calls[0]
	if r.calls = r.calls[1:]; next.err != nil {
		return 0, next.err
	} else if uint64(len(next.data)) != min(r.file.Size-r.received, filePartBytes) {
		return 0, errWrongContent
	}
	r.received += uint64(len(next.data))
	r.report(int64(r.received), int64(r.file.Size))
	r.part.Reset(next.data)
	return r.part.Read(into)
}
