// Prints what go-zookeeper and Telegraf read from the four-letter words of the server at the first argument.
package main

import (
	"encoding/json"
	"log"
	"os"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/influxdata/telegraf"
	"github.com/influxdata/telegraf/config"
	"github.com/influxdata/telegraf/plugins/inputs/zookeeper"
)

type accumulator struct {
	telegraf.Accumulator
	fields map[string]any
	state  string
}

func (a *accumulator) AddFields(_ string, fields map[string]any, tags map[string]string, _ ...time.Time) {
	a.fields, a.state = fields, tags["state"]
}

func (*accumulator) AddError(err error) {
	check(err)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	servers := os.Args[1:2]
	stats, _ := zk.FLWSrvr(servers, time.Minute)
	check(stats[0].Error)
	// FLWCons never reports success, since ZooKeeper too lists the asking connection, which has no session.
	connections, _ := zk.FLWCons(servers, time.Minute)
	check(connections[0].Error)
	operations := []string{}
	for _, client := range connections[0].Clients {
		operations = append(operations, client.LastOperation)
	}
	gathered := &accumulator{}
	input := zookeeper.Zookeeper{Servers: servers, Timeout: config.Duration(time.Minute), ParseFloats: "float"}
	check(input.Gather(gathered))
	check(json.NewEncoder(os.Stdout).Encode(map[string]any{
		"ok":         zk.FLWRuok(servers, time.Minute)[0],
		"mode":       stats[0].Mode.String(),
		"version":    stats[0].Version,
		"operations": operations,
		"state":      gathered.state,
		"fields":     gathered.fields,
	}))
}
