#!/bin/sh
# install.sh PACKAGE: installs Tepui in a root of deploy/support/host.sh, which then boots nothing but the journal.
set -eu
[ "${container:-}" = tepui-test ]
dpkg --install "$1"
rm -rf /etc/systemd/system/*.wants /lib/systemd/system/*.wants /lib/systemd/system-generators
systemctl add-wants sysinit.target systemd-journald.service
systemctl mask systemd-journald-audit.socket systemd-tmpfiles-setup.service modprobe@.service
: >/etc/machine-id
