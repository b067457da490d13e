description: Every workload, and every fault that this host can inject into five masters
masters: 5
seconds: 300
workloads: [registers, tasks, http, jobs, tree, session, lock, watch, capacity, quota, services, framework]
faults: [kill-leader, kill-one, kill-all, kill-agent, kill-framework, kill-executor, kill-supervisor, pause-leader, pause-one, pause-all, isolate-leader, isolate-one, isolate-agent, isolate-frameworks, mute-leader, deafen-leader, reset-links, bridge, ring, delay, jitter, slow-link, flip-log, flip-state, flip-witness, flip-cold, wipe-leader, wipe-one, lose-votes, stale-folder, grow, grow-kill, shrink-leader, shrink-one, replace-leader, replace-kill]
optionalFaults: [full-disk-leader, full-disk-one, slow-disk, little-room, no-room-leader, no-room-one, clock-step, clock-drift]
