description: ZooKeeper's znodes, sessions, locks and watches through failovers
agents: 1
workloads: [tree, session, lock, watch]
faults: [kill-leader, kill-one, kill-all, pause-leader, pause-one, isolate-leader, isolate-one, reset-links]
