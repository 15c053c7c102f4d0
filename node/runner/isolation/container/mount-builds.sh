# Mounts the builds folder, and then runs COMMAND. The file FAILURE gets the reason of a failure.
# Arguments: FOLDER MOUNT_POINT FAILURE COMMAND…
problem=$(mount --internal-only --no-mtab --bind "$1" "$2" 2>&1) || { echo "$problem" >"$3"; exit 1; }
shift 3
exec "$@"
