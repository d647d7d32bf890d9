# What the parts 'peers', 'programs', 'uses' and 'jobs' of scripts/bench share: hosts with RegionFS and its peers. Sourced, never run.
# shellcheck shell=bash
: "${here:?}" "${peers?}" # from the part, and from scripts/bench

data=/dev/shm/peers
# Each filesystem's directory on host 1, whose memory the data of the peers is in, and on host 2, which measures.
declare -A one=([tmpfs]=$data/tmpfs) two=([tmpfs]=$data/tmpfs)
# The network filesystems that run, RegionFS first.
shared=(regionfs)
host_count=2
# The hosts of MooseFS's master and of its chunk servers.
moosefs_master=1 moosefs_servers=(1)
service=(--meta-disk 2G) # the peers keep their names on a tmpfs, too

host() { local i=$1; shift; "$here/cluster" exec "$i" -- "$@"; }

# With this in LD_PRELOAD, a program has the cached reads of Linux 5.14 to 6.18.
short_reads=${disk:?}/short_reads.so
build_short_reads() { cc -O2 -Wall -shared -fPIC -o "$short_reads" "$here/bench.d/short_reads.c"; }

# The value of LD_PRELOAD for a filesystem. Root's RegionFS raises the kernel's read-ahead, and gets large requests on any kernel.
preload_for() { case $1 in regionfs | against | tmpfs) ;; *) echo "$short_reads" ;; esac; }

# mount_of FILESYSTEM HOST
mount_of() {
  case $1 in
    regionfs) "$here/cluster" mount-dir "$2" ;;
    tmpfs) echo "$data/tmpfs" ;;
    *) echo "$data/$1-$2" ;;
  esac
}

install_glusterfs() {
  need_packages glusterd:glusterfs-server
  need_packages mount.glusterfs:glusterfs-client
}

install_moosefs() {
  need_packages mfsmaster:moosefs-master
  need_packages mfschunkserver:moosefs-chunkserver
  need_packages mfsmount:moosefs-client
}

install_sshfs() {
  need_packages sshd:openssh-server
  need_packages sshfs:sshfs
}

# enter_namespaces ARGUMENT...: runs the script again in namespaces that end with it, however it ends, and with them all that
# was started and mounted there. The peers find neither the machine's own state of them nor its /run.
enter_namespaces() {
  local peer directory
  if [ "${1:-}" != inside ]; then
    for peer in $peers; do "install_$peer"; done
    exec unshare --mount --pid --mount-proc --fork --kill-child -- "$0" inside
  fi
  trap 'exit 130' INT
  trap 'exit 143' TERM
  # sshd takes no keys from below a directory that others can write to.
  for directory in /run /dev/shm /var/lib/glusterd /var/log/glusterfs /etc/mfs; do
    [ ! -d "$directory" ] || mount -t tmpfs -o mode=755 regionfs-bench "$directory"
  done
  mkdir -p /run/sshd /run/lock "$data/tmpfs"
}

start_glusterfs() {
  local i
  mkdir "$data/brick"
  host 1 glusterd
  host 1 gluster --mode=script volume create files "$address:$data/brick" force
  host 1 gluster --mode=script volume start files
  for i in $(seq "$host_count"); do host "$i" mount -t glusterfs "$address:/files" "$data/glusterfs-$i"; done
}

# A second volume of the running server, whose clients cache no names and attributes, and delay no opens and writes.
start_glusterfs_uncached() {
  local i
  mkdir "$data/uncached-brick"
  host 1 gluster --mode=script volume create uncached "$address:$data/uncached-brick" force
  for i in stat-prefetch quick-read open-behind write-behind; do host 1 gluster --mode=script volume set uncached "performance.$i" off; done
  host 1 gluster --mode=script volume start uncached
  for i in $(seq "$host_count"); do
    host "$i" mount -t glusterfs -o attribute-timeout=0,entry-timeout=0 "$address:/uncached" "$data/glusterfs_uncached-$i"
  done
}

moosefs_has_room() { [ "$(stat -f -c %a "$data/moosefs-1")" -gt 0 ]; }

start_moosefs() {
  local i master=$address state=$data/moosefs common=('WORKING_USER = root' 'WORKING_GROUP = root')
  [ "$moosefs_master" = 1 ] || master=$("$here/cluster" address "$moosefs_master")
  mkdir -p "$state/master"
  printf 'MFSM NEW' >"$state/master/metadata.mfs"
  echo '* / rw,alldirs,admin,maproot=0:0' >"$state/exports"
  printf '%s\n' "${common[@]}" "DATA_PATH = $state/master" "EXPORTS_FILENAME = $state/exports" >"$state/master.cfg"
  host "$moosefs_master" mfsmaster -c "$state/master.cfg" start
  for i in "${!moosefs_servers[@]}"; do
    mkdir -p "$state/server-$i" "$state/chunks/$i"
    echo "$state/chunks/$i" >"$state/disks-$i"
    printf '%s\n' "${common[@]}" "DATA_PATH = $state/server-$i" "MASTER_HOST = $master" "HDD_CONF_FILENAME = $state/disks-$i" \
      "CSSERV_LISTEN_PORT = $((9422 + i))" 'HDD_TEST_SPEED = 0' >"$state/server-$i.cfg"
    host "${moosefs_servers[i]}" mfschunkserver -c "$state/server-$i.cfg" start
  done
  for i in $(seq "$host_count"); do host "$i" mfsmount -H "$master" "$data/moosefs-$i"; done
  # One copy of each file and no trash, as the others have.
  host 1 mfssetgoal 1 "$data/moosefs-1"
  host 1 mfssettrashtime 0 "$data/moosefs-1"
  wait_for 60 moosefs_has_room
}

# MooseFS frees the chunks of removed files only after minutes. Only for a MooseFS without files.
free_moosefs_chunks() { find "$data/moosefs/chunks" -ignore_readdir_race -name 'chunk_*' -size +0 -exec truncate -c -s 0 {} +; }

# Further mounts of the running servers, which cache no names and attributes.
start_moosefs_uncached() {
  local i
  for i in $(seq "$host_count"); do
    host "$i" mfsmount -H "$address" -o mfsattrcacheto=0,mfsdirentrycacheto=0,mfsxattrcacheto=0 "$data/moosefs_uncached-$i"
  done
}

start_sshfs() {
  local i keys=/run/sshd/keys
  mkdir -m 700 "$keys"
  mkdir "$data/sshfs"
  ssh-keygen -q -t ed25519 -N '' -f "$keys/host"
  ssh-keygen -q -t ed25519 -N '' -f "$keys/user"
  cat >"$keys/sshd_config" <<END_OF_CONFIG
ListenAddress $address
HostKey $keys/host
AuthorizedKeysFile $keys/user.pub
PermitRootLogin prohibit-password
PasswordAuthentication no
UsePAM no
PidFile none
Subsystem sftp /usr/lib/openssh/sftp-server
END_OF_CONFIG
  host 1 "$(command -v sshd)" -f "$keys/sshd_config"
  for i in $(seq "$host_count"); do
    host "$i" sshfs -F /dev/null -o "IdentityFile=$keys/user,IdentitiesOnly=yes,BatchMode=yes" \
      -o "StrictHostKeyChecking=no,UserKnownHostsFile=/dev/null,LogLevel=ERROR" "root@$address:$data/sshfs" "$data/sshfs-$i"
  done
}

# start_regionfs MIB: each host lends so much.
start_regionfs() {
  "$here/cluster" up "$host_count" --memory "${1}M" "${service[@]}"
  address=$("$here/cluster" address 1)
  one[regionfs]=$(mount_of regionfs 1) two[regionfs]=$(mount_of regionfs 2)
}

# Leaves out a peer that does not start.
# shellcheck disable=SC2034 # the parts use one and two
start_peers() {
  local i peer status
  for peer in $peers; do
    for i in $(seq "$host_count"); do mkdir "$data/$peer-$i"; done
    # Not as a condition: there a failing command would not end it.
    set +e
    (set -e && "start_$peer") >"$data/$peer.log" 2>&1
    status=$?
    set -e
    if [ "$status" = 0 ]; then
      shared+=("$peer")
      one[$peer]=$data/$peer-1 two[$peer]=$data/$peer-2
    else
      tail -n 5 "$data/$peer.log" >&2
      say "leaving out $peer: it does not start here, see above"
    fi
  done
  [ -z "$peers" ] || [ "${#shared[@]}" -gt 1 ] || fail "there is nothing to compare with"
}

# start_filesystems MIB
start_filesystems() {
  say "$host_count hosts with regionfs $peers"
  start_regionfs "$1"
  start_peers
}

# start_variant NAME SCRIPTS MIB OPTION...: a further cluster of RegionFS.
variants=()
# shellcheck disable=SC2034 # as above
start_variant() {
  local -x REGIONFS_CLUSTER_DIR=${disk:?}/$1
  "$2/cluster" up "$host_count" --memory "${3}M" "${service[@]}" "${@:4}"
  one[$1]=$(mount_of regionfs 1) two[$1]=$(mount_of regionfs 2)
  variants+=("$1")
}

# start_users MIB: a cluster of an ordinary user for each release of Linux in $users.
start_users() {
  local release
  build_short_reads
  chmod 755 "$disk"
  chmod 1777 /dev/shm # of this namespace; Python keeps its semaphores there
  for release in ${users?}; do
    start_variant "user_$release" "$here" "$1" --user --without "after-$release"
    [ -z "${against?}" ] || start_variant "user_${release}_against" "$against/scripts" "$1" --user --without "after-$release"
  done
}
