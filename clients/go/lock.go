package tepui

import (
	"context"
	"errors"
	"math"
	"sync/atomic"
	"time"

	pb "tepui.invalid/tepui/proto/tepui/v1"
)

// leaveWait is how long a call that gives up waits for its znode's deletion, which goes on afterwards.
const leaveWait = 500 * time.Millisecond

// Grant is a lock that is held, a place in a semaphore, or the leadership of an election.
type Grant struct {
	// Path is the contender's znode.
	Path string
	// Token is the fencing token. Each later contender has a higher one.
	Token uint64

	ctx       clockedContext
	contender *contender
}

// Context is cancelled when the lock is released or lost, and [context.Cause] says why. A holder that is cut off from
// the masters learns it by its own clock, before anybody else gets the lock. Only [Grant.Fence] protects against a
// holder that is paused between a check and a write.
func (g *Grant) Context() context.Context { return g.ctx }

// Fence returns a check that makes a transaction fail with [ErrFenced] unless the lock is still held.
func (g *Grant) Fence() Op { return czxidOp(g.Path, g.Token) }

// Release gives the lock up, and returns nil once its znode is gone. An error means that others may have to wait
// longer: the deletion goes on after the call timeout, and the masters delete the znode of a lost session after the
// session timeout. It is safe to call more than once.
func (g *Grant) Release() error {
	c := g.contender
	c.stream.locked(func() { c.leave(errReleased) })
	return c.removal.wait()
}

var errReleased = newError(ErrLockLost, "the lock was released")

// LockOption changes the kind of a lock.
type LockOption func(*pb.Operation)

// Shared takes the lock as a reader. Readers hold it together, unless a writer is ahead of them.
func Shared() LockOption {
	return func(op *pb.Operation) {
		op.Kind = &pb.Operation_ContendShared_{ContendShared: &pb.Operation_ContendShared{}}
	}
}

// Lock waits for the lock at path, which Curator's InterProcessMutex can share. It waits through any outage, and joins
// the queue again after a lost znode session. ctx limits only the wait. If its deadline passes after another contender
// was ahead, the error is [ErrLockTimeout].
func (t *Tree) Lock(ctx context.Context, path string, options ...LockOption) (*Grant, error) {
	return t.contend(ctx, lockOp(path, options), true)
}

// TryLock is like Lock, but fails with [ErrLockTimeout] at once if another contender is ahead. It tries only once.
func (t *Tree) TryLock(ctx context.Context, path string, options ...LockOption) (*Grant, error) {
	return t.contend(ctx, lockOp(path, options), false)
}

// Semaphore is like Lock, but up to limit contenders hold it together. All of them must give the same limit.
func (t *Tree) Semaphore(ctx context.Context, path string, limit int) (*Grant, error) {
	return t.semaphore(ctx, path, limit, true)
}

// TrySemaphore is like Semaphore, but fails with [ErrLockTimeout] at once if the semaphore is full.
func (t *Tree) TrySemaphore(ctx context.Context, path string, limit int) (*Grant, error) {
	return t.semaphore(ctx, path, limit, false)
}

// Campaign waits like Lock until this client leads the election at path. Others see the value in [Tree.Leader].
func (t *Tree) Campaign(ctx context.Context, path string, value []byte) (*Grant, error) {
	return t.contend(ctx, campaignOp(path, value), true)
}

// campaignInOneSession fails when the znode session is lost, where Campaign would join again.
func (t *Tree) campaignInOneSession(ctx context.Context, path string, value []byte, onWaiting func()) (*Grant, error) {
	l, err := t.currentLease(ctx)
	if err != nil {
		return nil, err
	}
	c, err := startContender(t.stream, l, campaignOp(path, value), onWaiting)
	if err != nil {
		return nil, err
	}
	return &c.grant, c.await(ctx)
}

func campaignOp(path string, value []byte) Op {
	return &pb.Operation{Path: path, Kind: &pb.Operation_Contend_{Contend: &pb.Operation_Contend{Value: value, Election: true}}}
}

func lockOp(path string, options []LockOption) Op {
	op := &pb.Operation{Path: path, Kind: &pb.Operation_Contend_{Contend: &pb.Operation_Contend{}}}
	for _, apply := range options {
		apply(op)
	}
	return op
}

func (t *Tree) semaphore(ctx context.Context, path string, limit int, waits bool) (*Grant, error) {
	if limit < 1 || limit > math.MaxInt32 {
		return nil, newError(ErrInvalidArgument, "a semaphore's limit must be from 1 to %d, not %d", math.MaxInt32, limit)
	}
	contend := &pb.Operation_ContendSemaphore{Limit: uint32(limit)}
	return t.contend(ctx, &pb.Operation{Path: path, Kind: &pb.Operation_ContendSemaphore_{ContendSemaphore: contend}}, waits)
}

// contend joins the queue in one znode session after another.
func (t *Tree) contend(ctx context.Context, op Op, waits bool) (*Grant, error) {
	var wasBehind atomic.Bool
	onWaiting := func() { wasBehind.Store(true) }
	if !waits {
		onWaiting = nil
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, t.masters.config.CallTimeout)
		defer cancel()
	}
	for {
		l, err := t.currentLease(ctx)
		passes := errors.Is(err, context.DeadlineExceeded) && t.masters.answered.Load()
		if err == nil {
			var c *contender
			if c, err = startContender(t.stream, l, op, onWaiting); err != nil {
				return nil, err
			}
			if err = c.await(ctx); err == nil {
				return &c.grant, nil
			}
			passes = l.Err() != nil && t.masters.ctx.Err() == nil
		}
		if passes && waits {
			if sleep(ctx, jitter(maxPause)); ctx.Err() == nil {
				continue
			}
			err = interrupted(context.Cause(ctx), t.masters.trouble.Load(), false)
		}
		e := asError(notDone(err))
		if wasBehind.Load() && errors.Is(e, context.DeadlineExceeded) {
			e.Code, e.Message = ErrLockTimeout, "the lock "+op.Path+" was not granted in time"
		}
		return nil, e
	}
}
