#!/bin/sh
# Debian's preinst and RPM's pre-install script. It refuses an upgrade that would skip a release, before any file is replaced.
# The installed `tepui upgrade-host` cannot do that, since it does not know what this release needs.
set -e
# build.sh fills this in.
previous=@PREVIOUS_RELEASE@
manifest=/opt/tepui/package.json
[ -f $manifest ] || exit 0
installed=$(sed -n 's/^  "version": "\(.*\)",$/\1/p' $manifest)

refuse() {
  echo "tepui: $1" >&2
  exit 1
}

# pids_of PATTERN: the processes whose command lines match, except those in containers.
pids_of() {
  LC_ALL=C grep -lsaE "$1" /proc/[0-9]*/cmdline | cut -d/ -f3 | while read -r pid; do
    # shellcheck disable=SC3013 # dash and bash have -ef.
    if [ "/proc/$pid/root" -ef / ]; then echo "$pid"; fi
  done
}

oldest=$({ echo "$installed" && echo $previous; } | sort -V | head -n 1)
if [ "$oldest" != $previous ] && [ -n "$(pids_of '(^|/)tepui.(master|agent).--')" ]; then
  refuse "this host runs release $installed, and a running cluster upgrades one release at a time. Upgrade every host to $previous first, or stop the masters and agents of all hosts before you install this package."
fi

# The agent refuses such a supervisor too, but only after the files are replaced. Those of 0.1.0 lack the flag --no-opt.
for pid in $(pids_of 'agent/holder/main\.js'); do
  if ! grep -qsa -e --no-opt "/proc/$pid/cmdline" && grep -qs "^PPid:.$pid\$" /proc/[0-9]*/status; then
    refuse "this host's task supervisor (pid $pid) still runs tasks, and is of release 0.1.0, which this release cannot use. Move the tasks away with \`tepui agents drain\`, or stop them with \`kill $pid\`, and then install this package again."
  fi
done
