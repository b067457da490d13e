# The build fails unless each key has had its effect.
services:
  tool:
    scale: 0
    x-tepui: { stateful: false }
    build:
      additional_contexts:
        tools: ../pages/web
      labels:
        team: tools
      extra_hosts:
        - mirror=192.0.2.7
      secrets:
        - source: token
          target: renamed
      ulimits:
        nofile: 777
      network: host
      no_cache: true
      dockerfile_inline: |
        FROM scratch
        COPY --from=tools busybox /bin/busybox
        RUN ["/bin/busybox", "--install", "-s", "/bin"]
        RUN --mount=type=secret,id=renamed grep -q environment /run/secrets/renamed
        RUN grep '192.0.2.7.*mirror' /etc/hosts && test $$(ulimit -n) = 777

secrets:
  token:
    environment: BUILD_TOKEN
