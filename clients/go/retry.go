package tepui

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	pb "tepui.invalid/tepui/proto/tepui/v1"
)

const (
	// A master gets firstTimeout to answer. Each silent master doubles it, in case all masters are slow.
	firstTimeout = 3 * time.Second
	maxTimeout   = 8 * time.Second
	firstPause   = 10 * time.Millisecond
	maxPause     = 300 * time.Millisecond
)

var errSilent = errors.New("the master is silent")

// attempt is one call or stream at one master. Its watchdog cancels ctx.
type attempt struct {
	*master
	ctx      context.Context
	watchdog *time.Timer
	// served tells follow that the master serves the stream.
	served func()
}

// try makes one attempt at the current master, and leaves that master if another one may do better.
func (ms *masters) try(ctx context.Context, timeout time.Duration, use func(*attempt) error) error {
	attemptCtx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	m := ms.pick(ctx)
	defer ms.unpick(m)
	a := &attempt{master: m, ctx: attemptCtx, watchdog: time.AfterFunc(timeout, func() { cancel(errSilent) })}
	defer a.watchdog.Stop()
	err := use(a)
	if err == nil {
		return nil
	}
	e := asError(err)
	if e.retry != pb.Refusal_SAME_REQUEST || ctx.Err() != nil {
		return e
	}
	if context.Cause(attemptCtx) == errSilent {
		e.silent, e.Message = true, a.address+" did not answer in time"
	}
	ms.leave(m, e)
	ms.trouble.Store(moreTelling(ms.trouble.Load(), e))
	// A client that has had an answer keeps trying, so that a running program outlasts expired certificates.
	if e.isUnverified() && !ms.answered.Load() && ms.allFailed((*Error).isUnverified) {
		return newError(ErrTLS, "the CA (TEPUI_TLS_CA) verifies none of the masters; %s", e.Message)
	}
	if e.isUnsupported() && ms.allFailed((*Error).isUnsupported) {
		return newError(ErrUnsupported, "%s", e.Message)
	}
	return asError(e)
}

// repeat calls send for as long as the same request can still succeed. Its error covers all transmissions.
func repeat(ctx context.Context, send func(timeout time.Duration) error) error {
	var trouble *Error
	timeout, pause, inDoubt := firstTimeout, firstPause, false
	for ctx.Err() == nil {
		err := send(timeout)
		if err == nil {
			return nil
		}
		e := asError(err)
		if e.retry == pb.Refusal_NEW_SESSION {
			e.Unknown = inDoubt // This transmission has not run.
			return e
		}
		if e.retry != pb.Refusal_SAME_REQUEST {
			e.Unknown = e.Unknown || (inDoubt && !e.conclusive)
			return e
		}
		inDoubt = inDoubt || e.Unknown
		if trouble == nil || ctx.Err() == nil || e.Code != ErrUnreachable { // Otherwise ctx has cancelled the attempt.
			trouble = moreTelling(trouble, e)
		}
		if e.silent {
			timeout = min(2*timeout, maxTimeout)
		}
		sleep(ctx, jitter(pause))
		pause = longerPause(pause)
	}
	return interrupted(context.Cause(ctx), trouble, inDoubt)
}

// request repeats a call that leaves nothing behind, until a master answers.
func request[Reply any](ctx context.Context, ms *masters, call func(*attempt) (Reply, error)) (Reply, error) {
	reply, err := change(ctx, ms, call)
	return reply, notDone(err)
}

// change repeats a call that is safe to run twice, until a master answers.
func change[Reply any](ctx context.Context, ms *masters, call func(*attempt) (Reply, error)) (reply Reply, err error) {
	err = repeat(ctx, func(timeout time.Duration) error {
		return ms.try(ctx, timeout, func(a *attempt) (err error) {
			reply, err = call(a)
			if e, ok := err.(*Error); ok && e.retry == pb.Refusal_NEW_REQUEST {
				e.retry = pb.Refusal_SAME_REQUEST // These calls have no sequence number.
			}
			return err
		})
	})
	return reply, err
}

// follow runs read, which reads a stream until it breaks, at one master after another. It returns when ctx ends or the
// masters refuse the stream, or if no master has served the stream within the call timeout of the start.
func (ms *masters) follow(ctx context.Context, read func(*attempt) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	deadline := time.AfterFunc(ms.config.CallTimeout, func() { cancel(context.DeadlineExceeded) })
	defer deadline.Stop()
	for {
		err := repeat(ctx, func(timeout time.Duration) error {
			served := false
			err := ms.try(ctx, timeout, func(a *attempt) error {
				a.served = func() { served = true; deadline.Stop() }
				return read(a)
			})
			// After a stream that has worked, the pauses start anew. Its token may also just have expired.
			if e := asError(err); served && (e.retry == pb.Refusal_SAME_REQUEST || e.isDenial()) {
				return nil
			}
			return err
		})
		if err != nil {
			return notDone(err)
		}
		sleep(ctx, firstPause)
	}
}

// limit returns the context for one call, which also ends at the call timeout, and when the client is closed.
func (ms *masters) limit(ctx context.Context) (context.Context, func()) {
	ctx, unlink := link(ctx, ms.ctx)
	ctx, cancel := context.WithTimeout(ctx, ms.config.CallTimeout)
	return ctx, func() { cancel(); unlink() }
}

// deadline returns when a call that starts now times out.
func (ms *masters) deadline() time.Time { return time.Now().Add(ms.config.CallTimeout) }

// link returns a child of ctx that also ends when other does, and with its cause.
func link(ctx, other context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	if other.Err() != nil {
		cancel(context.Cause(other))
	}
	stop := context.AfterFunc(other, func() { cancel(context.Cause(other)) })
	return ctx, func() { stop(); cancel(nil) }
}

func longerPause(pause time.Duration) time.Duration { return min(max(2*pause, firstPause), maxPause) }

func jitter(pause time.Duration) time.Duration { return pause/2 + rand.N(pause/2) }

func sleep(ctx context.Context, duration time.Duration) { waitAtMost(ctx.Done(), duration) }

// waitAtMost returns whether done was closed in time.
func waitAtMost(done <-chan struct{}, duration time.Duration) bool {
	select {
	case <-done:
		return true
	case <-time.After(duration):
		return false
	}
}

func milliseconds(count uint64) time.Duration { return time.Duration(count) * time.Millisecond }
