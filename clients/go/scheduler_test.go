//go:build cluster

package tepui

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "tepui.invalid/tepui/proto/tepui/v1"
)

// replica starts a replica of the test's scheduler, and returns its notices too.
func replica(t *testing.T, options SchedulerOptions) (*Scheduler, chan Notice) {
	notices := make(chan Notice, 1000)
	options.Name, options.User, options.OnNotice = t.Name(), "nobody", func(notice Notice) { notices <- notice }
	s := must(StartScheduler(t.Context(), must(ConfigFromEnv()), options))
	t.Cleanup(func() { s.Remove(context.Background()) })
	return s, notices
}

func small(id, command string) Task { return Task{ID: id, Command: command, CPUs: 0.1, MemMB: 32} }

// unplaceable returns a task that waits until it is cancelled.
func unplaceable(id string) Task {
	task := small(id, "true")
	task.Constraints = []*Constraint{{Field: "hostname", Operator: "LIKE", Value: "nowhere"}}
	return task
}

func noticeOf(notices chan Notice, kind string) Notice {
	for {
		if notice := <-notices; notice.Kind == kind {
			return notice
		}
	}
}

func TestResultsComeInTheOrderOfTheirCommitsAcrossRequestsAndPages(t *testing.T) {
	s, _ := replica(t, SchedulerOptions{})
	ctx, ids := t.Context(), make([]string, 1100)
	var calls sync.WaitGroup
	for i := range ids {
		calls.Go(func() {
			ids[i] = must(s.Submit(ctx, unplaceable("")))
			must(0, s.Cancel(ctx, ids[i]))
		})
	}
	calls.Wait()
	var orders []uint64
	for result, err := range s.Results(ctx, ids...) {
		expect(t, err, ErrTaskFailed)
		orders = append(orders, result.Order)
	}
	must(0, s.Finish(ctx, 0))
	var listed []string
	for task, err := range s.Tasks(ctx, Failed) {
		listed = append(listed, must(task, err).Id)
	}
	if slices.Sort(ids); len(slices.Compact(orders)) != 1100 || !slices.IsSorted(orders) || !slices.Equal(listed, ids) {
		t.Fatalf("%d tasks are listed, and the results have the orders %v", len(listed), orders)
	}
}

func TestCallsThatListTheSameOutputsInAnotherOrderAreTwoTasks(t *testing.T) {
	s, _ := replica(t, SchedulerOptions{})
	first, second := unplaceable(""), unplaceable("")
	first.Outputs, second.Outputs = []string{"a", "b"}, []string{"b", "a"}
	if id := must(s.Submit(t.Context(), first)); id == must(s.Submit(t.Context(), second)) {
		t.Fatal(id)
	}
}

func TestACallThatWasGivenUpOrForgottenIsRepeatedUnderItsID(t *testing.T) {
	s, _ := replica(t, SchedulerOptions{})
	ctx, task := t.Context(), unplaceable("")
	waiting, giveUp := context.WithCancel(ctx)
	ended := make(chan error)
	go func() { ended <- errorOf(s.Run(waiting, task)) }()
	for replied := s.nextReply(); s.Counts().Waiting == 0; replied = s.nextReply() {
		<-replied
	}
	giveUp()
	expect(t, <-ended, context.Canceled)
	id := must(s.Submit(ctx, task))
	must(0, s.Cancel(ctx, id))
	must(0, s.Forget(ctx, id))
	if again, next := must(s.Submit(ctx, task)), must(s.Submit(ctx, task)); again != id || next != id+"-1" {
		t.Fatal(id, again, next)
	}
}

func TestACancelOrForgetSharesARequestOnlyWithStepsForOtherIDs(t *testing.T) {
	submit := func(id string) *step {
		return &step{SchedulerStep: &pb.SchedulerStep{Kind: &pb.SchedulerStep_Submit_{Submit: &pb.SchedulerStep_Submit{Spec: &pb.ScheduledTask{Id: id}}}}}
	}
	forget := &step{SchedulerStep: &pb.SchedulerStep{Kind: &pb.SchedulerStep_Forget{Forget: "a"}}}
	cancel := &step{SchedulerStep: &pb.SchedulerStep{Kind: &pb.SchedulerStep_Cancel{Cancel: "a"}}}
	for _, steps := range [][]*step{
		{submit("b"), submit("a"), forget}, {cancel, submit("b"), submit("a")}, {forget, submit("b"), submit("")}, {submit(""), submit(""), cancel},
	} {
		if batch := nextBatch(steps); len(batch) != 2 {
			t.Fatal(batch)
		}
	}
}

func TestConflictingWithResultsEachCommitOnce(t *testing.T) {
	s, _ := replica(t, SchedulerOptions{})
	ctx, path := t.Context(), s.DataPath()+"/count"
	must(s.Tree.Put(ctx, path, []byte("0")))
	for i := range 40 {
		task := unplaceable(strconv.Itoa(i))
		task.WithResult = func(ctx context.Context, _ *TaskResult) ([]Op, error) {
			count := must(s.Tree.Get(ctx, path))
			return []Op{SetOp(path, fmt.Append(nil, must(strconv.Atoi(string(count.Data)))+1), IfVersion(count.Stat.Version))}, nil
		}
		must(s.Submit(ctx, task))
	}
	for i := range 40 {
		go s.Cancel(ctx, strconv.Itoa(i))
	}
	must(0, s.Finish(ctx, 0))
	tree, _ := open(t, must(ConfigFromEnv()))
	if count := string(must(tree.Get(ctx, path)).Data); count != "40" {
		t.Fatal(count)
	}
}

func TestAWithResultThatAlwaysFailsEndsRunAndLeavesTheResultOpen(t *testing.T) {
	t.Parallel()
	s, notices := replica(t, SchedulerOptions{})
	var calls atomic.Int32
	task, broken := small("task", "true"), errors.New("broken")
	task.WithResult = func(context.Context, *TaskResult) ([]Op, error) { calls.Add(1); return nil, broken }
	expect(t, errorOf(s.Run(t.Context(), task)), broken, ErrResultPending)
	if notice := noticeOf(notices, "trouble"); calls.Load() != 8 || notice.Err != broken {
		t.Fatalf("%d calls, and the notice %v", calls.Load(), notice)
	}
	expect(t, s.Finish(t.Context(), 0), ErrResultPending)
	must(0, s.Forget(t.Context(), "task"))
	must(0, s.Finish(t.Context(), 0))
}

func TestTheFenceIsInvisibleUntilAnotherReplicaIsActive(t *testing.T) {
	s, _ := replica(t, SchedulerOptions{})
	ctx, path := t.Context(), s.DataPath()+"/value"
	if results := must(s.Tree.Transact(ctx, PutOp(path, nil))).Results; len(results) != 1 || results[0].Path != path {
		t.Fatal(results)
	}
	if _, err := s.Tree.Transact(ctx, PutOp(path, nil), CreateOp(path, nil)); asError(err).Operation != 1 {
		t.Fatalf("%#v", err)
	}
	// A Tree that outlives its replica stands for a write that is under way when the replica is deposed.
	late, _ := open(t, must(ConfigFromEnv()))
	late.fence.Store(must(s.Fence()))
	s.Close()
	replica(t, SchedulerOptions{})
	expect(t, errorOf(late.Put(ctx, path, nil)), ErrFenced, ErrNotDone)
	expect(t, late.DeleteAll(ctx, path), ErrFenced, ErrNotDone)
	expect(t, s.Remove(ctx), ErrFenced, ErrNotDone)
}

func TestAStandbyIsToldThatItWaitsAndCloseThatTasksGoOn(t *testing.T) {
	progress := make(chan Counts, 100)
	first, notices := replica(t, SchedulerOptions{OnProgress: func(counts Counts) { progress <- counts }})
	waiting := make(chan error)
	go func() { waiting <- errorOf(first.Run(t.Context(), unplaceable("task"))) }()
	if counts := <-progress; counts != (Counts{Waiting: 1}) {
		t.Fatal(counts)
	}
	standby := make(chan Notice, 100)
	options := SchedulerOptions{Name: t.Name(), OnNotice: func(notice Notice) {
		if standby <- notice; notice.Kind == "standby" {
			first.Close()
		}
	}}
	second := must(StartScheduler(t.Context(), must(ConfigFromEnv()), options))
	defer second.Remove(t.Context())
	noticeOf(standby, "active")
	expect(t, <-waiting, ErrClosed, ErrOutcomeUnknown)
	if notice := noticeOf(notices, "detached"); !strings.HasSuffix(notice.Message, "tepui schedulers cancel "+t.Name()+" --all") || first.Err() != nil {
		t.Fatal(notice, first.Err())
	}
}

func TestARefusedStartFailsAndLeavesNoScheduler(t *testing.T) {
	config := must(ConfigFromEnv())
	expect(t, errorOf(StartScheduler(t.Context(), config, SchedulerOptions{})), ErrInvalidArgument, ErrNotDone)
	expect(t, errorOf(StartScheduler(t.Context(), config, SchedulerOptions{Name: t.Name(), LostAfter: 30})), ErrInvalidArgument)
	config.Token = func() (string, error) { return os.Getenv("READER_TOKEN"), nil }
	expect(t, errorOf(StartScheduler(t.Context(), config, SchedulerOptions{Name: t.Name()})), ErrPermissionDenied, ErrNotDone)
	bob := SchedulerOptions{Name: t.Name(), Principal: "bob"}
	expect(t, errorOf(ConnectScheduler(t.Context(), must(ConfigFromEnv()), bob)), Code("UNKNOWN_SCHEDULER"))
}

func TestBadTasksFailAloneAsNotDone(t *testing.T) {
	s, _ := replica(t, SchedulerOptions{})
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	expect(t, errorOf(s.Run(ended, small("", "true"))), context.Canceled, ErrNotDone)
	for _, task := range []Task{small("\xff", "true"), {Command: "true", Timeout: 60}, {Command: "true", WithLaunch: []Op{nil}}, {}} {
		expect(t, errorOf(s.Run(t.Context(), task)), ErrInvalidArgument, ErrNotDone)
	}
	expect(t, errorOf(s.First(t.Context())), ErrInvalidArgument)
	expect(t, errorOf(s.Upload(t.Context(), filepath.Join(t.TempDir(), "missing"))), os.ErrNotExist, ErrNotDone)
	expect(t, s.Download(t.Context(), nil, "file"), ErrInvalidArgument)
	slow := small("", "sleep 600")
	slow.Timeout, slow.KillGrace = 100*time.Millisecond, time.Second
	if result, err := s.Run(t.Context(), slow); !errors.Is(err, ErrTaskFailed) || result.Reason != "REASON_MAX_COMPLETION_TIME_REACHED" {
		t.Fatal(result, err)
	}
}

func TestDownloadVerifiesTheFile(t *testing.T) {
	s, _ := replica(t, SchedulerOptions{})
	ctx, source, parent := t.Context(), filepath.Join(t.TempDir(), "file"), t.TempDir()
	target := filepath.Join(parent, "target")
	for _, size := range []int{2 * filePartBytes, 0} {
		must(0, os.WriteFile(source, make([]byte, size), 0o644))
		file := must(s.Upload(ctx, source))
		expect(t, s.Download(ctx, &File{Sha256: file.Sha256, Size: filePartBytes}, target), errWrongContent)
		reported := int64(-1)
		must(0, s.Download(ctx, file, target, OnTransfer(func(done, _ int64) { reported = done })))
		if len(must(os.ReadFile(target))) != size || reported != int64(size) || len(must(os.ReadDir(parent))) != 1 {
			t.Fatalf("%d of %d bytes were reported, and the directory has %v", reported, size, must(os.ReadDir(parent)))
		}
	}
}

func TestDownloadReplacesADirectoryOnlyIfAskedAndNeverTheWorkingDirectory(t *testing.T) {
	s, _ := replica(t, SchedulerOptions{})
	ctx, source, project := t.Context(), t.TempDir(), t.TempDir()
	must(0, os.WriteFile(filepath.Join(source, "a"), nil, 0o644))
	directory, file := must(s.Upload(ctx, source)), must(s.Upload(ctx, filepath.Join(source, "a")))
	must(0, os.MkdirAll(filepath.Join(project, "src", "out", "old"), 0o755))
	t.Chdir(filepath.Join(project, "src"))
	for _, err := range []error{
		s.Download(ctx, directory, "out"), s.Download(ctx, file, "out", Replace()),
		s.Download(ctx, directory, ".", Replace()), s.Download(ctx, directory, "..", Replace()),
	} {
		expect(t, err, ErrInvalidArgument)
	}
	must(os.Stat("out/old"))
	must(0, s.Download(ctx, directory, "out", Replace()))
	if children := must(os.ReadDir("out")); len(children) != 1 || children[0].Name() != "a" {
		t.Fatal(children)
	}
	must(0, os.WriteFile(filepath.Join(source, ".gitignore"), []byte("*"), 0o644))
	for _, choice := range []Choice{"", Skip, "yes"} {
		expect(t, errorOf(s.Upload(ctx, source, GitIgnored(choice))), ErrInvalidArgument)
	}
	expect(t, errorOf(s.Upload(ctx, source, GitIgnored(Send))), nil)
}
