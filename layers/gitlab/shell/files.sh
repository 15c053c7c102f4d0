# These functions handle the files of a job. Many images have neither find nor tar, so the functions need only a POSIX
# shell with cp, mv, rm, rmdir and mkdir. That shell has no local variables, so recursion passes arguments.

# A number of paths that fits into the arguments of a program on every system.
_files_per_copy=100

# `_each FOLDER COMMAND…` runs the command with the name of each entry as its last argument.
_exists() { [ -e "$1" ] || [ -L "$1" ]; }
_is_folder() { [ -d "$1" ] && [ ! -L "$1" ]; }
_each() {
  _folder=$1
  shift
  for _entry in "$_folder"/* "$_folder"/.[!.]* "$_folder"/..?*; do
    if _exists "$_entry"; then "$@" "${_entry##*/}" || return; fi
  done
}

# `_merge FROM TO` moves the contents of a folder into another one, and replaces the files that are there. `_move FROM
# TO` is like `mv`, but also moves a read-only folder, which the system would refuse.
_merge() {
  [ -w "$2" ] || chmod u+w "$2"
  _is_folder "$1" || return 0
  [ -w "$1" ] || chmod u+w "$1"
  _each "$1" _merge_entry "$1" "$2"
}
_merge_entry() {
  if _is_folder "$1/$3" && _is_folder "$2/$3"; then _merge "$1/$3" "$2/$3"; return; fi
  if _is_folder "$1/$3" && [ -d "$2/$3" ]; then
    printf 'WARNING: %s: a restored folder replaces this link, and its target stays as it is\n' ".${2#"$_project"}/$3"
  fi
  if _exists "$2/$3"; then rm -rf "${2:?}/$3"; fi
  _move "$1/$3" "$2/$3"
}
_move() {
  if [ -w "$1" ] || ! _is_folder "$1"; then mv -f "$1" "$2"; return; fi
  chmod u+w "$1" && mv -f "$1" "$2" && chmod u-w "$2"
}

# `_braces COMMAND PATTERN` runs the command for each alternative of the pattern. `_relative PATTERN` sets `_path` to
# the pattern within the project, with a slash after each name, and fails if it is empty or leads out of the project.
_braces() {
  _head=${2%%\}*}
  case $2 in *\}*) ;; *) _head= ;; esac
  case $_head in
    *\{*) _alternatives "$1" "${_head%\{*}" "${_head##*\{}," "${2#*\}}" ;;
    *) "$1" "$2" ;;
  esac
}
_alternatives() {
  [ "$3" ] || return 0
  _braces "$1" "$2${3%%,*}$4" && _alternatives "$1" "$2" "${3#*,}" "$4"
}
_relative() {
  case $1 in '') return 1 ;; /*) _rest=$1/ ;; *) _rest=$_seen/$1/ ;; esac
  _path=/
  while [ "$_rest" ]; do
    _name=${_rest%%/*} _rest=${_rest#*/}
    case $_name in '' | .) ;; ..) _path=${_path%/*/}/ ;; *) _path=$_path$_name/ ;; esac
  done
  case $_path in "$_seen"/*) _path=${_path#"$_seen"/} ;; *) return 1 ;; esac
}

# `_match COMMAND FOLDER PATTERN/` runs the command for each path that matches, also if it begins with a dot, and for
# the contents of a folder before the folder. Wildcards do not follow links, and nothing is dropped through a link.
_match() {
  if [ -z "$3" ]; then _found=${_found:-$2} _matches=$((${_matches:-0} + 1)); "$1" "$2"; return; fi
  if [ ! -d "$2" ] || { [ "$1" = _drop ] && [ -L "$2" ]; }; then return 0; fi
  case ${3%%/*} in
    '**') _each "$2" _match_below "$@" && _match "$1" "$2" "${3#*/}" ;;
    *[*?[\\]*) _each "$2" _match_name "$@" ;;
    *) if _exists "$2/${3%%/*}"; then _match "$1" "$2/${3%%/*}" "${3#*/}"; fi ;;
  esac
}
_match_below() {
  if _is_folder "$2/$4"; then _match "$1" "$2/$4" "$3"; elif [ "$3" = '**/' ]; then "$1" "$2/$4"; fi
}
_match_name() {
  [ -z "${3#*/}" ] || [ ! -L "$2/$4" ] || return 0
  # shellcheck disable=SC2254 # The name is a pattern.
  case $4 in ${3%%/*}) _match "$1" "$2/$4" "${3#*/}" ;; esac
}

# `_keep_pattern PATTERN` copies the files and folders that match to the same paths below `$_to`. `_unquote` reads a
# name that git has quoted, because a shell cannot read names that end with NUL. Starting cp takes most of the time, so
# `_keep` collects entries of one folder in numbered variables, and `_flush` copies them. Up to `_moves` folders are
# passed to `_reserve` instead. If `_kept_as` is set, the log names the matches after that word.
_keep_pattern() {
  _found= _matches=0
  _braces _keep_matches "$1" && _flush || return
  case ${_kept_as:+named}:$_matches in
    *:0) printf 'WARNING: %s: no matching files in the project\n' "$1" ;;
    named:1) printf '%s: found %s\n' "$_kept_as" "${_found#./}" ;;
    named:*) printf '%s: found %s and %s more\n' "$_kept_as" "${_found#./}" $((_matches - 1)) ;;
  esac
}
_keep_matches() {
  _relative "$1" || return 0
  case /$_path in */'**'/) _path=${_path%??}/ ;; esac
  _match _keep . "$_path"
}
_keep() {
  if [ "${1%/*}" != "$_parent" ] || [ "$_count" = "$_files_per_copy" ]; then _flush || return; fi
  if _exists "$_to/$1"; then
    if _is_behind_absolute_link "${1%/*}"; then _leave_out "$1"; return; fi
    if _is_folder "$1" && [ ! -L "$_to/$1" ]; then _each "$1" _keep_entry "$1"; fi
    return
  fi
  if [ "$_moves" != 0 ] && _reserve "$1"; then return; fi
  _parent=${1%/*} _count=$((_count + 1))
  eval "_kept$_count=\$1"
  _batch="$_batch \"\$_kept$_count\""
}
_keep_entry() { _keep "$1/$2"; }
_flush() {
  eval "set -- $_batch"
  _batch= _count=0
  [ $# != 0 ] || return 0
  if _has_link "$_parent"; then _leave_out "$@"; return; fi
  [ -d "$_to/$_parent" ] || mkdir -p "$_to/$_parent" || return
  cp -RPpl "$@" "$_to/$_parent/" 2>/dev/null || { (cd "$_to" && rm -rf "$@") && cp -RPp "$@" "$_to/$_parent/"; }
}
_has_link() { [ "$1" != . ] && { [ -L "$_to/$1" ] || _has_link "${1%/*}"; }; }
# shellcheck disable=SC3013 # Every shell has `-ef`.
_is_behind_absolute_link() { [ "$_to/$1" -ef "$1" ] && [ "$(cd -P "$1" && pwd)" != "$(pwd -P)${1#.}" ]; }
_leave_out() { printf 'WARNING: %s: left out, because a link above it is kept\n' "$@"; }
_keep_untracked() {
  if [ ! -e .git ]; then echo 'WARNING: untracked: the project has no repository'; return; fi
  if ! git -c safe.directory='*' -c core.quotePath=false ls-files --others >"$_files/.untracked"; then
    echo 'ERROR: untracked: git cannot list the files. Use an image that has git, or name the files in paths'
    return 1
  fi
  (
    while IFS= read -r _file; do
      case $_file in \"*) _unquote "$_file" ;; esac
      _keep "./${_file%/}" || exit
    done
    _flush
  ) <"$_files/.untracked"
}
_unquote() {
  _rest=${1#?} _file=
  while [ "$_rest" != '"' ]; do
    case $_rest in
      \\[0-7]*) _tail=${_rest#????} ;;
      \\*) _tail=${_rest#??} ;;
      *) _tail=${_rest#?} ;;
    esac
    _name=${_rest%"$_tail"} _rest=$_tail
    # shellcheck disable=SC2059 # printf reads git's escapes.
    case $_name in '\"') _name='"' ;; \\*) _name=$(printf "$_name."); _name=${_name%.} ;; esac
    _file=$_file$_name
  done
}

# `_drop_pattern PATTERN` removes the files and empty folders that match. `_drop_special` removes pipes and sockets,
# which the cluster cannot store, if there is a find. `_drop_unless KEPT NAME` removes an entry with another name.
_drop_pattern() { _braces _drop_matches "$1"; }
_drop_matches() { ! _relative "$1" || _match _drop . "$_path"; }
_drop() {
  if _is_folder "$1"; then rmdir "$1" 2>/dev/null || :; else rm -f "$1"; fi
}
_drop_special() { find . '(' -type p -o -type s ')' -exec rm -f {} + 2>/dev/null || :; }
_drop_unless() { [ "$2" = "$1" ] || rm -rf "./$2"; }

# `_redirect_links FOLDER` makes the absolute links into the project relative, in a folder with a selection of its
# files. Relative links work wherever a later job has its project. `_up` gets a step for each folder above the link
# that is not also above the target.
_redirect_links() {
  [ ! -d "$1" ] || _seen=$_seen find "$_root/$1" -type l -exec sh -c 'for _link; do
    _to=$(readlink "$_link")/ _from=${_link#"$0"/} _up=
    case $_to in "$_seen"/*) _to=${_to#"$_seen"/} ;; *) continue ;; esac
    while [ "$_from" != "${_from#*/}" ]; do
      if [ -z "$_up" ] && [ "${_to%%/*}" = "${_from%%/*}" ]; then _to=${_to#*/}; else _up=../$_up; fi
      _from=${_from#*/}
    done
    _to=$_up$_to
    case $_to in "" | /*) _to=.$_to ;; esac
    ln -sfn -- "${_to%/}" "$_link"
  done' "$_root/$1" {} + 2>/dev/null || :
}

# `_copy_private_links` replaces the hard links to private files of other users in `$_to`, which a machine with root
# refuses to store unless the job is root too.
_copy_private_links() {
  _uid=$(id -u 2>/dev/null) && [ "$_uid" != 0 ] || return 0
  find "$_to" -type f -links +1 ! -perm -004 ! -user "$_uid" -exec sh -c 'for _file; do
    cp -p "$_file" "$0" && mv -f "$0" "$_file"
  done' "$_files/.copy" {} + 2>/dev/null || :
}

# `_publish FOLDER` moves the selection in `$_to` to that folder of the work folder, which stays absent if the selection
# is empty. Only a complete selection becomes an output: after a failure or a signal, it may still have excluded files.
_publish() {
  _final=$_root/$1
  _copy_private_links
  cd "$_root" && rm -rf "$_final" && mkdir -p "${_final%/*}" || exit
  rmdir "$_to" 2>/dev/null || mv "$_to" "$_final"
}
