package tepui

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
)

const (
	replyLimitBytes = 64 << 20
	// closeTimeout limits the wait for the masters to close the sessions, which otherwise expire.
	closeTimeout = 2 * time.Second
	// avoidSilentFor is how long a master that did not answer is passed over, so that a frozen master does not delay
	// every round of retries during an election.
	avoidSilentFor = 5 * time.Second
)

// masters holds a connection to each master, and chooses the master for the next attempt.
type masters struct {
	config Config
	// ctx ends when the client is closed, and ends all calls.
	ctx     context.Context
	end     context.CancelCauseFunc
	closing sync.Once
	// answered is true once any master has sent a reply, which shows that the Config's CA is right.
	answered atomic.Bool

	mu      sync.Mutex
	all     []*master
	current int
}

// master is a gRPC connection that sends the token, and whose calls fail with an *Error.
type master struct {
	address    string
	config     Config
	conn       *grpc.ClientConn
	answered   *atomic.Bool // shared by all masters
	avoidUntil time.Time
	untrusted  bool
}

func newMasters(config Config) (*masters, error) {
	if len(config.Masters) == 0 || config.CallTimeout < 0 || config.SessionTimeout < 0 {
		return nil, newError(ErrInvalidArgument, "the Config needs the address of a master, and no timeout may be negative")
	}
	config.CallTimeout = cmp.Or(config.CallTimeout, 30*time.Second)
	ms := &masters{config: config}
	for _, address := range config.Masters {
		m, err := ms.newMaster(address)
		if err != nil {
			ms.disconnect()
			return nil, err
		}
		ms.all = append(ms.all, m)
	}
	ms.ctx, ms.end = context.WithCancelCause(context.Background())
	return ms, nil
}

// newMaster does not connect. The first call does.
func (ms *masters) newMaster(address string) (*master, error) {
	transport, err := ms.config.transportTo(address)
	if err != nil {
		return nil, err
	}
	reconnect := backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: time.Second}
	conn, err := grpc.NewClient("passthrough:///"+address,
		grpc.WithTransportCredentials(transport),
		grpc.WithNoProxy(),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(replyLimitBytes)),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: reconnect, MinConnectTimeout: maxTimeout}))
	if err != nil {
		return nil, newError(ErrInvalidArgument, "the master's address %q: %v", address, err)
	}
	return &master{address: address, config: ms.config, conn: conn, answered: &ms.answered}, nil
}

// close ends all calls, and disconnects after closeSessions.
func (ms *masters) close(closeSessions func(context.Context)) {
	ms.closing.Do(func() {
		ms.end(ErrClosed)
		ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
		defer cancel()
		closeSessions(ctx)
		ms.disconnect()
	})
}

func (ms *masters) disconnect() {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	for _, m := range ms.all {
		m.conn.Close()
	}
}

func (ms *masters) pick() *master {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	return ms.all[ms.current]
}

// leave moves on to the next master, unless another call has done so already. It drops the connection to a silent
// master, which a network fault may have left half open. The other streams on that connection then move too.
func (ms *masters) leave(m *master, silent bool) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	position := slices.Index(ms.all, m)
	if silent && position >= 0 {
		if fresh, err := ms.newMaster(m.address); err == nil {
			fresh.avoidUntil, ms.all[position] = time.Now().Add(avoidSilentFor), fresh
			go m.conn.Close()
		}
	}
	if position != ms.current {
		return
	}
	ms.current = (position + 1) % len(ms.all)
	for step := 1; step < len(ms.all); step++ {
		if next := (position + step) % len(ms.all); time.Now().After(ms.all[next].avoidUntil) {
			ms.current = next
			return
		}
	}
}

// distrust notes that m's certificate was not verified, and reports whether the Config's CA must be wrong. A client that
// has had a reply keeps trying instead, so that a running program outlasts expired certificates.
func (ms *masters) distrust(m *master) bool {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	m.untrusted = true
	return !ms.answered.Load() && !slices.ContainsFunc(ms.all, func(other *master) bool { return !other.untrusted })
}

func (m *master) withToken(ctx context.Context) (context.Context, error) {
	// The program's context may have metadata that is meant for other servers.
	headers := metadata.MD{}
	if m.config.Token != nil {
		bearer, err := m.config.bearer()
		if err != nil {
			return nil, err
		}
		headers.Set("authorization", bearer)
	}
	return metadata.NewOutgoingContext(ctx, headers), nil
}

func (m *master) Invoke(ctx context.Context, method string, request, reply any, options ...grpc.CallOption) error {
	ctx, err := m.withToken(ctx)
	if err != nil {
		return err
	}
	var trailer metadata.MD
	var reached peer.Peer // gRPC sets it only if it has opened a stream for the call
	options = append(options, grpc.Trailer(&trailer), grpc.Peer(&reached))
	if err := m.conn.Invoke(ctx, method, request, reply, options...); err != nil {
		return m.statusError(err, trailer, reached.Addr != nil)
	}
	m.answered.Store(true)
	return nil
}

func (m *master) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, options ...grpc.CallOption) (grpc.ClientStream, error) {
	ctx, err := m.withToken(ctx)
	if err != nil {
		return nil, err
	}
	stream, err := m.conn.NewStream(ctx, desc, method, options...)
	if err != nil {
		return nil, m.statusError(err, nil, false)
	}
	return masterStream{stream, m}, nil
}

type masterStream struct {
	grpc.ClientStream
	master *master
}

// SendMsg never fails, because gRPC then ends the stream, and RecvMsg has the reason.
func (s masterStream) SendMsg(message any) error {
	_ = s.ClientStream.SendMsg(message)
	return nil
}

func (s masterStream) RecvMsg(message any) error {
	if err := s.ClientStream.RecvMsg(message); err != nil {
		return s.master.statusError(err, s.Trailer(), true)
	}
	s.master.answered.Store(true)
	return nil
}
