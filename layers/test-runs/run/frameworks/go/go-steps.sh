# The functions of the steps that list and run the tests of Go.
# shellcheck disable=SC2154 # Every step has `_work`.

# `quorate_use_stable_paths PATH` opens the work folder as descriptor 7, and enters the project through that
# descriptor's path, which on Linux is the same in all runs. The keys of Go's cache contain the folder of each package,
# and `-trimpath` would keep tests from finding their files. Go's own cache is shared by all of a user's projects, and
# does not notice a change of a header outside of a package's folder. So with it, a project with C files keeps its path.
quorate_use_stable_paths() {
  [ "$GOCACHE" = "$_work/cache/go-build" ] || [ -z "$(quorate_find_c_files "$_work/project" -print)" ] || return 0
  if [ -z "$QUORATE_TEST_REAL_PATHS" ] && [ -n "$_work" ] && exec 7<"$_work" && [ -d "$1/project" ]; then
    cd "$1${PWD#"$_work"}" || exit
    export PWD
    case $GOMODCACHE in "$_work"/*) GOMODCACHE=$1${GOMODCACHE#"$_work"} ;; esac
    case $GOWORK in "$_work"/*) GOWORK=$1${GOWORK#"$_work"} ;; esac
  fi
}

# `quorate_use_index` turns Go's index back on, which saves 0.4 s in each process. On a cluster, the index is safe if
# all sources have times from `timesScript`.
quorate_use_index() {
  case $GODEBUG in
    *goindex=0)
      TZ=UTC0 touch -t 199912302359.59 "$QUORATE_TEST_IN/time"
      [ -n "$(find "$_work/project" "$_work/outside" -name '*.go' -newer "$QUORATE_TEST_IN/time" 2>&1)" ] ||
        GODEBUG=${GODEBUG%goindex=0}
      ;;
  esac
}

# `quorate_list_tests FOLDER COMMAND...` runs `go list`, and follows the name of each file, relative to the folder, with
# the file's lines that may declare a test or the output of an example. It fails for a package outside of modules, which
# has no portable name.
quorate_list_tests() {
  quorate_folder=$1
  shift
  "$@" >"$QUORATE_TEST_IN/files" || exit
  ! grep -q '^package _/' "$QUORATE_TEST_IN/files" || return
  LC_ALL=C awk -v start="$quorate_folder/" '
    $1 != "file" { print; next }
    {
      path = substr($0, 6)
      print "file " (index(path, start) == 1 ? substr(path, length(start) + 1) : path)
      while ((getline line < path) > 0)
        if (line ~ /func[ \t]+(Test|Fuzz|Example)/ || tolower(line) ~ /output:/) print " " line
      close(path)
    }' "$QUORATE_TEST_IN/files" >"$QUORATE_TEST_OUT/list"
}

# `quorate_open_programs COMMAND...` sets `$_programs` to a folder in the cache if the command succeeds without output.
# The folder is emptied unless it is marked as complete, because a step that was killed may have left a part of a
# program. The files of a restored cache look decades old, so they are touched before old programs are removed.
quorate_open_programs() {
  _programs=$_work/cache/go-build-programs
  if [ "$QUORATE_TEST_CACHE" = "$_work/cache" ] && mkdir -p "$_programs" && _found=$("$@") && [ -z "$_found" ]; then
    rm "$_programs/complete" 2>/dev/null || rm -f "$_programs"/*
    find "$_programs" -type f -mtime +3650 -exec touch {} + || exit
    find "$_programs" -type f -mtime +0 -exec rm {} + || exit
  else
    _programs=
  fi
}

# `quorate_close_programs` marks the folder of the programs as complete.
quorate_close_programs() {
  [ -z "$_programs" ] || : >"$_programs/complete"
}
