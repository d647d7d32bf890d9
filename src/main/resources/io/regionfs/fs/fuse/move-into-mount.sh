# Moves files from the working directory into a mount, and makes directories there: see BareDirectory.
# The arguments are the mount point and relative paths. Nothing in the mount is replaced, and only a whole copy gets its name.
# shellcheck shell=sh
mount=$1 status=0
shift

is_taken() { [ -e "$1" ] || [ -L "$1" ]; }

# name_copy COPY NAME
name_copy() {
  name=$2 number=0
  until complaint=$(ln -P -T -- "$1" "$name" 2>&1); do
    is_taken "$name" || { echo "$complaint" && return 1; }
    number=$((number + 1))
    name=$2.~$number~
  done
  [ "$number" = 0 ] || echo "a program wrote $2 while nothing was mounted, and the mount has that name too: its file is now $name"
}

for path; do
  place=$mount/${path#./} copy=$mount/${path%/*}/.regionfs-beneath-$$
  if [ -d "$path" ] && [ ! -L "$path" ]; then
    [ -d "$place" ] || mkdir -m "$(stat -c %a -- "$path")" -- "$place" || status=1
  else
    cp -a -T -- "$path" "$copy" && name_copy "$copy" "$place" && rm -f -- "$path" || status=1
    ! is_taken "$copy" || rm -f -- "$copy"
  fi
done
exit "$status"
