# With these functions, the script of a job moves cached folders from the project back to their cache. Hard-linking their
# files instead would take long, and would make the files look changed to the machine.

# `_reserve PATH` notes that a folder of the project is to be moved to `$_to`, and fails if it must be linked instead.
# The folder stays in the project until all caches and artifacts have selected their files. A link to it holds its
# place, so that its contents count as selected. A folder is not moved if another cache has selected it, or if it is
# reached through a link and so may be outside of the project.
_reserve() {
  case $1 in . | *"$_newline"*) return 1 ;; esac
  [ -d "$1" ] && _has_no_link "$_project/${1#./}" || return
  for _other in "${_to%/*}"/*; do
    ! _exists "$_other/$1" || return
  done
  [ -d "$_to/${1%/*}" ] || mkdir -p "$_to/${1%/*}" || return
  ln -s "$_project/$1" "$_to/$1" 2>/dev/null || return
  _moves=$((_moves - 1))
  printf '%s\n' "$1" >>"$_to.moves" || exit
}
_has_no_link() { [ "$1" = "$_root" ] || { [ "$1" ] && [ ! -L "$1" ] && _has_no_link "${1%/*}"; }; }

# `_complete_cache FOLDER` moves the reserved folders, and only then renames the selection to the path of the cache.
# Moved and linked entries keep their modes and times. The folders that were created above them get those of the
# project.
_complete_cache() {
  _to=$_files/.kept/$1
  [ -d "$_to" ] || return 0
  _copy_private_links
  _each "$_to" _is_no_folder || _list_attributes "$_to" "$_to.parents" || return
  [ ! -f "$_to.moves" ] || _move_reserved <"$_to.moves" || return
  (cd "$_to" && _drop_special)
  (_project=$_to && _set_attributes "${_to#"$_root"/}.parents")
  rm -rf "$1" && mkdir -p "${1%/*}" || return
  rmdir "$_to" 2>/dev/null || mv "$_to" "$1"
}
_is_no_folder() { ! _is_folder "$_to/$1"; }
_move_reserved() {
  while IFS= read -r _path; do
    rm "$_to/$_path" || return
    _move "$_project/$_path" "$_to/$_path" 2>/dev/null ||
      { ! _exists "$_to/$_path" && cp -RPp "$_project/$_path" "$_to/$_path"; } || return
  done
}

# `_pass_on_only MARK` precedes the selection of a cache that is not to be stored, in the same subshell. It silences that
# subshell, or ends it if the job was canceled or the file MARK does not show that the job has received the cache.
_pass_on_only() {
  [ -f "$1" ] && [ "$CI_JOB_STATUS" != canceled ] || exit 0
  exec >/dev/null 2>&1
}
