package tepui

import (
	"bytes"
	"context"
	"errors"
	"sync/atomic"
	"time"

	pb "tepui.invalid/tepui/proto/tepui/v1"
)

// maxRegisterPause limits the pause between two tries to create a registration's znode again.
const maxRegisterPause = 3 * time.Second

// timeoutsToWait allows for changes of the leader, each of which starts the timeout of a crashed client's session again.
const timeoutsToWait = 3

// Registration is an ephemeral znode that is created again whenever it is gone.
type Registration struct {
	// Path is the znode.
	Path string

	tree   *Tree
	create Op
	ctx    context.Context
	stop   func()
	// created is closed after the first creation, and ended once the znode is no longer kept.
	created, ended chan struct{}
	// obstacle is the NODE_EXISTS for whose znode the registration waits.
	obstacle atomic.Pointer[Error]
	// ownerTimeoutMs is the timeout of the last obstacle's session.
	ownerTimeoutMs atomic.Uint64

	// Only keep uses these until ended is closed.
	err     error
	removal *removal // of the latest znode
}

// Register creates an ephemeral znode with its parents. Until Release or Close, the Tree creates the znode again after
// a lost znode session and after a deletion, through any outage. ctx limits only the first creation.
//
// If another session's ephemeral znode is in the way, as after a restart of the program, Register waits for it to go
// for up to three timeouts of that session, or the call timeout if that is longer. Then, and for any other znode at
// once, it fails with [ErrNodeExists].
func (t *Tree) Register(ctx context.Context, path string, data []byte) (*Registration, error) {
	if ctx.Err() != nil {
		return nil, notDone(context.Cause(ctx))
	}
	ctx, unlink := link(ctx, t.masters.ctx)
	defer unlink()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	create := &pb.Operation_Register_{Register: &pb.Operation_Register{Data: bytes.Clone(data)}}
	r := &Registration{
		Path: path, tree: t, create: &pb.Operation{Path: path, Kind: create},
		created: make(chan struct{}), ended: make(chan struct{}),
	}
	r.ctx, r.stop = context.WithCancel(t.masters.ctx)
	go r.keep()
	go func() {
		began := time.Now()
		sleep(ctx, t.masters.config.CallTimeout)
		sleep(ctx, timeoutsToWait*milliseconds(r.ownerTimeoutMs.Load())-time.Since(began))
		cancel(context.DeadlineExceeded)
	}()
	select {
	case <-r.created:
		return r, nil
	case <-r.ended:
		r.stop()
		return nil, r.err
	case <-ctx.Done():
	}
	err := interrupted(context.Cause(ctx), t.masters.trouble.Load(), false)
	if obstacle := r.obstacle.Load(); obstacle != nil && errors.Is(err, context.DeadlineExceeded) {
		err.Code, err.Message = obstacle.Code, obstacle.Message+", and its session has not ended in time"
	}
	r.stop()
	err.Unknown = !waitAtMost(r.ended, leaveWait) || r.removal != nil
	return nil, err
}

// Release stops keeping the znode, and deletes it unless somebody has replaced it. It returns nil once the znode is
// gone, and otherwise an error as [Grant.Release] does. It is safe to call more than once.
func (r *Registration) Release() error {
	r.stop()
	if !waitAtMost(r.ended, r.tree.masters.config.CallTimeout) {
		return mayRemain(interrupted(context.DeadlineExceeded, r.tree.masters.trouble.Load(), true), r.Path)
	}
	return r.removal.wait()
}

func (r *Registration) keep() {
	defer close(r.ended)
	isFirst := true
	for pause := firstPause; r.ctx.Err() == nil; pause = min(2*pause, maxRegisterPause) {
		l, err := r.tree.currentLease(r.ctx)
		if err == nil {
			err = r.createIn(l)
		}
		if err == nil {
			if isFirst {
				close(r.created)
			}
			isFirst, pause = false, firstPause
			r.awaitDeletion(l, r.removal.czxid)
		} else if errors.Is(err, ErrNodeExists) {
			err = r.awaitObstacle(l, asError(err))
		}
		if isFirst && err != nil && (l == nil || l.Err() == nil) && !errors.Is(err, context.DeadlineExceeded) {
			r.err = err
			return
		}
		sleep(r.ctx, jitter(pause))
	}
	r.err = notDone(context.Cause(r.ctx))
	if removal := r.removal; removal != nil {
		r.tree.stream.locked(func() { removal.start(czxidOp(r.Path, removal.czxid), DeleteOp(r.Path, AnyVersion)) })
		<-removal.settled
	}
}

// createIn waits for the outcome even after Release, since a znode that nobody knows of would stay.
func (r *Registration) createIn(l *lease) error {
	result, err := onlyResult(r.tree.commit(context.Background(), l, time.Time{}, []Op{r.create}))
	if errors.Is(err, ErrOutcomeUnknown) {
		l.abandon("it may own an unknown znode: " + err.Error())
	} else if err != nil {
		return err
	}
	r.removal = &removal{stream: r.tree.stream, lease: l, path: r.Path, czxid: result.GetStat().GetCzxid(), settled: make(chan struct{})}
	return err
}

// awaitObstacle waits for another session's ephemeral znode to go. For any other znode, it returns exists.
func (r *Registration) awaitObstacle(l *lease, exists *Error) error {
	reply, err := r.tree.readExisting(r.ctx, &pb.ReadZnodeRequest{Path: r.Path, WithoutData: true})
	if errors.Is(err, ErrNoNode) {
		return nil
	} else if err != nil {
		return err
	}
	znode := reply.Znode
	isOwn := r.removal != nil && r.removal.czxid == znode.Stat.GetCzxid()
	if owner := znode.Stat.GetEphemeralOwner(); !isOwn && (owner == "" || owner == l.id) {
		return exists
	}
	r.ownerTimeoutMs.Store(reply.GetOwnerTimeoutMs())
	r.obstacle.Store(exists)
	defer r.obstacle.Store(nil)
	r.awaitDeletion(l, znode.Stat.GetCzxid())
	return nil
}

// awaitDeletion returns when the znode with this czxid is gone, or when the watch, the lease or the registration ends.
func (r *Registration) awaitDeletion(l *lease, czxid uint64) {
	ctx, unlink := link(r.ctx, l.Context)
	defer unlink()
	for update := range r.tree.Watch(ctx, r.Path).C {
		if update.IsState && (len(update.Znodes) == 0 || update.Znodes[0].Stat.GetCzxid() != czxid) {
			return
		}
		for _, change := range update.Changes {
			if change.Kind == Deleted {
				return
			}
		}
	}
}
