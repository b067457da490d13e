description: How long writes stop when the leader is killed, paused or partitioned
masters: 5
agents: 1
seconds: 120
faultSeconds: 4
overlap: false
workloads: [registers]
faults: [kill-leader, pause-leader, isolate-leader, bridge, ring]
