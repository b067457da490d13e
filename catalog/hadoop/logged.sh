#!/bin/sh
# A readiness check that reads the server's log. A restart in place keeps the sandbox, so earlier runs must not count.
#   logged.sh start PID   before the server starts
#   logged.sh has TEXT…   succeeds once this run has logged each text
set -eu
action=$1
shift
started='Starting the server'

if [ "$action" = start ]; then
  rm -f logged
  echo "$started" >&2
  echo "$1" >server.pid
  exit
fi

# Until the new server has written its pid, the files are those of the last one.
kill -0 "$(cat server.pid)"
# The file outlasts the rotation of the log.
if [ -e logged ]; then exit; fi
for text; do
  awk -v started="$started" -v text="$text" \
    'index($0, text) { found = 1 } $0 ~ started "$" { found = 0 } END { exit !found }' stderr
done
touch logged
