# yaml-language-server: $schema=../../docs/reference/spec.schema.json
# The cron job that `npm start` runs. With six fields, the first is the seconds.
kind: job
name: clock
schedule: '*/15 * * * * *'
command: date
mem: 32M
