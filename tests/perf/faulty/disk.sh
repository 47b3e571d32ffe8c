#!/bin/sh
# disk.sh DELAYED_FILE ext4|xfs MEGABYTES - owns one file system on a delayed device in memory.
# Prints its mount point, and then "ok" after each line of input: "delay MS", "freeze" or "heal".
# The end of the input heals and removes the disk, so that happens even if the benchmark is killed.
# MOUNT_OPTIONS has further options for mount, such as lazytime.
set -eu
PATH=$PATH:/usr/sbin:/sbin
trap '' INT TERM HUP PIPE
top=$(mktemp -d -t weir-sick-disk-XXXXXX)
is_frozen=false

heal_disk() {
	truncate -c -s 0 "$top/delay"
	if $is_frozen; then fsfreeze --unfreeze "$top/disk"; fi
	is_frozen=false
}

# A killed broker, and then the loop device, keep their files open for a moment.
unmount_path() {
	for _ in $(seq 600); do
		if ! mountpoint -q "$1" || umount "$1" 2>/dev/null; then return; fi
		sleep 0.1
	done
	umount --lazy "$1"
}

remove_disk() {
	set +e
	heal_disk
	for path in "$top/disk" "$top/device" "$top"; do unmount_path "$path"; done
	rmdir "$top"
}
trap remove_disk EXIT

mount -t tmpfs -o "size=$(($3 + 1))m,mode=700" weir-sick "$top"
mkdir "$top/disk"
touch "$top/delay" "$top/device"
truncate -s "$3M" "$top/image"
case $2 in
ext4) mkfs.ext4 -q -E lazy_itable_init=0 "$top/image" ;;
xfs) mkfs.xfs -q "$top/image" ;;
esac >&2
"$1" "$top/image" "$top/delay" "$top/device"
mount -t "$2" -o "loop,${MOUNT_OPTIONS:-defaults}" "$top/device" "$top/disk"
echo "$top/disk"

while read -r command ms; do
	case $command in
	delay) truncate -s "$ms" "$top/delay" ;;
	freeze)
		mountpoint -q "$top/disk"
		fsfreeze --freeze "$top/disk"
		is_frozen=true
		;;
	heal) heal_disk ;;
	*) exit 2 ;;
	esac
	echo ok
done
