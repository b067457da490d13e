#!/bin/bash
# Succeeds if all shards are assigned within the time in $1. A single node cannot hold replicas.
set -eu
wanted=green
if [[ $TEPUI_PEERS != *,* ]]; then wanted=yellow; fi
route="/_cluster/health?wait_for_status=$wanted&timeout=$1&cluster_manager_timeout=$1"
login="Authorization: Basic $(printf %s "opensearch:${PASSWORD:-}" | base64 | tr -d '\n')"
if [ -e certificate.pem ]; then
  status=$(printf '%s\n' "$login" | curl -q -sS --noproxy '*' -o /dev/null -w '%{http_code}' -H @- --cacert certificate.pem \
    --connect-to "::$TEPUI_HOST_IP:$PORT_HTTP" "https://tepui.internal$route")
else
  exec 3<>"/dev/tcp/$TEPUI_HOST_IP/$PORT_HTTP"
  printf 'GET %s HTTP/1.0\r\n%s\r\n\r\n' "$route" "$login" >&3
  read -r _ status _ <&3
fi
if [ "$status" != 200 ]; then
  echo "The cluster's health is not $wanted" >&2
  exit 1
fi
