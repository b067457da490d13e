description: Partitions and slow links between five masters, agents and frameworks
masters: 5
agents: 1
seconds: 90
workloads: [registers, tasks]
faults:
  [
    isolate-leader,
    isolate-one,
    mute-leader,
    deafen-leader,
    reset-links,
    bridge,
    ring,
    delay,
    jitter,
    slow-link,
    isolate-agent,
    isolate-frameworks,
  ]
optionalFaults: [packet-loss, blackhole-leader]
