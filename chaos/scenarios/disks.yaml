description: Damaged, lost, stale, full and slow disks
agents: 1
workloads: [registers, tasks]
faults: [flip-log, flip-state, flip-witness, flip-cold, wipe-leader, wipe-one, lose-votes, stale-folder]
optionalFaults: [full-disk-leader, full-disk-one, slow-disk, little-room, no-room-leader, no-room-one]
