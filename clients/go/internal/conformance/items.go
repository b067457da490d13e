package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"sync"

	"tepui.invalid/tepui"
)

const (
	taskCPUs  = 0.1
	taskMemMB = 32
)

func runItems(config tepui.Config, name string, count int, command string) {
	ctx := context.Background()
	scheduler := must(tepui.StartScheduler(ctx, config, tepui.SchedulerOptions{Name: name, User: "nobody"}))
	fmt.Println("active")
	var runs sync.WaitGroup
	for i := range count {
		runs.Go(func() {
			id := fmt.Sprintf("item-%d", i)
			result, err := scheduler.Run(ctx, tepui.Task{
				ID: id, Command: command, CPUs: taskCPUs, MemMB: taskMemMB, Env: map[string]string{"ITEM": id},
			})
			if err != nil && !errors.Is(err, tepui.ErrTaskFailed) {
				log.Fatal(err)
			}
			fmt.Println("done", id, result.State)
		})
	}
	runs.Wait()
	if err := scheduler.Finish(ctx, 0); err != nil {
		log.Fatal(err)
	}
	fmt.Println("finished")
}
