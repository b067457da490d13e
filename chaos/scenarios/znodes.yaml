description: The SDK's transactions, fenced locks and watches through failovers
agents: 1
workloads: [transactions, fenced-lock, subtree-watch]
faults:
  [
    kill-leader,
    kill-one,
    kill-all,
    pause-leader,
    pause-one,
    isolate-leader,
    isolate-one,
    deafen-leader,
    reset-links,
  ]
