# shellcheck shell=bash
# An ext4 file system whose power can be cut. Source it after harness.sh. Needs root, loop devices and mkfs.ext4.
#
# `kill -9` is no power cut, because the page cache survives it. The image under a mounted loop device has only what the
# file system has written to its device, so a copy of the image is what a cut would leave.
#
# Each function takes the mount point. The image is beside it, as FOLDER.img.

# create_disk FOLDER SIZE: mounts an empty file system until clean_up. SIZE is a number with a suffix, such as 96M.
create_disk() {
  ((EUID == 0)) || { echo "disk: mounting a loop device needs root" >&2; return 1; }
  mkdir "$1"
  defer remove_disk "$1"
  truncate --size "$2" "$1.img"
  # Lazy initialization would write in the background. No blocks are kept for root, so that a test can fill the disk.
  mkfs.ext4 -q -b 4096 -m 0 -E lazy_itable_init=0,lazy_journal_init=0 "$1.img"
  mount_disk "$1"
}

# cut_disk FOLDER: keeps what has reached the device. Kill the programs that use the disk first, and wait for them.
cut_disk() {
  local device before
  device=/sys/dev/block/$(mountpoint --fs-devno "$1")
  # A copy during the kernel's writeback would mix two moments.
  until
    before=$(disk_writes "$device")
    cp --sparse=always "$1.img" "$1.cut" || return
    [[ $before == *" 0" && $before == "$(disk_writes "$device")" ]]
  do :; done
}

# remount_disk FOLDER: restores the power after cut_disk. ext4 replays its journal.
remount_disk() {
  umount "$1"
  mv "$1.cut" "$1.img"
  mount_disk "$1"
}

# remove_disk FOLDER: the kernel frees the loop device once its last user has gone.
remove_disk() {
  if mountpoint --quiet "$1"; then umount --lazy "$1"; fi
  rm -f "$1.img" "$1.cut"
  rmdir "$1"
}

# The journal's timer must not save what a program has failed to sync.
mount_disk() { mount -t ext4 -o loop,commit=600 "$1.img" "$1"; }

# disk_writes DEVICE: prints the number of finished writes, and that of the requests in flight.
disk_writes() { awk '{ print $5, $9 }' "$1/stat"; }
