description: A rolling upgrade under load, then failovers; needs --from
seconds: 20
workloads: [registers, tasks, session]
faults: [rolling-upgrade, kill-leader]
