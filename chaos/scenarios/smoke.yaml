description: A killed, a paused and a partitioned leader
agents: 1
seconds: 17
workloads: [registers, tasks]
faults: [kill-leader, pause-leader, isolate-leader]
