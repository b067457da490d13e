package tepui

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	pb "tepui.invalid/tepui/proto/tepui/v1"
)

// Tree reads and writes the znodes that ZooKeeper's clients also see. Reads are linearizable.
type Tree struct {
	masters  *masters
	sessions *sessions
	stream   *stream
	leases   leases
	// fence is set in the Tree of a Scheduler's replica.
	fence atomic.Pointer[pb.Operation]
}

// NewTree checks the configuration. The Tree connects at its first call.
func NewTree(config Config) (*Tree, error) {
	ms, err := newMasters(config)
	if err != nil {
		return nil, err
	}
	ss := newSessions(ms)
	return &Tree{
		masters: ms, sessions: ss, stream: newStream(ms, ss),
		leases: leases{opening: make(chan struct{}, 1), unclosed: map[*lease]bool{}},
	}, nil
}

// Close ends all calls and watches, releases the locks and deletes the ephemeral znodes. It waits at most 2 s for the
// masters. An error means that locks and ephemeral znodes may remain until the session timeout has passed.
func (t *Tree) Close() error {
	return t.masters.close(func(ctx context.Context) error {
		defer t.sessions.close(ctx)
		return t.leases.close(ctx)
	})
}

// Get returns a znode, or fails with [ErrNoNode].
func (t *Tree) Get(ctx context.Context, path string) (*Znode, error) {
	reply, err := t.readExisting(ctx, &pb.ReadZnodeRequest{Path: path})
	return reply.GetZnode(), err
}

// Children returns the sorted names of a znode's children, or fails with [ErrNoNode].
func (t *Tree) Children(ctx context.Context, path string) ([]string, error) {
	reply, err := t.readExisting(ctx, &pb.ReadZnodeRequest{Path: path, Children: true, WithoutData: true})
	return reply.GetChildren(), err
}

func (t *Tree) readExisting(ctx context.Context, read *pb.ReadZnodeRequest) (*pb.ReadZnodeReply, error) {
	reply, err := t.readZnode(ctx, read)
	if err == nil && reply.Znode == nil {
		return nil, newError(ErrNoNode, "the znode %s does not exist", read.Path)
	}
	return reply, err
}

func (t *Tree) readZnode(ctx context.Context, read *pb.ReadZnodeRequest) (*pb.ReadZnodeReply, error) {
	body, err := encodeRequest(read)
	if err != nil {
		return nil, err
	}
	reply, err := t.stream.call(ctx, &exchange{kind: kindRead, body: body, deadline: t.masters.deadline()}, nil)
	return reply.GetRead(), err
}

// Subtree has a znode and all znodes below it, as they were at the revision Index. A parent precedes its children.
type Subtree struct {
	Index  uint64
	Znodes []*Znode
}

// ReadSubtree reads a subtree. It leaves out the znodes that the caller may not read, and has none if path does not exist.
func (t *Tree) ReadSubtree(ctx context.Context, path string) (*Subtree, error) {
	read := &pb.ReadSubtreeRequest{Path: path}
	if _, err := encodeRequest(read); err != nil {
		return nil, err
	}
	var znodes []*Znode
	e := &exchange{kind: kindReadSubtree, deadline: t.masters.deadline()}
	e.subscribe = func() proto.Message { znodes = nil; return read }
	last, err := t.stream.call(ctx, e, func(reply *pb.ZnodeReply) bool {
		znodes = append(znodes, reply.GetSubtree().GetZnodes()...)
		return reply.GetSubtree().GetComplete()
	})
	if err != nil {
		return nil, err
	}
	return &Subtree{Index: last.GetSubtree().Index, Znodes: znodes}, nil
}

// Create creates a znode. The result's Path has the digits of a sequential znode.
func (t *Tree) Create(ctx context.Context, path string, data []byte, options ...CreateOption) (*Result, error) {
	return onlyResult(t.Transact(ctx, CreateOp(path, data, options...)))
}

// Set replaces a znode's data.
func (t *Tree) Set(ctx context.Context, path string, data []byte, when Condition) (*Result, error) {
	return onlyResult(t.Transact(ctx, SetOp(path, data, when)))
}

// Put replaces a znode's data, or creates a persistent znode with its missing ancestors.
func (t *Tree) Put(ctx context.Context, path string, data []byte) (*Result, error) {
	return onlyResult(t.Transact(ctx, PutOp(path, data)))
}

// DeleteAll deletes a znode and all znodes below it. A znode that does not exist is no error. A large subtree takes
// several transactions, so a part of it may be gone after [ErrOutcomeUnknown].
func (t *Tree) DeleteAll(ctx context.Context, path string) error {
	op := &pb.Operation{Path: path, Kind: &pb.Operation_DeleteAll_{DeleteAll: &pb.Operation_DeleteAll{}}}
	for begun := false; ; begun = true {
		result, err := onlyResult(t.Transact(ctx, op))
		if err != nil {
			e := asError(err)
			e.Unknown = e.Unknown || begun
			return e
		}
		if !result.GetUnfinished() {
			return nil
		}
	}
}

// Delete deletes a znode that has no children.
func (t *Tree) Delete(ctx context.Context, path string, when Condition) error {
	_, err := t.Transact(ctx, DeleteOp(path, when))
	return err
}

func onlyResult(committed *Committed, err error) (*Result, error) {
	if err != nil {
		return nil, err
	}
	return committed.Results[0], nil
}

// Transact applies up to 1,000 operations in order, and either all of them or none.
func (t *Tree) Transact(ctx context.Context, ops ...Op) (*Committed, error) {
	fence := t.fence.Load()
	if fence == nil || !slices.ContainsFunc(ops, isPersistentWrite) {
		return t.transact(ctx, ops)
	}
	if err := checkOps(ops); err != nil {
		return nil, err
	}
	committed, err := t.transact(ctx, append([]Op{fence}, ops...))
	if err != nil {
		e := asError(err)
		e.Operation = max(-1, e.Operation-1)
		return nil, e
	}
	committed.Results = committed.Results[1:]
	return committed, nil
}

func isPersistentWrite(op Op) bool { return op.GetCheck() == nil && !op.GetCreate().GetEphemeral() }

func (t *Tree) transact(ctx context.Context, ops []Op) (*Committed, error) {
	deadline := t.masters.deadline()
	if !slices.ContainsFunc(ops, func(op Op) bool { return op.GetCreate().GetEphemeral() }) {
		return t.commit(ctx, nil, deadline, ops)
	}
	l, err := t.currentLease(ctx)
	if err != nil {
		return nil, err
	}
	return t.commit(ctx, l, deadline, ops)
}

// commit commits a transaction, in the znode session l unless that is nil.
func (t *Tree) commit(ctx context.Context, l *lease, deadline time.Time, ops []Op) (*Committed, error) {
	if err := checkOps(ops); err != nil {
		return nil, err
	}
	transaction := &pb.Transaction{Operations: ops}
	if l != nil {
		transaction.ZnodeSession = l.key
	}
	body, err := encodeRequest(transaction)
	if err != nil {
		return nil, err
	}
	reply, err := t.stream.call(ctx, &exchange{kind: kindTransact, body: body, lease: l, deadline: deadline}, nil)
	return reply.GetTransact().GetCommitted(), err
}

// OpenScheduler returns the caller's scheduler with this name, and creates it if there is none. The reply has a
// framework id, and a Path that is private to the caller: elect the active replica at Path+"/lock", and keep records
// below Path+"/data". Pass 0 as czxid at first, and then the first reply's Czxid. schedulers.proto has the details.
func (t *Tree) OpenScheduler(ctx context.Context, name string, czxid uint64) (*pb.OpenSchedulerReply, error) {
	open := &pb.OpenSchedulerRequest{Name: name, Czxid: czxid}
	if _, err := encodeRequest(open); err != nil {
		return nil, err
	}
	ctx, done := t.masters.limit(ctx)
	defer done()
	return request(ctx, t.masters, func(a *attempt) (*pb.OpenSchedulerReply, error) {
		return pb.NewSchedulersClient(a).OpenScheduler(a.ctx, open)
	})
}
