package tepui

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"iter"
	"os/user"
	"sync"
	"sync/atomic"
	"time"

	pb "tepui.invalid/tepui/proto/tepui/v1"
)

// Scheduler is a client of a durable queue of tasks, which the masters place, retry and keep the results of. [Scheduler.Run]
// is idempotent by id, so a program recovers by starting again from its first line.
//
// Its calls on tasks wait through any outage, until their context or the Scheduler ends. That does not cancel a task.
type Scheduler struct {
	// Tree is for the program's own znodes, and closes with the Scheduler. A replica's persistent writes through it fail
	// with [ErrFenced] once another replica has been active.
	Tree *Tree

	masters         *masters // its context ends with the Scheduler
	bulk            *masters // has connections of its own, so that files delay no keep-alive
	reporter        *reporter
	occurrences     *occurrences
	started, closed chan struct{}
	summary         atomic.Pointer[pb.SchedulerSummary]
	commits         atomic.Uint64 // counts the successful commits of WithResult's operations
	removing        atomic.Bool
	keepsRuns       atomic.Bool   // whether all masters know runs
	earlierResults  atomic.Uint64 // counts the calls that have got a result of an earlier run

	mu   sync.Mutex
	open *pb.AttachRequest_Open
	stepQueue
	resultOrder
	grant *Grant // the latest one, which may be lost
}

// StartScheduler starts a replica, and returns once it is the active one. It keeps trying while the masters are
// unreachable. ctx limits only this wait.
func StartScheduler(ctx context.Context, config Config, options SchedulerOptions) (*Scheduler, error) {
	return newScheduler(ctx, config, options, rand.Text())
}

// ConnectScheduler returns a Scheduler that is no replica and holds no election, for programs that only submit or read.
func ConnectScheduler(ctx context.Context, config Config, options SchedulerOptions) (*Scheduler, error) {
	return newScheduler(ctx, config, options, "")
}

func newScheduler(ctx context.Context, config Config, options SchedulerOptions, replicaID string) (*Scheduler, error) {
	settings, err := options.settings()
	open := &pb.AttachRequest_Open{Scheduler: &pb.SchedulerName{Name: options.Name}, Settings: settings, ReplicaId: replicaID, User: options.User}
	if replicaID != "" {
		open.Run = options.runName()
	} else if options.Run != "" {
		return nil, newError(ErrInvalidArgument, "only a replica has a Run; use StartScheduler instead of ConnectScheduler")
	}
	if options.Principal != "" {
		open.Scheduler.Principal = &options.Principal
	}
	if me, err := user.Current(); err == nil {
		open.ProcessUser = me.Username
	}
	if _, invalid := encodeRequest(open); cmp.Or(err, invalid) != nil {
		return nil, cmp.Or(err, invalid)
	}
	tree, err := NewTree(config)
	if err != nil {
		return nil, err
	}
	bulk, _ := newMasters(config)
	s := &Scheduler{
		Tree: tree, masters: tree.masters, bulk: bulk, reporter: startReporter(options), open: open,
		started: make(chan struct{}), closed: make(chan struct{}), occurrences: newOccurrences(),
		stepQueue:   stepQueue{sendable: make(chan struct{}, 1), replied: make(chan struct{})},
		resultOrder: resultOrder{watches: map[string]*taskWatch{}, withResults: map[string]withResult{}},
	}
	if replicaID != "" {
		go s.campaign(options.ReplicaName, s.replied)
	}
	go s.run()
	if _, err := receive(ctx, s, s.started); err != nil {
		s.Close()
		return nil, notDone(err)
	}
	return s, nil
}

// Run submits a task and waits for its result. If the id is known, it joins that task or returns the stored result, a
// failure too. With [ErrTaskFailed] it also returns the result.
func (s *Scheduler) Run(ctx context.Context, task Task) (*TaskResult, error) {
	results := make(chan outcome, 1)
	var got outcome
	id, taken, err := s.submit(ctx, task, results)
	if err == nil {
		got, err = receive(ctx, s, results)
	}
	s.occurrences.settle(taken, id, err != nil && ctx.Err() != nil)
	return got.result, cmp.Or(err, got.err)
}

// Submit returns the task's id once the masters have stored the task. It then runs whether or not a program does.
func (s *Scheduler) Submit(ctx context.Context, task Task) (string, error) {
	id, taken, err := s.submit(ctx, task, nil)
	s.occurrences.settle(taken, id, err != nil && ctx.Err() != nil)
	return id, err
}

func (s *Scheduler) submit(ctx context.Context, task Task, results chan<- outcome) (id string, taken *occurrence, err error) {
	if err := cmp.Or(checkOps(task.WithLaunch), checkDurations("Timeout and KillGrace", task.Timeout, task.KillGrace)); err != nil {
		return "", nil, err
	}
	if task.Reuse != nil && !*task.Reuse && !s.keepsRuns.Load() {
		return "", nil, runsUnsupported("Reuse")
	}
	spec, identity := task.spec()
	submit := &pb.SchedulerStep_Submit{Spec: spec, WithLaunch: task.WithLaunch}
	id, err = s.do(ctx, &pb.SchedulerStep{Kind: &pb.SchedulerStep_Submit_{Submit: submit}}, func(st *step) {
		submit := st.GetSubmit()
		if task.ID == "" && s.open.ReplicaId == "" {
			submit.Spec.Id = rand.Text()
		} else if task.ID == "" {
			taken = s.occurrences.next(identity)
			submit.Occurrence = taken.number
		}
		s.watchSubmission(st, task.WithResult, results)
	})
	return id, taken, err
}

// Result waits for the result of a task that any program has submitted. It fails with [ErrUnknownTask] if there is none.
func (s *Scheduler) Result(ctx context.Context, id string) (*TaskResult, error) {
	return s.First(ctx, id)
}

// First returns the result that was committed first among these tasks, a failure too. A replay gets the same one.
func (s *Scheduler) First(ctx context.Context, ids ...string) (*TaskResult, error) {
	for result, err := range s.Results(ctx, ids...) {
		return result, err
	}
	return nil, newError(ErrInvalidArgument, "First needs the id of a task")
}

// Results yields what [Scheduler.Result] returns for each id, in the order of the results' commits, which is the same on a
// replay. It goes on after a failed task. If ctx or the Scheduler ends, it yields that error without a result, and stops.
func (s *Scheduler) Results(ctx context.Context, ids ...string) iter.Seq2[*TaskResult, error] {
	return func(yield func(*TaskResult, error) bool) {
		results := make(chan outcome, len(ids))
		if err := s.watchAll(ids, results); err != nil {
			yield(nil, err)
			return
		}
		for range ids {
			got, err := receive(ctx, s, results)
			if !yield(got.result, cmp.Or(err, got.err)) || err != nil {
				return
			}
		}
	}
}

// Cancel takes a task out of the queue or kills its attempt, and lets no retry follow. It does nothing to a task that has ended.
func (s *Scheduler) Cancel(ctx context.Context, id string) error {
	_, err := s.do(ctx, &pb.SchedulerStep{Kind: &pb.SchedulerStep_Cancel{Cancel: id}}, nil)
	return err
}

// Forget deletes an ended task, so that its id can run again. It fails with [ErrNotEmpty] while the task waits or runs.
func (s *Scheduler) Forget(ctx context.Context, id string) error {
	_, err := s.do(ctx, &pb.SchedulerStep{Kind: &pb.SchedulerStep_Forget{Forget: id}}, nil)
	if err == nil {
		s.occurrences.forgotten(id)
	}
	return err
}

// Tasks yields the tasks in these phases, by default all, in the order of their ids. They have no Value and no Stderr.
func (s *Scheduler) Tasks(ctx context.Context, phases ...Phase) iter.Seq2[*TaskResult, error] {
	return func(yield func(*TaskResult, error) bool) {
		ctx, ms, release := s.bulkCall(ctx)
		defer release()
		for list := (&pb.ListScheduledTasksRequest{Scheduler: s.name(), Phases: phases}); ; {
			ctx, done := ms.limit(ctx)
			page, err := request(ctx, ms, func(a *attempt) (*pb.ListScheduledTasksReply, error) {
				return pb.NewSchedulersClient(a).ListScheduledTasks(a.ctx, list)
			})
			if done(); err != nil {
				yield(nil, err)
			}
			for _, task := range page.GetItems() {
				if !yield(task, nil) {
					return
				}
			}
			if list.After = page.GetNext(); list.After == "" {
				return
			}
		}
	}
}

// Finish waits until every task has a result, marks the scheduler as finished, and closes the Scheduler. The results stay
// for the retention, or for ever if that is 0. Call it after the goroutines that submit tasks have ended. It fails with
// [ErrResultPending] if a result waits for a WithResult that this replica does not have.
func (s *Scheduler) Finish(ctx context.Context, retention time.Duration) error {
	if err := checkDurations("the retention", retention); err != nil {
		return err
	}
	finish := &pb.SchedulerStep_Finish{RetentionMs: uint64(retention.Milliseconds())}
	for noticeAt := time.Now().Add(2 * time.Second); ; {
		s.mu.Lock()
		counts, isIdle, asked := s.Counts(), len(s.steps)+len(s.withResults) == 0, len(s.watches)
		replied := s.replied
		s.mu.Unlock()
		open := counts.Waiting + counts.Running
		if isIdle && open == 0 {
			_, err := s.do(ctx, &pb.SchedulerStep{Kind: &pb.SchedulerStep_Finish_{Finish: finish}}, nil)
			if err == nil {
				s.Close()
			}
			if !errors.Is(err, ErrNotEmpty) {
				return err
			}
			replied = s.nextReply()
		} else if open > asked && !noticeAt.IsZero() && time.Now().After(noticeAt) {
			noticeAt = time.Time{}
			s.reporter.notify(Notice{Kind: "waiting", Message: fmt.Sprintf("Finish waits for %d tasks that this program has not asked for; "+
				"to cancel them, run: %s", open-asked, s.reporter.cancelCommand())})
		}
		if _, err := receive(ctx, s, replied); err != nil {
			return err
		}
	}
}

// Remove kills the scheduler's tasks, deletes its results and its DataPath, ends its replicas, and closes the Scheduler. It
// also works after Finish. It fails with [ErrFenced] if another replica has taken this one's place.
func (s *Scheduler) Remove(ctx context.Context) error {
	summary := s.summary.Load()
	remove := &pb.RemoveSchedulerRequest{Name: summary.Name, Principal: &summary.Principal, Czxid: summary.Czxid}
	if s.mu.Lock(); s.grant != nil && !s.IsFinished() {
		remove.Fence = &pb.Fence{Contender: s.grant.Path, Token: s.grant.Token}
	}
	s.mu.Unlock()
	ms, _ := newMasters(s.masters.config) // The Scheduler's own connections close when it ends.
	defer ms.disconnect()
	ctx, done := ms.limit(ctx)
	defer done()
	s.removing.Store(true)
	_, err := change(ctx, ms, func(a *attempt) (*pb.RemoveSchedulerReply, error) {
		return pb.NewSchedulersClient(a).RemoveScheduler(a.ctx, remove)
	})
	if s.removing.Store(err == nil); err == nil {
		s.Close()
	}
	return err
}

// Close ends the Scheduler, so that a standby takes over. The tasks go on. Calls that still wait fail with [ErrClosed].
func (s *Scheduler) Close() {
	s.masters.end(ErrClosed)
	<-s.closed
}

// Done is closed when the Scheduler has ended.
func (s *Scheduler) Done() <-chan struct{} { return s.closed }

// Err returns what has ended the Scheduler, such as [ErrFenced]. It is nil before that, and after Finish, Remove or Close.
func (s *Scheduler) Err() error {
	if err := context.Cause(s.masters.ctx); err != ErrClosed && !s.removing.Load() {
		return err
	}
	return nil
}

// IsFinished returns whether the scheduler has finished. A replica then replays, and should skip its own writes.
func (s *Scheduler) IsFinished() bool { return s.summary.Load().GetState() == "finished" }

// DataPath returns a znode for the program's own data, which is private to its team and is removed with the scheduler.
func (s *Scheduler) DataPath() string { return s.summary.Load().Path + "/data" }

// FrameworkID returns the id of the scheduler's framework.
func (s *Scheduler) FrameworkID() string { return s.summary.Load().FrameworkId }

// Counts returns the latest numbers of tasks.
func (s *Scheduler) Counts() Counts {
	p := s.summary.Load().GetProgress()
	running := p.GetRunning() - p.GetUncommitted() // The masters count an uncommitted task as running too.
	return Counts{int(p.GetWaiting()), int(running), int(p.GetUncommitted()), int(p.GetSucceeded()), int(p.GetFailed())}
}

// Fence returns the check with which the Scheduler's Tree begins its writes, for transactions through another client.
func (s *Scheduler) Fence() (Op, error) {
	if fence := s.Tree.fence.Load(); fence != nil && !s.IsFinished() {
		return fence, nil
	}
	return nil, newError(ErrFenced, "only a replica of a scheduler that has not finished has a fence")
}

func (s *Scheduler) name() *pb.SchedulerName {
	summary := s.summary.Load()
	return &pb.SchedulerName{Name: summary.Name, Principal: &summary.Principal, Id: summary.Id}
}

func runsUnsupported(option string) error {
	return newError("UNSUPPORTED", "%s needs masters of release 0.7.0 or later; upgrade all masters first", option)
}

// receive waits for a value, and prefers it to the end of ctx or of the Scheduler. Tasks outlive both, so the outcome is
// then unknown.
func receive[T any](ctx context.Context, s *Scheduler, values <-chan T) (value T, err error) {
	select {
	case value = <-values:
		return value, nil
	case <-ctx.Done():
		err = interrupted(context.Cause(ctx), nil, true)
	case <-s.masters.ctx.Done():
		err = interrupted(context.Cause(s.masters.ctx), nil, true)
	}
	select {
	case value = <-values:
		return value, nil
	default:
		return value, err
	}
}
