#!/bin/sh
# python.sh PYTHON'S ARGUMENTS | --stdin [ARGUMENTS]: runs Python with Dask and its settings.
set -eu
export HOME="$PWD" PYTHONPATH="$PWD/dask:$PWD/libraries:$PWD/modules" PYTHONUNBUFFERED=1
export DASK_CONFIG="$PWD/dask.yaml"

[ "$1" = --stdin ] || exec "$PYTHON" "$@"
shift
directory=$(mktemp -d "$PWD/script.XXXXXX")
trap 'rm -rf "$directory"' EXIT
cat >"$directory/script.py"
"$PYTHON" "$directory/script.py" "$@"
