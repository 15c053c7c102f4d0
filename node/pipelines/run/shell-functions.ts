/**
 * What the script of a job uses for its files and secrets. Many images have neither find nor tar, so these functions
 * need only a POSIX shell with cp, mv, rm, rmdir and mkdir. That shell has no local variables: recursion passes arguments.
 */

/** `_each FOLDER COMMAND…` runs the command with the name of each entry as its last argument. */
const EACH = `_exists() { [ -e "$1" ] || [ -L "$1" ]; }
_is_folder() { [ -d "$1" ] && [ ! -L "$1" ]; }
_each() {
  _folder=$1
  shift
  for _entry in "$_folder"/* "$_folder"/.[!.]* "$_folder"/..?*; do
    if _exists "$_entry"; then "$@" "\${_entry##*/}" || return; fi
  done
}`;

/** `_merge FROM TO` moves the contents of a folder into another one, and replaces the files that are there. */
const MERGE = `_merge() {
  if _is_folder "$1"; then _each "$1" _merge_entry "$1" "$2"; fi
}
_merge_entry() {
  if _is_folder "$1/$3" && _is_folder "$2/$3"; then _merge "$1/$3" "$2/$3"; return; fi
  if _exists "$2/$3"; then rm -rf "$2/$3"; fi
  mv -f "$1/$3" "$2/$3"
}`;

/** `_match COMMAND FOLDER PATTERN/` runs the command for each path that matches, also if it begins with a dot. */
const MATCH = `_match() {
  if [ -z "$3" ]; then _found=1; "$1" "$2"; return; fi
  [ -d "$2" ] || return 0
  case \${3%%/*} in
    '**') _match "$1" "$2" "\${3#*/}" && _each "$2" _match_below "$@" ;;
    *[*?[\\\\]*) _each "$2" _match_name "$@" ;;
    *) if _exists "$2/\${3%%/*}"; then _match "$1" "$2/\${3%%/*}" "\${3#*/}"; fi ;;
  esac
}
_match_below() {
  if _is_folder "$2/$4"; then _match "$1" "$2/$4" "$3"; fi
}
_match_name() {
  case $4 in \${3%%/*}) _match "$1" "$2/$4" "\${3#*/}" ;; esac
}`;

/**
 * `_keep PATH` copies a file or folder to the same path below `$_to`. `_drop PATH` removes a file or an empty folder.
 * `_drop_special` removes pipes and sockets, which the cluster cannot store, if there is a find.
 */
const KEEP = `_keep() {
  if _exists "$_to/$1"; then
    if _is_folder "$1"; then _each "$1" _keep_entry "$1"; fi
    return
  fi
  [ -d "$_to/\${1%/*}" ] || mkdir -p "$_to/\${1%/*}"
  cp -RPpl "$1" "$_to/$1" 2>/dev/null || { rm -rf "$_to/$1" && cp -RPp "$1" "$_to/$1"; }
}
_keep_entry() { _keep "$1/$2"; }
_keep_untracked() {
  git -c core.quotePath=false ls-files --others | while IFS= read -r _file; do _keep "./\${_file%/}"; done
}
_drop() {
  if _is_folder "$1"; then rmdir "$1" 2>/dev/null || :; else rm -f "$1"; fi
}
_drop_special() { find . '(' -type p -o -type s ')' -exec rm -f {} + 2>/dev/null || :; }`;

/** `_lines TEXT FIRST COUNT` sets `_value` to these lines. It writes no file, as a here-document might. */
const LINES = `_newline='
'
_lines() {
  _rest=$1$_newline _value= _line=0
  while [ "$_line" -lt $(($2 + $3)) ]; do
    if [ "$_line" -ge "$2" ]; then _value=$_value\${_rest%%"$_newline"*}$_newline; fi
    _rest=\${_rest#*"$_newline"} _line=$((_line + 1))
  done
  _value=\${_value%?}
}`;

export const SHELL_FUNCTIONS = [EACH, MERGE, MATCH, KEEP, LINES].join('\n');
