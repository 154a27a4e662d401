#!/usr/bin/env bash
# boot.sh NAME ROOT INIT... is the first process of a machine's namespaces. It runs in the folder that is the
# machine's disk, mounts what systemd expects of a container, and becomes INIT.
set -eu

# /proc is still the test's, so this is the number by which the test knows the process.
read -r pid _ < /proc/self/stat
echo "process $pid"
# The test connects the network meanwhile.
read -r _

mkdir -p upper work root containers
mount -t overlay root -o "lowerdir=$2,upperdir=upper,workdir=work" root
cd root
hostname "$1"
echo "$1" > etc/hostname
mount --bind ../home root
mount --bind -o ro ../../hosts etc/hosts
# An overlay can't hold the layers of podman's overlays.
mkdir -p var/lib/containers
mount --bind ../containers var/lib/containers

# Of the kernel's settings, a machine can change only those of its own network.
mount -t proc proc proc
mount --bind proc/sys proc/sys
mount --bind proc/sys/net proc/sys/net
mount -o remount,bind,ro proc/sys
mount -t sysfs -o ro sysfs sys
# Version 2 alone, whichever versions the host uses.
mount -t cgroup2 cgroups sys/fs/cgroup

mount -t tmpfs -o mode=755 run run
mount -t tmpfs -o mode=755 dev dev
cp -a /dev/{null,zero,full,random,urandom,tty} dev
mkdir dev/{pts,shm}
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
mount -t tmpfs shm dev/shm

pivot_root . mnt
cd /
hash -r
umount --lazy /mnt
mount --make-rshared /
exec "${@:3}"
