description: The leader is killed again and again
workloads: [registers, tasks]
faults: [kill-leader]
