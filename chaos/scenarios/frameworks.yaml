description: Frameworks, executors and task supervisors are killed; capacity and quota hold
workloads: [tasks, http, framework, capacity, quota]
faults:
  [kill-leader, kill-agent, kill-framework, kill-executor, kill-supervisor, isolate-agent, isolate-frameworks]
