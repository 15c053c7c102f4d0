# Gives the inputs in the folder WORK to OWNER, which is `UID:GID`, sets the MODE of the folder above, and runs COMMAND.
# Arguments: WORK OWNER MODE COMMAND…
#
# The user gets the folders, the symbolic links, and the files that are the job's own: those that are writable or have no
# other link. A file that other jobs use too stays as it is, and is replaced by a copy if the user could not read it.
# `mktemp` names that copy, because the inputs may contain a link with any predictable name, and nothing may be written
# through it.
#
# What the user already owns is not touched, because an unchanged cache would otherwise seem changed.
work=$1 owner=$2 mode=$3
shift 3
find "$work" -uid "${owner%:*}" -gid "${owner#*:}" \
  -o \( -type d -o -type l -o -type f -perm -200 -o -type f -links 1 \) -exec chown -h "$owner" {} + \
  -o -type f ! -perm -004 -exec /bin/sh -c '
    for path do
      copy=$(mktemp "${path%/*}/XXXXXXXXXXXX") &&
        cp -p "$path" "$copy" && chown "$0" "$copy" && mv -f "$copy" "$path" || exit
    done' "$owner" {} + &&
  chmod "$mode" "$work/.." && exec "$@"
