#!/bin/sh
# prepare.sh DIRECTORY: adds to a root of host.sh what an agent needs for containers and volumes.
set -eu
root=$1/root

# Of the kernel's settings, only those of its own network namespaces are writable.
mount --bind /proc/sys/net "$root/proc/sys/net"
cat /proc/sys/kernel/random/uuid >"$root/run/boot_id"
mount --bind "$root/run/boot_id" "$root/proc/sys/kernel/random/boot_id"

# The root of each hierarchy is this host's own cgroup.
cgroups=$(grep -E '^\S+ /sys/fs/cgroup\S* cgroup2? ' /proc/mounts)
mount -t tmpfs -o mode=755 tmpfs "$root/sys/fs/cgroup"
echo "$cgroups" | while read -r _ point type options _; do
  mkdir -p "$root$point"
  mount -t "$type" -o "$options" "$type" "$root$point"
done
if [ ! -e /sys/fs/cgroup/cgroup.controllers ]; then mount -o remount,ro,bind "$root/sys/fs/cgroup"; fi

mkdir "$root/dev/net"
mknod -m 666 "$root/dev/net/tun" c 10 200
mknod -m 600 "$root/dev/loop-control" c 10 237
for n in $(seq 0 63); do mknod -m 600 "$root/dev/loop$n" b 7 "$n"; done
ln -s fd/0 "$root/dev/stdin"
ln -s fd/1 "$root/dev/stdout"
ln -s fd/2 "$root/dev/stderr"

# The overlay of a container cannot write to another overlay. All hosts share /srv, as they would by NFS.
mkdir -p "$1/disk"
mount --bind "$1/disk" "$root/var/lib/tepui"
mount --bind "$1/../srv" "$root/srv"
