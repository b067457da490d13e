---
tepui:
  # A .deb or .rpm, as a path or URL. Without it, the package comes from the minion's repositories.
  package: salt://packages/tepui_0.5.0_amd64.deb
  # The gRPC addresses of masters to join.
  masters: ['host1.example.org:5060']
  master:
    # The minion that creates the cluster has `init: true` in place of a token. Remove that once the cluster exists.
    token: MASTER_TOKEN
    # More arguments for `tepui init` or `tepui join master`.
    flags: [--advertise, host2.example.org]
  agent:
    token: AGENT_TOKEN
    flags: [--attributes, 'rack:r1']
