#!/bin/sh
# Runs the program of this name. Its prefix is fixed, but each sandbox has another path, so the prefix is a file descriptor.
exec "$HOME/postgres/bin/${0##*/}" "$@" 9<"$HOME/postgres"
