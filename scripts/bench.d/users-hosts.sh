# For parts of scripts/bench: an ordinary user's hosts, with RegionFS and MooseFS. Sourced, never run.
# shellcheck shell=bash
: "${here:?}" "${disk:?}" "${against?}" "${as_untraced_user:?}" # from the part, scripts/bench and lib.sh
# shellcheck source=scripts/bench.d/peers.sh
. "$here/bench.d/peers.sh"

[[ $peers == *moosefs* ]] && peers=moosefs || peers=''
filesystems=(regionfs ${against:+against} ${peers:+moosefs})
declare -A cluster_of=([regionfs]=$disk/user_regionfs [against]=$disk/user_against [moosefs]=$disk/user_regionfs)
cluster_of[tmpfs]=${cluster_of[regionfs]}
export REGIONFS_CLUSTER_DIR=${cluster_of[regionfs]}

# For start_moosefs, which runs it as root on RegionFS's hosts.
host() { "$here/cluster" exec "$1" --root -- "${@:2}"; }

# start_users_hosts MIB: each host lends so much.
start_users_hosts() {
  local options=(--user --without after-6.8)
  say "$host_count hosts of an ordinary user with ${filesystems[*]}"
  chmod 755 "$disk"
  chmod 1777 "$data/tmpfs"
  build_short_reads
  start_variant user_regionfs "$here" "$1" "${options[@]}"
  one[regionfs]=${one[user_regionfs]} two[regionfs]=${two[user_regionfs]}
  if [ -n "$against" ]; then
    start_variant user_against "$against/scripts" "$1" "${options[@]}"
    one[against]=${one[user_against]} two[against]=${two[user_against]}
  fi
  address=$("$here/cluster" address 1)
  start_peers
  [ -z "$peers" ] || chmod 777 "${one[moosefs]}"
}

# users_mount FILESYSTEM HOST
users_mount() { REGIONFS_CLUSTER_DIR=${cluster_of[$1]} mount_of "${1/against/regionfs}" "$2"; }

# set_delay MICROSECONDS [--back]
set_delay() {
  "$here/cluster" delay "$@"
  [ -z "$against" ] || REGIONFS_CLUSTER_DIR=${cluster_of[against]} "$here/cluster" delay "$@"
}

# as_reader FILESYSTEM COMMAND...: as the user on host 2, with the cached reads of Linux 6.8.
as_reader() {
  REGIONFS_CLUSTER_DIR=${cluster_of[$1]} "$here/cluster" exec 2 -- env -C / "LD_PRELOAD=$short_reads" timeout -s KILL 300 "${@:2}"
}

as_owner() { "${as_untraced_user[@]}" env -C / "$@"; }
