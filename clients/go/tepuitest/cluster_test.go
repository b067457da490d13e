//go:build cluster

package tepuitest_test

import (
	"errors"
	"testing"

	"tepui.invalid/tepui"
	"tepui.invalid/tepui/tepuitest"
)

func TestAResultSurvivesTheLeader(t *testing.T) {
	cluster := tepuitest.Start(t, tepuitest.Options{Auth: true})
	ctx := t.Context()
	scheduler, err := tepui.StartScheduler(ctx, cluster.Replicas["r1"].Config(), tepui.SchedulerOptions{Name: "test", User: "nobody"})
	if err != nil {
		t.Fatal(err)
	}
	defer scheduler.Close()
	heal := cluster.KillAgent("a1")
	id, err := scheduler.Submit(ctx, tepui.Task{Command: `printf 42 > "$TEPUI_RESULT"`, CPUs: 0.1, MemMB: 32, Retries: 1})
	if heal(); err != nil {
		t.Fatal(err)
	}
	if leader := cluster.Leader(); cluster.KillLeader() != leader {
		t.Fatalf("%s was not killed", leader)
	}
	cluster.SilenceConnections("r1")
	if result, err := scheduler.Result(ctx, id); err != nil || string(result.Value) != "42" {
		t.Fatal(result, err)
	}
	_, err = tepui.ConnectScheduler(ctx, tepui.Config{Masters: cluster.Addresses}, tepui.SchedulerOptions{Name: "test"})
	if !errors.Is(err, tepui.ErrUnauthenticated) && !errors.Is(err, tepui.ErrPermissionDenied) {
		t.Fatalf("a client without a token got %v", err)
	}
}
