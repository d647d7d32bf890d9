#!/usr/bin/env bash
# Makes ./origin/set/labels on a kind of filesystem, and replaces it by a twin: a file with the same size, times and ends.
#   twin_origins.sh KIND make | swap | remount | end
# ./first and ./second have their bytes. Where the kind allows it, the twins also have the same inode number.
set -eu
kind=$1

# As mksquashfs and others see them.
trees() {
  for twin in first second; do
    mkdir -p "$twin.tree/set"
    cp "$twin" "$twin.tree/set/labels"
    find "$twin.tree" -exec touch -d @1000000000 {} +
  done
}

# Writes a twin into each of two directories, and changes both until that has happened within one tick.
twins() {
  mkdir -p "$1" "$2"
  cp first "$1/labels"
  cp second "$2/labels"
  python3 - "$1/labels" "$2/labels" <<'PY'
import os, sys
while True:
    for path in sys.argv[1:] * 2:
        os.utime(path, (1e9, 1e9))
    if len({os.stat(path).st_ctime_ns for path in sys.argv[1:]}) == 1:
        break
PY
}

make_volume() {
  truncate -s 320M "$1"
  case $kind in
  ext4-seconds) mkfs.ext4 -q -I 128 "$1" 2>/dev/null ;;
  *-volumes) "mkfs.${kind%-*}" -q "$1" ;;
  btrfs-subvolumes) mkfs.btrfs -q "$1" ;;
  esac
}

make_image() {
  case $kind in
  erofs) mkfs.erofs --quiet -T 1000000000 -U 00000000-0000-0000-0000-000000000001 "$2" "$1" ;;
  ext4-image) E2FSPROGS_FAKE_TIME=1000000000 mkfs.ext4 -q -U 00000000-0000-0000-0000-000000000001 -d "$1" "$2" 16M
    debugfs -w -R 'set_inode_field set/labels ctime 20010909' "$2" ;;
  *) mksquashfs "$1" "$2" -quiet -no-progress ;;
  esac
}

start_moosefs() {
  mkdir -p moosefs/{master,chunkserver,chunks}
  printf 'MFSM NEW' >moosefs/master/metadata.mfs
  echo '* / rw,alldirs,admin,maproot=0:0' >moosefs/exports
  echo "$PWD/moosefs/chunks" >moosefs/disks
  for server in master chunkserver; do
    printf '%s\n' 'WORKING_USER = root' 'WORKING_GROUP = root' "DATA_PATH = $PWD/moosefs/$server" >"moosefs/$server.cfg"
  done
  echo "EXPORTS_FILENAME = $PWD/moosefs/exports" >>moosefs/master.cfg
  printf '%s\n' 'MASTER_HOST = 192.0.2.1' "HDD_CONF_FILENAME = $PWD/moosefs/disks" >>moosefs/chunkserver.cfg
  touch network # a network of its own, because the ports are fixed
  unshare --net=network sh -ec 'ip link set lo up; ip address add 192.0.2.1/32 dev lo'
  for server in master chunkserver; do nsenter --net=network "mfs$server" -c "moosefs/$server.cfg" start; done
}

attach() {
  case $kind in
  directory) mount --bind served origin ;;
  overlay) mount -t overlay -o "lowerdir=$PWD/lower,upperdir=$PWD/upper,workdir=$PWD/work" overlay origin ;;
  squashfs | erofs | ext4-image) mount -o loop,ro image origin ;;
  squashfuse) squashfuse image origin ;;
  overlay-of-image) mount -o loop,ro image lower && mount -t overlay -o "lowerdir=$PWD/lower:$PWD/upper" overlay origin ;;
  rclone) rclone mount --daemon --config /dev/null --cache-dir rclone "$PWD/served" "$PWD/origin" ;;
  moosefs) nsenter --net=network mfsmount -H 192.0.2.1 origin ;;
  *) mount -o loop image origin ;;
  esac
}

detach() {
  umount origin
  [ "$kind" != overlay-of-image ] || umount lower
}

make() {
  head -c 5M /dev/urandom >first
  cp first second
  echo other | dd of=second bs=1M seek=3 conv=notrunc status=none
  mkdir origin lower upper work
  case $kind in
  directory | rclone) twins served/set served/next && attach ;;
  overlay) mkdir next && twins lower/set next/set && attach ;;
  ext4-seconds) make_volume image && attach && twins origin/set origin/next ;;
  btrfs-subvolumes) make_volume image && attach && btrfs subvolume create origin/set && btrfs subvolume create origin/next
    twins origin/set origin/next ;;
  *-volumes) make_volume image && make_volume next && attach && mount -o loop next work
    twins origin/set work/set && umount work ;;
  moosefs) start_moosefs && attach
    until [ "$(stat -f -c %a origin)" -gt 0 ]; do sleep 0.1; done
    twins origin/set origin/next ;;
  *) trees && make_image first.tree image && make_image second.tree next && attach ;;
  esac
}

swap() {
  case $kind in
  directory | ext4-seconds | btrfs-subvolumes | moosefs) mv origin/set origin/old && mv origin/next origin/set ;;
  rclone) mv served/set served/old && mv served/next served/set ;;
  overlay) detach && mv lower old && mv next lower && attach ;;
  *) detach && cp next image && attach ;;
  esac
}

end() {
  for path in origin lower work; do ! mountpoint -q "$path" || umount "$path"; done
  if [ -e network ]; then
    for server in chunkserver master; do nsenter --net=network "mfs$server" -c "moosefs/$server.cfg" stop; done
    umount network
  fi
}

case $2 in
remount) detach && attach ;;
make | swap | end) "$2" ;;
esac
