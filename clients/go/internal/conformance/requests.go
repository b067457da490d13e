package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log"
	"os"
	"sync"

	"tepui.invalid/tepui"
)

type request struct {
	ID, Grant, Count, Limit                int
	Op, Path, Data                         string
	Version                                *uint32
	TimeoutMs                              *int
	Sequential, Ephemeral, Parents, Shared bool

	Name, Task, State, WithLaunch, WithResult string
	Run                                       string
	MaxRunning                                uint32
	Spec                                      tepui.Task
	Specs                                     []tepui.Task
	File                                      *tepui.File
}

type fields = map[string]any

var output sync.Mutex

// serve runs the requests of standard input concurrently, until it ends. run returns nil if it has replied itself.
func serve(run func(context.Context, request) (fields, error)) {
	for input := json.NewDecoder(os.Stdin); ; {
		var r request
		if err := input.Decode(&r); err == io.EOF {
			output.Lock() // Closing the client ends the calls, grants and watches, which the suite need not hear of.
			return
		} else if err != nil {
			log.Fatal(err)
		}
		go func() {
			answer, err := run(context.Background(), r)
			if err != nil {
				log.Print(r.Op, ": ", err)
				answer = fields{"error": err.(*tepui.Error).Code, "unknown": errors.Is(err, tepui.ErrOutcomeUnknown)}
			}
			if answer != nil {
				reply(r.ID, answer)
			}
		}()
	}
}

func reply(id int, answer fields) {
	output.Lock()
	defer output.Unlock()
	answer["id"] = id
	must(os.Stdout.Write(append(must(json.Marshal(answer)), '\n')))
}
