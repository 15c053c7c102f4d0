# `list_contents SEPARATOR` lists the apps, the folders and the files of an Android device, with a line SEPARATOR after
# each complete section. If the folder Android is missing, the storage is not mounted yet. `-u` adds apps of which only
# the data is left, and `--user 0` is needed because the shell may not list the apps of a work profile.
list_contents() {
  storage=${EXTERNAL_STORAGE:-/sdcard}/
  [ -d "$storage"Android ] &&
    pm list packages -u --user 0 && echo "$1" &&
    list_paths -type d && echo "$1" &&
    list_paths ! -type d && echo "$1"
}

# `list_paths TEST…` skips Android/data, because the system removes its contents with each app.
list_paths() {
  find "$storage" "${ANDROID_DATA:-/data}/local/tmp" -path "$storage"Android/data -prune -o "$@" -print0
}
