#!/bin/sh
# Checks that a run of count-words.mjs has the same total as a count in one process. Usage: check-words.sh OUTPUT FILE...
set -eu
export LC_ALL=C
output=${1:?Usage: check-words.sh OUTPUT FILE...}
shift

if [ ! -e "$output/total" ]; then
  echo "the graph has not finished"
  exit 1
fi

awk 1 "$@" < /dev/null | tr -s ' \t' '\n' | grep -a . | sort | uniq -c | awk '{ print $1, $2 }' | sort -k1,1nr -k2 |
  diff - "$output/total"
