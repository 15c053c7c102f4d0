# A number of paths that fits into the arguments of a program on every system.
_files_per_call=200

# `_for_tree FOLDER SCRIPT ARGUMENT [d]` runs the script in the folder, with the argument as `$0` and batches of the
# paths below it, except links. With `d`, folders are left out too.
_for_tree() (
  cd "$1" || exit
  export LC_ALL=C _newline _stat
  command -v find >/dev/null || { _script=$2 _argument=$3 _skipped=${4-}; _walk .; exit; }
  exec find . ! -type l ! -type "${4:-l}" ! -name . -exec sh -c "$2" "$3" {} +
)
_walk() {
  for _entry in "$1"/* "$1"/.[!.]* "$1"/..?*; do
    [ -e "$_entry" ] && [ ! -L "$_entry" ] || continue
    [ "$_skipped" ] && [ -d "$_entry" ] || set -- "$@" "$_entry"
    [ ! -d "$_entry" ] || _walk "$_entry" || return
    [ $# -le "$_files_per_call" ] || { _visit "$@" && set -- "$1"; } || return
  done
  _visit "$@"
}
_visit() { shift; [ $# = 0 ] || sh -c "$_script" "$_argument" "$@"; }

# `_make_recent FOLDER` gives inputs the time of the job's start, as a clone does.
_make_recent() {
  [ -d "$1" ] && command -v touch >/dev/null || return 0
  _for_tree "$1" 'exec touch -c -r "$0" "$@"' "$GITLAB_ENV"
}

# `_date_files FOLDER` dates files just before the folder was written for the job. Its subfolders stay newer than the
# files, and in the order of their paths. The time is in an earlier second if the programs allow that, because Python
# compares whole seconds, and would miss an edit that the job makes at once.
_date_files() {
  [ -d "$1" ] && command -v touch >/dev/null || return 0
  _reference=$_files/.checkout-time
  {
    _time=$(date -r "$1" +%s) && _time=@$((_time - 1)) &&
      { touch -d "$_time.999" "$_reference" || touch -d "$_time" "$_reference"; }
  } 2>/dev/null || _reference=.
  _for_tree "$1" 'exec touch -c -r "$0" "$@"' "$_reference" d
}

# `_wait_for_older_cache FOLDER SECONDS` delays the job's start until artifacts of that age are newer than the cache.
_wait_for_older_cache() {
  _reference=$_files/.artifact-time
  {
    _time=$(date -r "$GITLAB_ENV" +%s) && touch -d "@$((_time - $2 - 1))" "$_reference" &&
      [ "$(cd "$1" && find . ! -name . ! -type l -newer "$_reference" | head -n 1)" ]
  } 2>/dev/null || return 0
  echo "Waiting $(($2 + 1))s, so that the artifacts are newer than the cache"
  sleep $(($2 + 1)) && touch "$GITLAB_ENV"
}

# `_date_artifacts FOLDER SECONDS` gives all artifacts of a job one time, at the latest the second of this job's start,
# from which a negative number counts. They must be older than the checkout, and newer than earlier caches.
# `FOLDER.time` keeps the time for the folders that are later merged into others.
_date_artifacts() {
  [ -d "$1" ] && command -v touch >/dev/null || return 0
  _reference=$_files/.artifact-time
  {
    _time=$(date -r "$GITLAB_ENV" +%s) && _time=$(($2 < 0 ? _time + $2 : $2 < _time ? $2 : _time)) &&
      touch -d "@$_time" "$_reference" && echo "$_time" >"$1.time"
  } 2>/dev/null || _reference=$GITLAB_ENV
  _for_tree "$1" 'exec touch -c -r "$0" "$@"' "$_reference"
}
