description: The leader's clock jumps or runs fast; needs libfaketime
agents: 1
seconds: 30
workloads: [registers, tasks, session, lock]
faults: [clock-step, clock-drift]
