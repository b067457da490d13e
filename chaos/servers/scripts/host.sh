#!/bin/sh
# host.sh LAYERS DIRECTORY COMMAND…: runs COMMAND as pid 1 in an overlay of LAYERS (top first, separated by colons).
# What it writes goes to DIRECTORY/upper. The directories in $SHARED are visible in it, read-only.
# The script in $PREPARE may add mounts; it gets DIRECTORY.
# It has its own namespaces, except the network's, and cannot change the kernel's settings.
set -eu
if [ $$ -ne 1 ]; then
  # systemd takes over the cgroup that it starts in.
  if [ -n "${CGROUP:-}" ]; then echo $$ >"$CGROUP/cgroup.procs"; fi
  exec unshare --mount --pid --uts --ipc --cgroup --kill-child sh "$0" "$@"
fi

layers=$1 directory=$2
shift 2
root=$directory/root
mkdir -p "$directory/upper" "$directory/work" "$root"
mount -t overlay overlay -o "lowerdir=$layers,upperdir=$directory/upper,workdir=$directory/work" "$root"
mount -t proc proc "$root/proc"
mount --bind -o ro "$root/proc/sys" "$root/proc/sys"
mount -t sysfs -o ro sysfs "$root/sys"
if [ -n "${CGROUP:-}" ]; then mount -t cgroup2 cgroup2 "$root/sys/fs/cgroup"; fi
mount -t tmpfs -o mode=755 tmpfs "$root/run"
mount -t tmpfs -o mode=755 tmpfs "$root/dev"
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty "$root/dev"
mkdir "$root/dev/pts"
mkdir -m 1777 "$root/dev/shm"
mount -t devpts -o newinstance,ptmxmode=666 devpts "$root/dev/pts"
ln -s pts/ptmx "$root/dev/ptmx"
ln -s /proc/self/fd "$root/dev/fd"
for shared in ${SHARED:-}; do
  mkdir -p "$root$shared"
  mount --bind -o ro "$shared" "$root$shared"
done
echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/unsafe-io"
hostname "$(basename "$directory" | cut -c -20 | sed 's/-$//')"
hostname >"$root/etc/hostname"
echo "127.0.0.1 localhost $(hostname)" >"$root/etc/hosts"
if [ -n "${PREPARE:-}" ]; then sh "$PREPARE" "$directory"; fi

cd "$root"
PATH=/usr/sbin:/usr/bin:/sbin:/bin
pivot_root . mnt
umount --lazy /mnt
exec env -i PATH=$PATH HOME=/root LANG=C.UTF-8 container=tepui-test "$@"
