# yaml-language-server: $schema=../../docs/reference/spec.schema.json
# Every night: extract, then four tasks that each transform a part.
kind: job
name: etl/extract
schedule: 30 2 * * *
timeZone: Europe/Berlin
command: echo extracting
retries: 2
timeLimit: 1h
---
kind: job
name: etl/transform
parents: [etl/extract]
count: 4
parallelism: 2
command: echo transforming part $TEPUI_JOB_INDEX
