// Checks the output of `tepui chaos check --export` with Porcupine, as a second opinion.
// It reads standard input, prints one line per register, and exits with 1 unless all are linearizable.
package main

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

const absent = -1

type register struct {
	Value   string
	Version int
}

type action struct {
	F        string
	Value    string
	Expected int
}

type outcome struct {
	Kind    string
	Value   string
	Version int
	Absent  bool
}

type history struct {
	Key        string
	Initial    register
	Operations []struct {
		Action   action
		Outcome  outcome
		InvokeNs int64
		ReturnNs *int64
	}
}

// apply returns the register after a write, and whether the write is accepted.
func apply(state register, a action) (register, bool) {
	present := state.Version != absent
	switch a.F {
	case "create":
		return register{a.Value, 0}, !present
	case "delete":
		return register{"", absent}, present && state.Version == a.Expected
	case "cas":
		return register{a.Value, state.Version + 1}, present && state.Version == a.Expected
	default:
		return register{a.Value, state.Version + 1}, present
	}
}

func step(current, input, output any) (bool, any) {
	state, a, o := current.(register), input.(action), output.(outcome)
	if a.F == "read" {
		return state == register{o.Value, o.Version}, state
	}
	next, accepted := apply(state, a)
	switch o.Kind {
	case "ok":
		return accepted && (a.F == "delete" || next.Version == o.Version), next
	case "mismatch":
		return !accepted && o.Absent == (state.Version == absent), state
	}
	// An unanswered write never returns, so one that did not happen is ordered after everything else.
	if accepted {
		return true, next
	}
	return true, state
}

func check(h history) porcupine.CheckResult {
	operations := make([]porcupine.Operation, len(h.Operations))
	for i, o := range h.Operations {
		returned := int64(math.MaxInt64)
		if o.ReturnNs != nil {
			returned = *o.ReturnNs
		}
		operations[i] = porcupine.Operation{Input: o.Action, Output: o.Outcome, Call: o.InvokeNs, Return: returned}
	}
	model := porcupine.Model{Init: func() any { return h.Initial }, Step: step}
	return porcupine.CheckOperationsTimeout(model, operations, time.Minute)
}

func main() {
	var histories []history
	if err := json.NewDecoder(os.Stdin).Decode(&histories); err != nil {
		fmt.Fprintln(os.Stderr, "standard input is not an exported history:", err)
		os.Exit(2)
	}
	words := map[porcupine.CheckResult]string{
		porcupine.Ok:      "linearizable",
		porcupine.Illegal: "violation",
		porcupine.Unknown: "undecided",
	}
	code := 0
	for _, h := range histories {
		result := check(h)
		fmt.Println(h.Key, words[result])
		if result != porcupine.Ok {
			code = 1
		}
	}
	os.Exit(code)
}
