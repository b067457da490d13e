#!/bin/sh
# Runs the program of this name. Its prefix is fixed, but each sandbox has another path, so the prefix is a file descriptor.
if [ "${0##*/}" = pg_rewind ] && [ "$1" != --help ]; then
  # A backup of half-rewound files must not count as a base of the archive.
  rm -f "$HOME/data/spool/state.json"
fi
exec "$HOME/postgres/bin/${0##*/}" "$@" 9<"$HOME/postgres"
