#!/bin/sh
# Spreads the partitions of some topics, or of all, over all brokers: rebalance.sh BROKERS [TOPIC…]
set -eu
brokers=$(seq -s , 0 $(($1 - 1)))
shift
topics=${*:-$(sh tool.sh TopicCommand --list)}
if [ -z "$topics" ]; then
  echo 'There are no topics.'
  exit
fi
list=
for topic in $topics; do list="${list:+$list,}{\"topic\":\"$topic\"}"; done
echo "{\"version\":1,\"topics\":[$list]}" >topics.json
reassign() { sh tool.sh reassign.ReassignPartitionsCommand "$@"; }
if ! proposal=$(reassign --generate --topics-to-move-json-file topics.json --broker-list "$brokers"); then
  echo "$proposal" | head -n 1 >&2
  exit 1
fi
echo "$proposal" | tail -n 1 >reassignment.json
reassign --execute --reassignment-json-file reassignment.json
while :; do
  moving=$(reassign --list)
  case $moving in
    'No partition reassignments'*) break ;;
    *) sleep 5 ;;
  esac
done
echo 'All partitions have been moved.'
