# What `npm run stubs` generates from protos/.
version: v2
inputs:
  - directory: protos
    paths:
      - protos/mesos/v1/agent/agent.proto
      - protos/mesos/v1/mesos.proto
      - protos/mesos/v1/scheduler/scheduler.proto
      - protos/tepui/v1/common.proto
      - protos/tepui/v1/coordination.proto
      - protos/tepui/v1/files.proto
      - protos/tepui/v1/relay.proto
      - protos/tepui/v1/scheduler.proto
      - protos/tepui/v1/schedulers.proto
      - protos/tepui/v1/znodes.proto
plugins:
  - { local: protoc-gen-go, out: proto, opt: paths=source_relative }
  - { local: protoc-gen-go-grpc, out: proto, opt: paths=source_relative }
