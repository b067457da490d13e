description: Masters join, leave and are replaced
workloads: [registers, tasks]
faults: [grow, grow-kill, shrink-leader, shrink-one, replace-leader, replace-kill]
