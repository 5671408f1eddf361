#!/bin/sh
# Runs a command on a machine of its own: house.sh REPOSITORY command…
#
# It sees all files of this machine, and what it changes is gone afterwards. Its network has only itself, under the
# addresses that the guides use. So their commands run as they are written, also those that write to /etc.
# `unshare --mount --net --pid --fork --kill-child` runs this script. So all processes end with the command.
set -e
repository=$1
shift
for last in 1 2 3 4 9; do ip address add "10.0.0.$last/32" dev lo; done
ip link set lo up
house=/mnt
mount -t tmpfs tmpfs "$house"
mkdir "$house/changes" "$house/work" "$house/root"
mount -t overlay overlay -o "lowerdir=/,upperdir=$house/changes,workdir=$house/work" "$house/root"
for folder in /dev /sys "$repository"; do mount --rbind "$folder" "$house/root$folder"; done
mount -t proc proc "$house/root/proc"
exec chroot "$house/root" env GUIDE_HOUSE=yes "$@"
