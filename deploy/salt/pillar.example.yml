---
tepui:
  # A .deb or .rpm, as a path or URL. Without it, the package comes from the minion's repositories.
  package: salt://packages/tepui_0.6.0_amd64.deb
  # The gRPC addresses of masters to join.
  masters: ['host1.example.org:5060']
  master:
    # The minion on which you ran `tepui init --no-start` may have `init: true` in place of a token.
    token: MASTER_TOKEN
    # More arguments for `tepui join master`.
    flags: [--advertise, host2.example.org]
  agent:
    token: AGENT_TOKEN
    flags: [--attributes, 'rack:r1']
