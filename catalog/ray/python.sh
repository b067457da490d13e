#!/bin/sh
# python.sh SCRIPT | --stdin [ARGUMENTS]: runs Python with Ray and its settings.
set -eu
export HOME="$PWD" PYTHONPATH="$PWD/ray:$PWD/libraries" PYTHONUNBUFFERED=1
export RAY_AUTH_MODE=token RAY_AUTH_TOKEN_PATH="$PWD/token"

# With its usage reports off, Ray still reports that they are off. A URL without a scheme prevents that.
export RAY_USAGE_STATS_ENABLED=0 RAY_USAGE_STATS_REPORT_URL=nowhere
# Without this file, Ray asks the metadata services of three clouds where it runs.
[ -e ray_bootstrap_config.yaml ] || echo '{}' >ray_bootstrap_config.yaml
# Otherwise, a process that does not know its node yet finds its address by a UDP connect to 8.8.8.8.
export RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER=0

# The monitor would kill Ray's tasks when other tasks fill the host's memory.
export RAY_memory_monitor_refresh_ms=0
# A new sandbox has no compiled modules, so Python starts slowly on a busy host.
export RAY_raylet_start_wait_time_s=300 RAY_agent_register_timeout_ms=300000 RAY_worker_register_timeout_seconds=300
export RAY_enable_metrics_collection=0
export RAY_DEFAULT_PYTHON_VERSION_MATCH_LEVEL=minor

[ "$1" = --stdin ] || exec "$PYTHON" "$@"
shift
directory=$(mktemp -d "$PWD/script.XXXXXX")
trap 'rm -rf "$directory"' EXIT
cat >"$directory/script.py"
"$PYTHON" "$directory/script.py" "$@"
