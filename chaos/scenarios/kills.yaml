description: The leader and your program (--workload) are killed again and again
seconds: 15
workloads: [framework]
faults: [kill-leader, kill-framework]
