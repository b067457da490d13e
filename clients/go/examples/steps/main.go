// Runs 30 steps in order, however often the masters or this program die. A step is repeated only if it fails or is lost.
package main

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"os"

	"tepui.invalid/tepui"
)

func main() {
	ctx := context.Background()
	config, err := tepui.ConfigFromEnv()
	check(err)
	scheduler, err := tepui.StartScheduler(ctx, config, tepui.SchedulerOptions{Name: "steps", User: "nobody"})
	check(err)
	env := map[string]string{"DIR": cmp.Or(os.Getenv("TEPUI_CHAOS_DIR"), ".")}
	for step := 1; step <= 30; step++ {
		id, command := fmt.Sprint("step-", step), fmt.Sprintf(`echo %d >> "$DIR/steps"; sleep 1`, step)
		result, err := scheduler.Run(ctx, tepui.Task{ID: id, Command: command, Env: env, CPUs: 0.1, MemMB: 32, Retries: 3})
		check(err)
		fmt.Println(step, result.State)
	}
	check(scheduler.Finish(ctx, 0))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
