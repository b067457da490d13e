#!/bin/bash
# Succeeds if all shards are assigned within the time in $1. A single node cannot hold replicas.
set -eu
wanted=green
if [[ $TEPUI_PEERS != *,* ]]; then wanted=yellow; fi
exec 3<>"/dev/tcp/$TEPUI_HOST_IP/$PORT_HTTP"
printf 'GET /_cluster/health?wait_for_status=%s&timeout=%s&cluster_manager_timeout=%s HTTP/1.0\r\n' \
  "$wanted" "$1" "$1" >&3
printf 'Authorization: Basic %s\r\n\r\n' "$(printf %s "opensearch:${PASSWORD:-}" | base64 | tr -d '\n')" >&3
read -r _ status _ <&3
if [ "$status" != 200 ]; then
  echo "The cluster's health is not $wanted" >&2
  exit 1
fi
