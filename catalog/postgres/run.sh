#!/bin/sh
# run member | verify | create-database NAME | psql … | pg_PROGRAM … | a command of control.py
set -eu
export HOME="$PWD" PATH="$PWD/bin:$PWD/postgres/bin:$PATH" PYTHONPATH="$PWD/patroni" PYTHONUNBUFFERED=1 LC_ALL=C

case "$1" in
  member) exec python3 member.py ;;
  verify) exec python3 verify.py ;;
  create-database) exec python3 databases.py "$2" ;;
  psql | pg*)
    export PGHOST=primary PGUSER=postgres PGPASSWORD="$SUPERUSER_PASSWORD" PGCLIENTENCODING=UTF8
    exec "$@"
    ;;
  *) exec python3 control.py "$@" ;;
esac
