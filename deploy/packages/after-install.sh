#!/bin/sh
# Debian's postinst and RPM's %post.
set -e
if ! getent passwd tepui >/dev/null; then
  useradd --system --user-group --no-create-home --home-dir /var/lib/tepui --shell /usr/sbin/nologin tepui
fi
