description: The leader is killed again and again
workloads: [registers, tasks, session]
faults: [kill-leader]
