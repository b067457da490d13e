description: Deployments, volumes and scheduled jobs through failovers
workloads: [services, jobs]
faults: [kill-leader, pause-leader, isolate-leader, kill-agent, kill-all]
