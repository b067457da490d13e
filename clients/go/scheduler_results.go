package tepui

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	pb "tepui.invalid/tepui/proto/tepui/v1"
)

const (
	maxCommitFailures = 8
	firstCommitPause  = 100 * time.Millisecond
)

type withResult = func(context.Context, *TaskResult) ([]Op, error)

// outcome is a result on its way to a call, whose channel has room for it.
type outcome struct {
	result *TaskResult
	err    error
	to     chan<- outcome
	// barrier is the number of the last step that was queued when the result came. A step up to it may have asked for an
	// earlier result, so this one waits for their answers.
	barrier uint64
}

// taskWatch is a task whose result the masters will send.
type taskWatch struct {
	waiters              []chan<- outcome
	committing, reported bool
}

// resultOrder hands results to the calls in the order of their commits. The Scheduler's mutex guards it.
type resultOrder struct {
	watches     map[string]*taskWatch
	withResults map[string]withResult
	held        []outcome
}

// watchAll queues its steps together, so that each one's result waits for the answers to all.
func (s *Scheduler) watchAll(ids []string, to chan<- outcome) error {
	steps := make([]*step, len(ids))
	for i, id := range ids {
		steps[i] = watchStep(id, func(answer *pb.StepAnswer) { s.watchAnswered(id, answer, to) })
		if _, err := encodeRequest(steps[i].SchedulerStep); err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, st := range steps {
		s.enqueue(st)
	}
	return nil
}

func watchStep(id string, onAnswer func(*pb.StepAnswer)) *step {
	return &step{SchedulerStep: &pb.SchedulerStep{Kind: &pb.SchedulerStep_Watch{Watch: id}}, onAnswer: onAnswer}
}

// commit stores an uncommitted result together with the program's operations, or fails the calls that wait for it.
func (s *Scheduler) commit(task *TaskResult, w *taskWatch, operations withResult) {
	ctx := s.masters.ctx
	for failures := 0; ; {
		commits := s.commits.Load()
		ops, err := operations(ctx, task)
		if err = cmp.Or(err, checkOps(ops)); err == nil {
			commit := &pb.SchedulerStep_Commit_{Commit: &pb.SchedulerStep_Commit{Id: task.Id, Operations: ops}}
			_, err = s.do(ctx, &pb.SchedulerStep{Kind: commit}, func(st *step) {
				st.onAnswer = func(answer *pb.StepAnswer) {
					if answer.Refusal == nil {
						s.commits.Add(1)
					}
				}
			})
		}
		if err == nil || ctx.Err() != nil {
			return
		}
		// Tasks that update one znode conflict, but each round lets one of them through.
		if !errors.Is(err, ErrBadVersion) || s.commits.Load() == commits {
			if failures++; failures < maxCommitFailures {
				message := fmt.Sprintf("WithResult of task %q has failed, and is tried again: %v", task.Id, err)
				s.reporter.notify(Notice{Kind: "trouble", ID: task.Id, Message: message, Err: err})
				sleep(ctx, firstCommitPause<<(failures-1))
			}
		}
		s.mu.Lock()
		if s.watches[task.Id] == w && failures == maxCommitFailures {
			e := newError(ErrResultPending, "WithResult of task %q has failed %d times, so its result stays open until a "+
				"replica commits it or the task is forgotten: %v", task.Id, failures, err)
			e.cause = err
			s.endWatch(task.Id, task, e)
			s.handOutResults()
		}
		isOver := s.watches[task.Id] != w
		if s.mu.Unlock(); isOver {
			return
		}
	}
}

// The following methods need the Scheduler's mutex.

// watchSubmission makes a submit step watch its task, if a call waits for the result or this process must commit it.
func (s *Scheduler) watchSubmission(st *step, operations withResult, to chan<- outcome) {
	submit := st.GetSubmit()
	shared, isShared := s.withResults[submit.Spec.Id]
	if isShared {
		operations = shared
	} else if operations != nil && submit.Spec.Id != "" {
		s.withResults[submit.Spec.Id] = operations
	}
	submit.WithResult, submit.Watch = operations != nil, operations != nil || to != nil
	st.onAnswer = func(answer *pb.StepAnswer) {
		if answer.Refusal != nil && operations != nil && !isShared {
			delete(s.withResults, submit.Spec.Id)
		} else if answer.Refusal == nil && submit.Watch {
			if operations != nil {
				s.withResults[answer.Id] = operations
			}
			s.watchAnswered(answer.Id, answer, to)
		}
	}
}

// watchAnswered adds a waiter, which may be nil. A call joins only here, so it never gets a result from before its step.
func (s *Scheduler) watchAnswered(id string, answer *pb.StepAnswer, to chan<- outcome) {
	if s.watches[id] == nil {
		s.watches[id] = &taskWatch{}
	}
	if to != nil {
		s.watches[id].waiters = append(s.watches[id].waiters, to)
	}
	if answer.Refusal != nil {
		s.endWatch(id, &TaskResult{Id: id}, refusalError(answer.Refusal, nil))
	} else if answer.Task != nil {
		s.taskEnded(answer.Task)
	}
}

// rewatches returns the steps that ask a new stream for the awaited results.
func (s *Scheduler) rewatches() (steps []*step) {
	for id := range s.watches {
		steps = append(steps, watchStep(id, func(answer *pb.StepAnswer) { s.watchAnswered(id, answer, nil) }))
	}
	return steps
}

func (s *Scheduler) taskEnded(task *TaskResult) {
	switch w, operations := s.watches[task.Id], s.withResults[task.Id]; {
	case w == nil:
	case task.Phase != Uncommitted && task.Error != nil:
		s.endWatch(task.Id, task, refusalError(task.Error, nil))
	case task.Phase != Uncommitted:
		s.endWatch(task.Id, task, nil)
	case operations != nil && !w.committing:
		w.committing = true
		go s.commit(task, w, operations)
	case operations == nil && !w.reported:
		w.reported = true
		message := fmt.Sprintf("task %q has ended, and its result waits for a replica that runs it with WithResult", task.Id)
		s.reporter.notify(Notice{Kind: "waiting", ID: task.Id, Message: message})
	}
}

func (s *Scheduler) endWatch(id string, task *TaskResult, err error) {
	for _, to := range s.watches[id].waiters {
		s.held = append(s.held, outcome{result: task, err: err, to: to, barrier: s.lastNumber})
	}
	delete(s.watches, id)
	delete(s.withResults, id)
}

func (s *Scheduler) handOutResults() {
	slices.SortStableFunc(s.held, func(a, b outcome) int { return cmp.Compare(a.result.Order, b.result.Order) })
	for len(s.held) > 0 && (len(s.steps) == 0 || s.steps[0].number > s.held[0].barrier) {
		s.held[0].to <- s.held[0]
		s.held[0], s.held = outcome{}, s.held[1:]
	}
}
