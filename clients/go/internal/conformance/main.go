// The program that clients/conformance/README.md specifies.
package main

import (
	"cmp"
	"log"
	"os"
	"strconv"
	"time"

	"tepui.invalid/tepui"
)

func main() {
	config := must(tepui.ConfigFromEnv())
	config.SessionTimeout = 3 * time.Second
	config.CallTimeout = must(time.ParseDuration(cmp.Or(os.Getenv("CONFORMANCE_CALL_TIMEOUT_MS"), "30000") + "ms"))
	switch args := os.Args[1:]; {
	case len(args) == 1 && args[0] == "tree":
		serveTree(config)
	case len(args) == 1 && args[0] == "scheduler":
		serveScheduler(config)
	case len(args) == 4 && args[0] == "items":
		runItems(config, args[1], must(strconv.Atoi(args[2])), args[3])
	default:
		log.Fatal("usage: conformance tree | conformance scheduler | conformance items NAME COUNT COMMAND")
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
