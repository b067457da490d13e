package tepui

import (
	"context"

	"google.golang.org/protobuf/proto"

	pb "tepui.invalid/tepui/proto/tepui/v1"
)

// contender creates a znode in a lock's queue, follows it until the grant ends, and deletes it. A znode that is left
// behind in a live session would block the lock for ever. So the writes go on for as long as the session lives, and the
// session is abandoned if they cannot be made certain.
type contender struct {
	stream   *stream
	grant    Grant
	endGrant context.CancelCauseFunc
	granted  chan struct{}
	// onWaiting is called with the stream's mutex if another contender is ahead. If it is nil, this one gives up then.
	onWaiting func()

	// The stream's mutex guards the rest.
	exchange      exchange
	removal       removal
	index         uint64
	held, leaving bool
}

func startContender(s *stream, l *lease, op Op, onWaiting func()) (*contender, error) {
	body, err := encodeRequest(&pb.Transaction{Operations: []Op{op}, ZnodeSession: l.key})
	if err != nil {
		return nil, err
	}
	c := &contender{stream: s, onWaiting: onWaiting, granted: make(chan struct{})}
	c.grant = Grant{ctx: l.clockedContext, contender: c}
	c.grant.ctx.Context, c.endGrant = context.WithCancelCause(l.Context)
	c.removal = removal{stream: s, lease: l, mustSucceed: true, settled: make(chan struct{})}
	c.exchange = exchange{kind: kindLock, body: body, lease: l, subscribe: c.resume, onReply: c.receive, onFailure: c.failed}
	s.locked(func() { s.start(&c.exchange) })
	return c, nil
}

// await returns nil once the lock is granted. After an error, the contender is leaving the queue.
func (c *contender) await(ctx context.Context) error {
	select {
	case <-c.granted:
		if c.grant.ctx.Err() == nil {
			return nil
		}
	case <-c.grant.ctx.Done():
	case <-ctx.Done():
		c.stream.locked(func() { c.leave(interrupted(context.Cause(ctx), c.stream.trouble(&c.exchange), false)) })
	}
	err := context.Cause(c.grant.ctx)
	if asError(err).Code == ErrLockLost {
		// The deletion finds out whether the znode has gone with its session.
		select {
		case <-c.removal.settled:
		case <-ctx.Done():
		}
	} else {
		waitAtMost(c.removal.settled, leaveWait)
	}
	return err
}

// The following methods need the stream's mutex.

func (c *contender) resume() proto.Message {
	return &pb.AwaitLockRequest{Contender: c.removal.path, Token: c.removal.czxid, AfterIndex: c.index}
}

func (c *contender) receive(reply *pb.ZnodeReply) {
	if results := reply.GetTransact().GetCommitted().GetResults(); len(results) > 0 {
		c.grant.Path, c.grant.Token = results[0].Path, results[0].Stat.GetCzxid()
		c.removal.path, c.removal.czxid = c.grant.Path, c.grant.Token
		if c.leaving {
			c.remove()
		}
		return
	}
	c.index = reply.GetLock().GetIndex()
	switch state := reply.GetLock().GetState(); {
	case state == pb.AwaitLockReply_LOST:
		c.leave(newError(ErrLockLost, "the contender %s was deleted", c.removal.path))
	case c.held:
	case state == pb.AwaitLockReply_GRANTED:
		c.held = true
		close(c.granted)
	case c.onWaiting != nil:
		c.onWaiting()
	default:
		c.leave(newError(ErrLockTimeout, "another contender is ahead of %s", c.removal.path))
	}
}

func (c *contender) failed(err *Error) {
	if err.Unknown {
		c.removal.lease.abandon("it may own an unknown contender: " + err.Error())
	}
	c.endGrant(err)
	c.leaving = true
	c.remove()
}

// leave ends the grant, and deletes the znode as soon as its path is known.
func (c *contender) leave(cause error) {
	if c.leaving {
		return
	}
	c.endGrant(cause)
	if c.leaving = true; !c.exchange.mayHaveRun() {
		c.remove()
	}
}

func (c *contender) remove() {
	c.stream.end(&c.exchange)
	if c.removal.path == "" {
		c.removal.settle(nil)
	} else {
		c.removal.start(DeleteOp(c.removal.path, AnyVersion)) // No other znode ever has this path.
	}
}
