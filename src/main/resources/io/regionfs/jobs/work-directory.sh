# Sets 'work' from 'base' and 'name', as WorkDirectory and UserLabel do. AgentScript puts this text before the other scripts.
# shellcheck shell=sh disable=SC2154,SC2034,SC3067 # dash, bash and busybox have -O
user=$(id -u)
label=$user
if [ -r /proc/self/uid_map ]; then
  while read -r inside outside count; do
    if [ "$inside" != "$outside" ] && [ "$user" -ge "$inside" ] && [ $((user - inside)) -lt "$count" ]; then
      label=$user.$((outside + user - inside))
    fi
  done </proc/self/uid_map
fi
work=$base/regionfs-up-$label-$name
[ -O "$work" ] || [ ! -O "$base/regionfs-up-$user-$name" ] || work=$base/regionfs-up-$user-$name
