#!/bin/sh
# Stored applications name their NameNode. A restored copy would run them again, on the files of its original.
set -eu
if [ -s data/namenode ]; then
  [ "$(cat data/namenode)" = "$NAMENODE" ] || rm -rf data/state
elif [ -d data/state ] && find data/state -type f -exec stat -c '%Z %Y' {} + | awk '$1 > $2 + 10' | grep -q .; then
  # Earlier packages stored no address. A restore gives files a content that is older than their inode.
  rm -rf data/state
fi
echo "$NAMENODE" >data/namenode
