// Package tepuitest starts a cluster of real processes on loopback for a test, and injects faults. It runs
// `tepui chaos cluster`, so the program tepui must be on PATH, or the variable TEPUI_PROGRAM must name it.
package tepuitest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"strconv"
	"sync"
	"testing"
	"time"

	"tepui.invalid/tepui"
)

// Options describes a cluster. A field that is zero has its default.
type Options struct {
	// Masters is 1, 3 or 5, by default 3. They are called m1, m2, and so on.
	Masters int
	// Agents is at most 8, by default 1, and negative for none. They are called a1, a2, and so on.
	Agents int
	// Replicas is how many replicas of your program get their own addresses: at most 5, by default 1. They are called r1, and so on.
	Replicas int
	// Auth makes the masters refuse clients without a token.
	Auth bool
	// AgentTimeout is how long an agent may be silent before it is unreachable, from 1 s to 30 s, by default 15 s.
	AgentTimeout time.Duration
}

// Endpoints say how to reach the masters.
type Endpoints struct {
	// Addresses are for gRPC, and HTTP has those of the HTTP listeners.
	Addresses, HTTP []string
	// ZooKeeper is a connect string, and MesosMaster a zk:// URL.
	ZooKeeper, MesosMaster string
	// Env has the variables that [tepui.ConfigFromEnv] and the program tepui read.
	Env map[string]string
}

// Config returns a configuration with the addresses and the admin's token.
func (e Endpoints) Config() tepui.Config {
	config := tepui.Config{Masters: e.Addresses}
	if token := e.Env["TEPUI_TOKEN"]; token != "" {
		config.Token = func() (string, error) { return token, nil }
	}
	return config
}

// Cluster lives until its test ends. Its methods fail that test on an error, so call them from the test's goroutine.
//
// A method that returns heal keeps its fault in force until heal is called, which waits until all masters serve again.
// One fault can be in force at a time. The other methods heal their fault before they return.
type Cluster struct {
	Endpoints
	// Replicas has each replica's own addresses. A fault of a replica affects only the clients that use them.
	Replicas map[string]Endpoints
	// Directory has each process's log and data.
	Directory string

	t        testing.TB
	mu       sync.Mutex
	requests io.WriteCloser
	replies  *json.Decoder
}

type request = map[string]any

type reply struct {
	Master string
	Tasks  []string
	Error  *struct{ Code, Message string }
}

// Start returns once the cluster has a leader and all of its agents.
func Start(t testing.TB, options Options) *Cluster {
	t.Helper()
	command := exec.Command(cmp.Or(os.Getenv("TEPUI_PROGRAM"), "tepui"), "chaos", "cluster",
		"--masters", strconv.Itoa(cmp.Or(options.Masters, 3)),
		"--agents", strconv.Itoa(max(0, cmp.Or(options.Agents, 1))),
		"--replicas", strconv.Itoa(cmp.Or(options.Replicas, 1)),
		"--agent-timeout", strconv.FormatInt(cmp.Or(options.AgentTimeout, 15*time.Second).Milliseconds(), 10)+"ms")
	if options.Auth {
		command.Args = append(command.Args, "--auth")
	}
	var stderr bytes.Buffer
	command.Stderr = &stderr
	requests, inErr := command.StdinPipe()
	replies, outErr := command.StdoutPipe()
	if err := cmp.Or(inErr, outErr, command.Start()); err != nil {
		t.Fatalf("cannot run tepui; put it on PATH, or set TEPUI_PROGRAM: %v", err)
	}
	c := &Cluster{t: t, requests: requests, replies: json.NewDecoder(replies)}
	t.Cleanup(func() {
		requests.Close()
		if err := command.Wait(); err != nil {
			t.Errorf("tepui chaos cluster: %v\n%s", err, &stderr)
		}
	})
	if err := c.replies.Decode(c); err != nil {
		t.Fatal("the cluster did not start")
	}
	return c
}

// Leader returns the name of the leading master.
func (c *Cluster) Leader() string { return c.ask("leader", request{}).Master }

// KillLeader kills the leader, waits for another one, restarts the killed master, and returns its name.
func (c *Cluster) KillLeader() string { return c.ask("killLeader", request{}).Master }

// LoseAgent kills an agent and its tasks for good, starts a new one of that name, and returns the lost tasks' ids. With
// an empty name, it chooses an agent that runs a task.
func (c *Cluster) LoseAgent(agent string) []string {
	if agent == "" {
		return c.ask("loseAgent", request{}).Tasks
	}
	return c.ask("loseAgent", request{"agent": agent}).Tasks
}

// ExpireSession expires a replica's sessions.
func (c *Cluster) ExpireSession(replica string) { c.ask("expireSession", request{"replica": replica}) }

// SilenceConnections leaves a replica's connections open, but lets nothing pass on them. New connections work.
func (c *Cluster) SilenceConnections(replica string) {
	c.ask("silenceConnections", request{"replica": replica})
}

// PauseLeader stops the leader with SIGSTOP.
func (c *Cluster) PauseLeader() (heal func()) { return c.hold("pauseLeader", request{}) }

// IsolateLeader cuts the leader off from the other masters, while clients still reach it.
func (c *Cluster) IsolateLeader() (heal func()) { return c.hold("isolateLeader", request{}) }

// KillMaster kills a master with SIGKILL.
func (c *Cluster) KillMaster(master string) (heal func()) {
	return c.hold("killMaster", request{"master": master})
}

// PauseMaster stops a master with SIGSTOP.
func (c *Cluster) PauseMaster(master string) (heal func()) {
	return c.hold("pauseMaster", request{"master": master})
}

// KillAgent kills an agent with SIGKILL. Its tasks keep running.
func (c *Cluster) KillAgent(agent string) (heal func()) {
	return c.hold("killAgent", request{"agent": agent})
}

// PauseAgent stops an agent with SIGSTOP. Its tasks keep running.
func (c *Cluster) PauseAgent(agent string) (heal func()) {
	return c.hold("pauseAgent", request{"agent": agent})
}

// IsolateFramework cuts a replica off from the masters.
func (c *Cluster) IsolateFramework(replica string) (heal func()) {
	return c.hold("isolateFramework", request{"replica": replica})
}

// PauseFramework stops a replica's process, which the test has started. heal first waits until its sessions have expired.
func (c *Cluster) PauseFramework(replica string, pid int) (heal func()) {
	return c.hold("pauseFramework", request{"replica": replica, "pid": pid})
}

// DropReply lets a replica's next "launch" or "write" commit, and drops the reply.
func (c *Cluster) DropReply(replica, kind string) (heal func()) {
	return c.hold("dropReply", request{"replica": replica, "request": kind})
}

// DropRequest drops a replica's next "launch" or "write" before it reaches a master.
func (c *Cluster) DropRequest(replica, kind string) (heal func()) {
	return c.hold("dropRequest", request{"replica": replica, "request": kind})
}

func (c *Cluster) hold(fault string, fields request) (heal func()) {
	c.ask(fault, fields)
	return sync.OnceFunc(func() { c.ask("heal", request{}) })
}

func (c *Cluster) ask(action string, fields request) (answer reply) {
	c.mu.Lock()
	defer c.mu.Unlock()
	fields["do"] = action
	if err := cmp.Or(json.NewEncoder(c.requests).Encode(fields), c.replies.Decode(&answer)); err != nil {
		c.t.Fatalf("%s: the cluster has ended: %v", action, err)
	}
	if answer.Error != nil {
		c.t.Fatalf("%s: %s: %s", action, answer.Error.Code, answer.Error.Message)
	}
	return answer
}
