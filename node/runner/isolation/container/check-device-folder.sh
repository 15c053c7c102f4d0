# Runs COMMAND if FOLDER is a folder and not a link. Otherwise the file FAILURE gets the reason.
# Arguments: FOLDER FAILURE COMMAND…
[ -d "$1" ] && [ ! -L "$1" ] || { echo 'its helper has replaced the folder /dev' >"$2"; exit 1; }
shift 2
exec "$@"
