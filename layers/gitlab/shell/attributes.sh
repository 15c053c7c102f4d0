# These functions keep the modes and times of files (docs/internals/formats.md#gitlab-jobs). `_print_lines` and
# `_apply_list` hold the scripts of those names.

# `_list_attributes FOLDER LIST` records the modes and times that the files of the folder have in the project,
# and `_set_attributes LIST [TIME_FILE]` restores them, in sh because dash is faster than bash. An image may lack the
# programs for this. Then files are passed on without a list, and the log says so once.
_has_warned=
_has_programs() {
  for _name in stat sort touch chmod; do
    command -v $_name >/dev/null && continue
    [ "$_has_warned" ] || echo "WARNING: artifacts and caches lose their modes and times, because the program $_name is missing"
    _has_warned=1
    return 1
  done
}
_list_attributes() {
  [ -d "$1" ] || return 0
  rm -f "$2" || return
  _has_programs || return 0
  case $_system in
    darwin/) _stat="/usr/bin/stat -L -f '${3:-%m} %Lp %N'" ;;
    *) _stat="stat -L -c '${3:-%Y} %a %n'" ;;
  esac
  _for_tree "$1" "$_print_lines" "$_project" >"$_files/.list" &&
    LC_ALL=C sort "$_files/.list" >"$2"
}
# `_list_modes FOLDER TARGET` records only the modes, as `TARGET/list`, so that an equal rebuild gives an equal list.
_list_modes() {
  [ ! -d "$1" ] || { mkdir -p "$2" && _list_attributes "$1" "$2/list" any; }
}
# `_forget_times FOLDER` leaves artifacts with only that list.
_forget_times() {
  rm -f "$1.attributes" && { [ ! -d "${1%/*}/modes" ] || mv "${1%/*}/modes" "$1.modes"; }
}
_set_attributes() {
  [ ! -f "$1" ] || ! _has_programs || (
    _any=any
    [ ! -f "${2-}" ] || read -r _any <"$2"
    export LC_ALL=C TZ=UTC0 _system _newline _any
    cd "$_project" && exec sh -c "$_apply_list" "$_root/$1"
  )
}
