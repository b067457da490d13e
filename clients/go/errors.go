package tepui

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	pb "tepui.invalid/tepui/proto/tepui/v1"
)

// Code is an error code, and a target for [errors.Is]. Tepui's docs/reference/errors.md lists all codes. Write one that
// has no constant here as tepui.Code("QUOTA_EXCEEDED").
type Code string

func (c Code) Error() string { return string(c) }

// The codes that programs most often test for.
const (
	ErrNoNode           Code = "NO_NODE"
	ErrNodeExists       Code = "NODE_EXISTS"
	ErrBadVersion       Code = "BAD_VERSION"
	ErrNotEmpty         Code = "NOT_EMPTY"
	ErrFenced           Code = "FENCED"
	ErrLockLost         Code = "LOCK_LOST"
	ErrLockTimeout      Code = "LOCK_TIMEOUT"
	ErrZnodeSessionLost Code = "ZNODE_SESSION_LOST"
	ErrInvalidOffer     Code = "INVALID_OFFER"
	ErrUnknownUpdate    Code = "UNKNOWN_UPDATE"
	ErrFrameworkRemoved Code = "FRAMEWORK_REMOVED"
	ErrInvalidArgument  Code = "INVALID_ARGUMENT"
	ErrUnauthenticated  Code = "UNAUTHENTICATED"
	ErrPermissionDenied Code = "PERMISSION_DENIED"
	ErrUnreachable      Code = "UNREACHABLE"
	ErrTLS              Code = "TLS"
	ErrUnsupported      Code = "UNSUPPORTED"
	ErrTooLarge         Code = "TOO_LARGE"
	ErrTaskFailed       Code = "TASK_FAILED"
	ErrUnknownTask      Code = "UNKNOWN_TASK"
	ErrResultPending    Code = "RESULT_PENDING"
	ErrResultExpired    Code = "RESULT_EXPIRED"
	ErrRestored         Code = "RESTORED"
)

// Every error of a call matches exactly one of ErrNotDone and ErrOutcomeUnknown.
var (
	// ErrNotDone means that the call had no effect, and never will.
	ErrNotDone = errors.New("not done")
	// ErrOutcomeUnknown means that the call may have taken effect, or may still do so. Read the state to find out.
	ErrOutcomeUnknown = errors.New("outcome unknown")
	// ErrClosed means that the program has closed the Scheduler, the Tree or the Framework.
	ErrClosed = errors.New("the client is closed")
)

// Error is the type of this package's errors. If a context has ended the call, the Error wraps the context's cause. The
// code is then CANCELED, DEADLINE, or the code that says why no master could serve the call.
type Error struct {
	Code    Code
	Message string
	// Unknown is true if the call may have taken effect.
	Unknown bool
	// Operation is the position of the transaction's operation that was refused, or -1.
	Operation int
	// Task is the id of the task for which a launch was refused, if the master names one.
	Task string

	retry pb.Refusal_Retry
	// conclusive is true if the error is also the answer to earlier transmissions of the request.
	conclusive bool
	// silent is true if the master did not answer in time.
	silent bool
	cause  error
}

func (e *Error) Error() string {
	// A failed task's message ends with its standard error, and says itself whether the task has run.
	if e.Unknown && e.Code != ErrTaskFailed {
		return fmt.Sprintf("%s: %s (the call may have taken effect)", e.Code, e.Message)
	}
	return fmt.Sprintf("%s: %s", e.Code, e.Message)
}

// Is matches the error's code, and either [ErrNotDone] or [ErrOutcomeUnknown].
func (e *Error) Is(target error) bool {
	return target == e.Code || (target == ErrOutcomeUnknown && e.Unknown) || (target == ErrNotDone && !e.Unknown)
}

func (e *Error) Unwrap() error { return e.cause }

func (e *Error) isUnverified() bool {
	return e.Code == ErrTLS && strings.Contains(e.Message, "failed to verify certificate")
}

func (e *Error) isUnsupported() bool { return e.Code == ErrUnsupported }

func (e *Error) isDenial() bool {
	return e != nil && (e.Code == ErrUnauthenticated || e.Code == ErrPermissionDenied)
}

func newError(code Code, format string, args ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...), Operation: -1}
}

// temporary returns an error after which the same request is sent again.
func temporary(code Code, unknown bool, format string, args ...any) *Error {
	e := newError(code, format, args...)
	e.retry, e.Unknown = pb.Refusal_SAME_REQUEST, unknown
	return e
}

// asError returns an Error that the caller may change. Any other error is taken for the cause of a context's end.
func asError(err error) *Error {
	if e, ok := err.(*Error); ok {
		clone := *e
		return &clone
	}
	e := newError("CANCELED", "%v", err)
	if errors.Is(err, context.DeadlineExceeded) {
		e.Code = "DEADLINE"
	}
	e.cause = err
	return e
}

// notDone returns the error of a call that leaves nothing behind, such as a read.
func notDone(err error) error {
	if err == nil {
		return nil
	}
	e := asError(err)
	e.Unknown = false
	return e
}

// interrupted returns the error of a call that a context or the call timeout has ended. trouble may be nil.
func interrupted(cause error, trouble *Error, inDoubt bool) *Error {
	e := asError(cause)
	if trouble != nil {
		e.Message += "; the last attempt failed with " + string(trouble.Code) + ": " + trouble.Message
		if e.Code == "DEADLINE" && !inDoubt {
			e.Code = trouble.Code
		}
	}
	e.Unknown, e.retry = inDoubt, pb.Refusal_NEVER
	return e
}

// moreTelling returns the newer failure, unless that is only UNREACHABLE: one master's NO_LEADER explains more than that
// another is down. Both may be nil.
func moreTelling(older, newer *Error) *Error {
	if newer == nil || (older != nil && older.Code != ErrUnreachable && newer.Code == ErrUnreachable) {
		return older
	}
	return newer
}

func refusalError(refusal *pb.Refusal, operation *uint32) *Error {
	e := newError(Code(refusal.GetCode()), "%s", refusal.GetMessage())
	e.Unknown, e.retry = refusal.GetOutcomeUnknown(), refusal.GetRetry()
	// A master checks credentials and policies before it looks for a stored reply.
	e.conclusive = !e.isDenial()
	if operation != nil {
		e.Operation = int(*operation)
	}
	return e
}

// refusalOf returns nil if the reply is no refusal.
func refusalOf(reply *pb.ZnodeReply) *Error {
	if refused := reply.GetTransact().GetRefused(); refused != nil {
		return refusalError(refused, reply.GetTransact().FailedOperation)
	}
	if refused := reply.GetRefused(); refused != nil {
		refusal := refusalError(refused, nil)
		refusal.conclusive = false // The master has not looked for a stored reply.
		return refusal
	}
	return nil
}

// statusError converts the failure of a gRPC call. sent is false if the request has certainly not left this process.
func (m *master) statusError(err error, trailer metadata.MD, sent bool) *Error {
	failed, address := status.Convert(err), m.address
	field := func(key string) string { return strings.Join(trailer.Get(key), "") }
	switch {
	case field("tepui-code") != "":
		m.answered.Store(true)
		e := newError(Code(field("tepui-code")), "%s", failed.Message())
		e.Unknown = field("tepui-outcome-unknown") == "true"
		name := strings.ToUpper(strings.ReplaceAll(field("tepui-retry"), "-", "_"))
		e.retry = pb.Refusal_Retry(pb.Refusal_Retry_value[name])
		return e
	case failed.Code() == codes.Unimplemented:
		return temporary(ErrUnsupported, false, "%s is older than this client; upgrade the masters before the client", address)
	case strings.Contains(failed.Message(), "tls: ") && strings.Contains(failed.Message(), "certificate"):
		return temporary(ErrTLS, sent, "%s: %s", address, failed.Message())
	case strings.Contains(failed.Message(), "does not look like a TLS handshake"):
		return temporary(ErrUnreachable, sent, "%s: %s; if the cluster has no TLS, give no CA certificate (TEPUI_TLS_CA)",
			address, failed.Message())
	case m.config.CA == nil && strings.Contains(failed.Message(), "server preface"):
		// A master with TLS drops a plaintext connection.
		return temporary(ErrUnreachable, sent, "%s: %s; if the cluster uses TLS, give its CA certificate (TEPUI_TLS_CA)",
			address, failed.Message())
	}
	return temporary(ErrUnreachable, sent, "%s: %s", address, failed.Message())
}

// checkOps refuses an operation without a kind, which a master answers by ending a framework's stream.
func checkOps(ops []Op) error {
	for position, op := range ops {
		var fault string
		switch {
		case op.GetKind() == nil:
			fault = "is empty; build it with a function such as CreateOp"
		case op.GetCreate().GetTtlMs() == tooShortTTL:
			fault = "has a TTL below 1 ms; give it a unit, as in 60*time.Second"
		default:
			continue
		}
		e := newError(ErrInvalidArgument, "operation %d %s", position, fault)
		e.Operation = position
		return e
	}
	return nil
}

// encodeRequest refuses a request that would only break the stream that carries it.
func encodeRequest(request proto.Message) ([]byte, error) {
	const limitBytes = 4<<20 - 1024 // leaves space for the session's fields
	encoded, err := proto.Marshal(request)
	if err != nil {
		return nil, newError(ErrInvalidArgument, "%v", err)
	}
	if len(encoded) > limitBytes {
		return nil, newError(ErrTooLarge, "the request has %d bytes, and the limit is %d", len(encoded), limitBytes)
	}
	return encoded, nil
}
