package tepui

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	pb "tepui.invalid/tepui/proto/tepui/v1"
)

const (
	maxSteps      = 500
	maxStepBytes  = 2 << 20
	attachSilence = 5 * time.Second
)

// step is a request that is sent on each stream until it has its answer.
type step struct {
	*pb.SchedulerStep
	// number rises along the queue. It is 0 for a step that restores a stream's state, and goes with that stream.
	number uint64
	// onAnswer is called with the Scheduler's mutex, and may be nil.
	onAnswer func(*pb.StepAnswer)
	answer   chan *pb.StepAnswer
}

// stepQueue holds the unanswered steps. The Scheduler's mutex guards it.
type stepQueue struct {
	steps                 []*step
	inFlight              int
	lastNumber, seenIndex uint64
	sendable              chan struct{} // wakes the sender
	replied               chan struct{} // is closed and replaced after each reply
}

// do queues a step, and waits for the id in its answer. prepare is called with the mutex, and may be nil.
func (s *Scheduler) do(ctx context.Context, request *pb.SchedulerStep, prepare func(*step)) (string, error) {
	if _, err := encodeRequest(request); cmp.Or(err, context.Cause(ctx)) != nil {
		return "", notDone(cmp.Or(err, context.Cause(ctx)))
	}
	// The step may outlive this call, after which the program may change its maps and slices.
	st := &step{SchedulerStep: proto.CloneOf(request), answer: make(chan *pb.StepAnswer, 1)}
	if s.mu.Lock(); prepare != nil {
		prepare(st)
	}
	s.enqueue(st)
	s.mu.Unlock()
	answer, err := receive(ctx, s, st.answer)
	if answer.GetRefusal() != nil {
		return "", refusalError(answer.Refusal, answer.FailedOperation)
	}
	return answer.GetId(), err
}

func (s *Scheduler) nextReply() chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.replied
}

// run keeps a stream open until the Scheduler ends, and then closes the Tree.
func (s *Scheduler) run() {
	heardAt := time.Now()
	attach := func(a *attempt) error {
		err := s.attach(a, &heardAt)
		if time.Since(heardAt) > 2*attachSilence && err.retry == pb.Refusal_SAME_REQUEST && s.masters.ctx.Err() == nil {
			s.reporter.notifyState(Notice{Kind: "trouble", Message: "no master serves this program, which keeps trying: " + err.Message, Err: asError(err)})
		}
		return err
	}
	err := s.masters.follow(s.masters.ctx, attach)
	for s.open.ReplicaId != "" && errors.Is(err, context.DeadlineExceeded) {
		err = s.masters.follow(s.masters.ctx, attach)
	}
	s.masters.end(err)
	_ = s.Tree.Close()
	s.bulk.disconnect()
	if c := s.Counts(); c.Waiting+c.Running > 0 && isClosed(s.started) && s.Err() == nil && !s.removing.Load() {
		s.reporter.notifyOpenTasks(c.Waiting + c.Running)
	}
	if count := s.earlierResults.Load(); count > 0 {
		s.reporter.notifyEarlierResults(count)
	}
	s.reporter.stop()
	close(s.closed)
}

// attach reads one stream until it breaks.
func (s *Scheduler) attach(a *attempt, heardAt *time.Time) *Error {
	stream, err := pb.NewSchedulersClient(a).Attach(a.ctx)
	if err != nil {
		return asError(err)
	}
	s.mu.Lock()
	open := proto.CloneOf(s.open)
	s.steps, s.inFlight = slices.Concat(s.activation(), s.rewatches(), slices.DeleteFunc(s.steps, func(st *step) bool { return st.number == 0 })), 0
	s.mu.Unlock()
	_ = stream.Send(&pb.AttachRequest{Open: open})
	for first := true; ; first = false {
		reply, err := stream.Recv()
		if err != nil {
			e := asError(err)
			if e.retry == pb.Refusal_NEW_REQUEST {
				e.retry = pb.Refusal_SAME_REQUEST // Steps have no sequence number.
			}
			return e
		}
		a.served()
		a.watchdog.Reset(attachSilence)
		*heardAt = time.Now()
		if s.handle(reply); first {
			go s.send(a.ctx, stream)
		}
	}
}

// send keeps one request in flight, with the steps that have gathered meanwhile.
func (s *Scheduler) send(ctx context.Context, stream pb.Schedulers_AttachClient) {
	for {
		s.mu.Lock()
		request := &pb.AttachRequest{SeenIndex: s.seenIndex}
		if ctx.Err() == nil && s.inFlight == 0 {
			request.Steps = nextBatch(s.steps)
			s.inFlight = len(request.Steps)
		}
		s.mu.Unlock()
		if len(request.Steps) > 0 {
			_ = stream.Send(request)
		}
		select {
		case <-s.sendable:
		case <-ctx.Done():
			signal(s.sendable) // This sender may have taken a signal that was meant for the next stream's.
			return
		}
	}
}

// nextBatch returns the steps of one request. A cancel or forget shares it only with steps that name other ids, because
// the request may be applied twice.
func nextBatch(steps []*step) (batch []*pb.SchedulerStep) {
	bytes, takesBack, ids := 0, false, map[string]bool{}
	for _, st := range steps {
		takenBack := cmp.Or(st.GetCancel(), st.GetForget())
		id := cmp.Or(takenBack, st.GetSubmit().GetSpec().GetId(), st.GetWatch(), st.GetCommit().GetId())
		bytes, takesBack = bytes+proto.Size(st.SchedulerStep), takesBack || takenBack != ""
		mayBeSameTask := ids[id] || ids[""] || id == ""
		if len(batch) == maxSteps || (len(batch) > 0 && (bytes > maxStepBytes || (takesBack && mayBeSameTask))) {
			break
		}
		batch, ids[id] = append(batch, st.SchedulerStep), true
	}
	return batch
}

func (s *Scheduler) handle(reply *pb.AttachReply) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.summary.Store(reply.Scheduler)
	s.open.Scheduler, s.seenIndex = s.name(), max(s.seenIndex, reply.Index)
	if reply.KeepsRuns {
		s.keepsRuns.Store(true)
	} else if s.reporter.options.Run != "" && !s.keepsRuns.Load() {
		s.masters.end(runsUnsupported("Run"))
	}
	for _, task := range reply.Tasks {
		s.taskEnded(task)
	}
	for _, answer := range reply.Answers[:min(len(reply.Answers), s.inFlight)] {
		if answer.GetEarlierRun() {
			s.earlierResults.Add(1)
		}
		st := s.steps[0]
		if s.steps[0], s.steps, s.inFlight = nil, s.steps[1:], s.inFlight-1; st.onAnswer != nil {
			st.onAnswer(answer)
		}
		if st.answer != nil {
			st.answer <- answer
		}
	}
	if !isClosed(s.started) && (s.open.ReplicaId == "" || s.Tree.fence.Load() != nil) {
		s.open.SinceIndex = reply.Index
		close(s.started)
	}
	s.handOutResults()
	for _, notice := range reply.Notices {
		s.reporter.notify(Notice{Kind: notice.Kind, ID: notice.Id, Message: notice.Message})
	}
	if isClosed(s.started) {
		s.reporter.serving(s.Counts(), s.grant == nil || s.grant.Context().Err() == nil)
	}
	close(s.replied)
	s.replied = make(chan struct{})
	signal(s.sendable)
}

// campaign keeps this replica in the election. Each round waits for a reply, because a contender would create the znodes
// of a scheduler that was removed during an outage.
func (s *Scheduler) campaign(name string, replied <-chan struct{}) {
	ctx := s.masters.ctx
	host, _ := os.Hostname()
	value := []byte(cmp.Or(name, fmt.Sprintf("%s:%d", host, os.Getpid())))
	for ; ; replied = s.nextReply() {
		if _, err := receive(ctx, s, replied); err != nil || ctx.Err() != nil {
			return
		}
		grant, err := s.Tree.campaignInOneSession(ctx, s.summary.Load().Path+"/lock", value, func() {
			s.reporter.notifyState(Notice{Kind: "standby", Message: "another replica is active, so this one is a standby"})
		})
		if err != nil {
			if e := asError(err); e.isDenial() || slices.Contains([]Code{"NO_AUTH", ErrInvalidArgument, ErrTooLarge}, e.Code) {
				s.masters.end(err)
			}
			continue
		}
		s.mu.Lock()
		s.grant = grant
		s.steps = slices.Insert(s.steps, s.inFlight, s.activation()...)
		s.mu.Unlock()
		signal(s.sendable)
		<-grant.Context().Done()
		// The masters keep a lost session for another timeout, and this replica would wait behind its own contender.
		_, _ = s.Tree.commit(ctx, nil, s.masters.deadline(), []Op{grant.Fence(), DeleteOp(grant.Path, AnyVersion)})
	}
}

// The following methods need the Scheduler's mutex.

func (s *Scheduler) enqueue(st *step) {
	s.lastNumber++
	st.number, s.steps = s.lastNumber, append(s.steps, st)
	signal(s.sendable)
}

// activation returns the step that makes this replica the active one, if it leads the election.
func (s *Scheduler) activation() []*step {
	grant := s.grant
	if grant == nil || grant.Context().Err() != nil {
		return nil
	}
	activate := &pb.SchedulerStep_Activate_{Activate: &pb.SchedulerStep_Activate{Contender: grant.Path, Token: grant.Token}}
	return []*step{{SchedulerStep: &pb.SchedulerStep{Kind: activate}, onAnswer: func(answer *pb.StepAnswer) {
		switch {
		case answer.Refusal == nil:
			s.Tree.fence.Store(answer.Fence)
		case Code(answer.Refusal.Code) == ErrLockLost:
			go grant.Release()
		default:
			s.masters.end(refusalError(answer.Refusal, nil))
		}
	}}}
}

// signal leaves a value in a channel of capacity 1, unless one is there.
func signal(wake chan<- struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}

func isClosed(done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	default:
		return false
	}
}
