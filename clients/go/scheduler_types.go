package tepui

import (
	"context"
	"crypto/sha256"
	"os"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	pb "tepui.invalid/tepui/proto/tepui/v1"
)

// SchedulerOptions describes a scheduler. Only Name is required. A replica stores the settings when it becomes the active
// one, and [ConnectScheduler] only if it creates the scheduler.
type SchedulerOptions struct {
	// Name has at most 255 bytes. The programs of a team that use one name share one scheduler.
	Name string
	// Principal names the scheduler's creator, for ConnectScheduler. Default: the caller or its team.
	Principal string
	// Run names the run of a replica. If the scheduler's latest run has another name, a new run begins, even if that one is
	// unfinished. Default: under a job, the job's run. Otherwise a new run begins only after Finish.
	Run string
	// ReplicaName is what operators see of this replica. Default: HOSTNAME:PID.
	ReplicaName string
	// User runs the tasks that name no user and have no image. Default: this process's user where the caller's policies
	// allow it, and otherwise the team's user.
	User string
	// Roles are the roles whose resources the tasks use. Default: "*".
	Roles []string
	// GPUs and RegionAware let tasks run on agents with GPUs, and in other regions than the masters'.
	GPUs, RegionAware bool
	// WebUIURL and Labels are shown to operators.
	WebUIURL string
	Labels   map[string]string
	// MaxRunning is the most tasks that run at a time. Default: any number.
	MaxRunning uint32
	// TaskRetention is how long a result is kept before it becomes a tombstone. Default: for ever.
	TaskRetention time.Duration
	// LostAfter is how long an attempt may be unreachable before it is given up as TASK_LOST. Default: 30 s.
	LostAfter time.Duration
	// Fitness chooses among the agents that can take a task.
	Fitness []*Fitness
	// OnNotice receives what the program's operator should know. Default: each notice is printed to standard error.
	OnNotice func(Notice)
	// OnProgress receives the counts when they change. Default: one line on standard error, if that is a terminal. One
	// goroutine calls both functions, and skips counts that are out of date.
	OnProgress func(Counts)
}

// Task is what a scheduler runs. Its identity is what it does: Command, Args, Image, User, Role, Env, Secrets, Volumes,
// Ports, ContainerPorts, Inputs and Outputs. An ID belongs to one identity until it is forgotten.
type Task struct {
	// ID has at most 1,024 bytes. Default: a replica derives it from the identity and the number of equal calls before this
	// one, and any other program draws a random one.
	ID string
	// Name is shown to operators. Default: the ID.
	Name string
	// Command is a command line for /bin/sh, and Args a program with its arguments. Give one of them, or an Image.
	Command     string
	Args        []string
	Image, User string
	CPUs, MemMB float64
	// Scalars are other resources, such as "gpus".
	Scalars map[string]float64
	// Env has environment variables, and Secrets the name of a secret for each further variable.
	Env, Secrets map[string]string
	// Ports are host ports, where 0 stands for any free port. Each is mapped to the ContainerPorts entry at its position.
	Ports, ContainerPorts []uint32
	// Volumes are the ids of persistent volumes.
	Volumes []string
	// Inputs appear in the sandbox at these relative paths, and Outputs are stored from there after a success.
	Inputs  map[string]*File
	Outputs []string
	// Reuse is new(false) for a task that reads the outside world. Its result then holds only within the run.
	Reuse *bool
	// Retries is how many attempts may follow the first. With the default of 0, the task never starts twice.
	Retries uint32
	// Timeout limits each attempt. KillGrace is the time between SIGTERM and SIGKILL, by default 3 s.
	Timeout, KillGrace time.Duration
	// Waiting tasks with a higher Priority go first.
	Priority int32
	// Constraints are rules for the agent, and count the running tasks of the same Group.
	Constraints []*Constraint
	Group       string
	// Role uses only the resources of this one of the scheduler's roles.
	Role string
	// WithLaunch commits when the masters accept a new task. If an operation is refused, the task is not stored.
	WithLaunch []Op
	// WithResult returns operations that commit with the result, whether that is a success or a failure. Only a replica may
	// set it. The operations take effect once, but the function may be called several times, and beside other tasks'
	// functions. After 8 failures in a row, Run fails and the result stays open.
	WithResult func(context.Context, *TaskResult) ([]Op, error)
}

type (
	// TaskResult has a task's Id, Phase, State (such as "TASK_FINISHED"), ExitCode, Value, Stderr and Outputs.
	// schedulers.proto describes all of its fields.
	TaskResult = pb.ScheduledTaskInfo
	// Phase says how far a task is.
	Phase = pb.ScheduledTaskInfo_Phase
	// File names a file or a directory in the masters' store, by its content.
	File = pb.FileReference
	// Constraint has a Field such as "hostname", an Operator such as "UNIQUE", and a Value.
	Constraint = pb.ScheduledTask_Constraint
	// Fitness has the Name "binPacking" or "spreading", Resources and a Weight.
	Fitness = pb.SchedulerSettings_Fitness
)

// The phases of a task. An Uncommitted task has ended, and waits for a replica's WithResult.
const (
	Waiting     = pb.ScheduledTaskInfo_WAITING
	Running     = pb.ScheduledTaskInfo_RUNNING
	Uncommitted = pb.ScheduledTaskInfo_UNCOMMITTED
	Succeeded   = pb.ScheduledTaskInfo_SUCCEEDED
	Failed      = pb.ScheduledTaskInfo_FAILED
	Expired     = pb.ScheduledTaskInfo_EXPIRED
)

// Counts has the numbers of a scheduler's tasks, whichever program has submitted them.
type Counts struct{ Waiting, Running, Uncommitted, Succeeded, Failed int }

// Notice is something that a Scheduler deals with by itself, but that explains a delay.
type Notice struct {
	// Kind is "standby", "active", "waiting", "reuse", "retry", "trouble", "skipped" (Upload has left files out) or "detached" (tasks go
	// on after Close).
	Kind string
	// Message is one line of text. ID is the task that the notice is about, and Err the cause of trouble.
	Message, ID string
	Err         error
}

func (o SchedulerOptions) settings() (*pb.SchedulerSettings, error) {
	return &pb.SchedulerSettings{
		Roles: o.Roles, User: o.User, Gpus: o.GPUs, RegionAware: o.RegionAware, WebuiUrl: o.WebUIURL, Labels: o.Labels,
		MaxRunning: o.MaxRunning, TaskRetentionMs: uint64(o.TaskRetention.Milliseconds()), LostAfterMs: optionalMs(o.LostAfter),
		Fitness: o.Fitness,
	}, checkDurations("TaskRetention and LostAfter", o.TaskRetention, o.LostAfter)
}

// runName returns the name of a replica's run. All attempts of a job's run share the default.
func (o SchedulerOptions) runName() string {
	number, due := os.Getenv("TEPUI_JOB_RUN"), os.Getenv("TEPUI_JOB_DUE")
	if o.Run != "" || number == "" || due == "" {
		return o.Run
	}
	return "job run " + number + ", due " + due
}

// spec also returns a hash of the task's identity.
func (t Task) spec() (spec *pb.ScheduledTask, identity [sha256.Size]byte) {
	spec = &pb.ScheduledTask{
		Shell: t.Command, Arguments: t.Args, Image: t.Image, User: t.User, Role: t.Role, Env: t.Env, Secrets: t.Secrets,
		Volumes: t.Volumes, Ports: t.Ports, ContainerPorts: t.ContainerPorts, Inputs: t.Inputs,
		Outputs: slices.Sorted(slices.Values(t.Outputs)),
	}
	encoded, _ := proto.MarshalOptions{Deterministic: true}.Marshal(spec)
	spec.Id, spec.Name, spec.Cpus, spec.MemMb, spec.Scalars = t.ID, t.Name, t.CPUs, t.MemMB, t.Scalars
	spec.Retries, spec.TimeoutMs, spec.KillGraceMs = t.Retries, uint64(t.Timeout.Milliseconds()), optionalMs(t.KillGrace)
	spec.Priority, spec.Constraints, spec.Group, spec.Reuse = t.Priority, t.Constraints, t.Group, t.Reuse
	return spec, sha256.Sum256(encoded)
}

func optionalMs(duration time.Duration) *uint64 {
	if duration == 0 {
		return nil
	}
	return new(uint64(duration.Milliseconds()))
}

func checkDurations(names string, durations ...time.Duration) error {
	for _, duration := range durations {
		if duration != 0 && duration < time.Millisecond {
			return newError(ErrInvalidArgument, "%s must be 0 or at least 1 ms, not %v; give a unit, as in 60*time.Second", names, duration)
		}
	}
	return nil
}
