#!/bin/sh
# install.sh [PACKAGE]: installs Tepui in a root of host.sh, which then boots nothing but the journal.
# Without a Debian package, it does for the files in /opt/tepui what that package would.
set -eu
[ "${container:-}" = tepui-test ]
if [ $# -gt 0 ]; then
  dpkg --install "$1"
else
  cd /opt/tepui
  ./node --version || {
    echo "This Node does not run on Debian 12. Use Tepui's Debian package, or an official build of Node." >&2
    exit 1
  }
  sed -i '/^.:. /s|exec node |exec /opt/tepui/node |' bin/tepui
  chmod -R a+rX /opt
  ln -s /opt/tepui/bin/tepui /usr/bin/tepui
  cp -r --no-preserve=mode deploy/systemd/* /lib/systemd/system
  chmod -R a+rX /lib/systemd/system
  mkdir /etc/tepui /var/lib/tepui
  sh deploy/packages/after-install.sh
fi
rm -rf /etc/systemd/system/*.wants /lib/systemd/system/*.wants /lib/systemd/system-generators
systemctl add-wants sysinit.target systemd-journald.service
systemctl mask systemd-journald-audit.socket systemd-tmpfiles-setup.service modprobe@.service
: >/etc/machine-id
