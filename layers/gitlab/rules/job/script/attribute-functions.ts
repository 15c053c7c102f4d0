// These shell functions let the script of a job keep the modes and times of files
// (docs/internals/formats.md#gitlab-jobs).
import { quote } from '../../../../../src/base/text.ts';
import { ESCAPED_NEWLINE } from '../../../../../src/content/file-attributes.ts';

/** A number of paths that fits into the arguments of a program on every system. */
const FILES_PER_CALL = 200;

/**
 * `_for_tree FOLDER SCRIPT ARGUMENT [d]` runs the script in the folder, with the argument as `$0` and batches of the
 * paths below it, except links. With `d`, folders are left out too.
 */
const FOR_TREE = `_for_tree() (
  cd "$1" || exit
  export LC_ALL=C _newline _stat
  command -v find >/dev/null || { _script=$2 _argument=$3 _skipped=\${4-}; _walk .; exit; }
  exec find . ! -type l ! -type "\${4:-l}" ! -name . -exec sh -c "$2" "$3" {} +
)
_walk() {
  for _entry in "$1"/* "$1"/.[!.]* "$1"/..?*; do
    [ -e "$_entry" ] && [ ! -L "$_entry" ] || continue
    [ "$_skipped" ] && [ -d "$_entry" ] || set -- "$@" "$_entry"
    [ ! -d "$_entry" ] || _walk "$_entry" || return
    [ $# -le ${FILES_PER_CALL} ] || { _visit "$@" && set -- "$1"; } || return
  done
  _visit "$@"
}
_visit() { shift; [ $# = 0 ] || sh -c "$_script" "$_argument" "$@"; }`;

/** `_replace OLD NEW` replaces every occurrence of a text in `_path`. */
const REPLACE = `_replace() {
  _rest=$_path _path=
  while :; do
    case $_rest in *"$1"*) _path=$_path\${_rest%%"$1"*}$2 _rest=\${_rest#*"$1"} ;; *) break ;; esac
  done
  _path=$_path$_rest
}`;

/**
 * A script that prints the attribute lines for its arguments, which are paths in the folder `$0`. A process in the
 * background may have removed some of them.
 */
const PRINT_LINES = `${REPLACE}
_print() { eval "$_stat"' "$@"'; }
cd "$0" || exit
case "$*" in *"$_newline"*) ;; *) _print "$@" || _print . >/dev/null; exit ;; esac
for _file; do
  _path=$(_print "$_file" && echo .) || exit
  _path=\${_path%??}
  _replace "$_newline" ${ESCAPED_NEWLINE}
  printf '%s\\n' "$_path"
done`;

/**
 * A script that applies the list `$0`. Another job has written the list, so only permission bits are set, and a line is
 * ignored if it is malformed, leaves the project or leads through a link. Sorting lets one process serve many files.
 */
const APPLY_LIST = `${REPLACE}
_apply() {
  _time=\${_key%% *} _mode=\${_key#* }
  case \${_time#-} in '' | *[!0-9]*) return ;; esac
  case $_mode in '' | *[!0-7]* | ?????*) return ;; ????) _mode=\${_mode#?} ;; esac
  [ $# != 0 ] || return
  if [ "$_system" = darwin/ ]; then _time=$(/bin/date -r "$_time" +%FT%TZ); else _time=@$_time; fi
  touch -c -d "$_time" "$@" && { [ "$_mode" = 644 ] || chmod "$_mode" "$@"; } || exit
}
_is_inside() {
  case $1 in . | "$_checked") ;; */.. | */. | */) return 1 ;; *) [ ! -L "$1" ] && _is_inside "\${1%/*}" ;; esac
}
_apply_batch() { _apply $_batch; _batch= _count=0; }
set -f
IFS=$_newline _key= _batch= _count=0 _checked=.
_lines=$(sort "$0") || exit
for _line in $_lines; do
  case $_line in "$_key ./"*) ;; *) _apply_batch; _key=\${_line%% ./*} ;; esac
  _path=./\${_line#* ./}
  case $_path in
    *${ESCAPED_NEWLINE}*) _replace ${ESCAPED_NEWLINE} "$_newline"; _is_inside "$_path" && _apply "$_path" ;;
    *) _is_inside "$_path" && _checked=\${_path%/*} _batch=$_batch$_newline$_path ;;
  esac
  [ $((_count += 1)) != ${FILES_PER_CALL} ] || _apply_batch
done
_apply_batch
exit 0`;

/**
 * `_list_attributes FOLDER LIST` records the modes and times that the files of the folder have in the project,
 * and `_set_attributes LIST` restores them, in sh because dash is faster than bash. An image may lack the programs
 * for this. Then files are passed on without a list, and the log says so once.
 */
const ATTRIBUTES = `_has_warned=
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
  case $_system in darwin/) _stat='/usr/bin/stat -L -f "%m %Lp %N"' ;; *) _stat='stat -L -c "%Y %a %n"' ;; esac
  _for_tree "$1" ${quote(PRINT_LINES)} "$_project" >"$_files/.list" &&
    LC_ALL=C sort "$_files/.list" >"$2"
}
_set_attributes() {
  [ ! -f "$1" ] || ! _has_programs || (
    export LC_ALL=C TZ=UTC0 _system _newline
    cd "$_project" && exec sh -c ${quote(APPLY_LIST)} "$_root/$1"
  )
}`;

/** `_make_recent FOLDER` gives inputs the time of the job's start, as a clone does. */
const MAKE_RECENT = `_make_recent() {
  [ -d "$1" ] && command -v touch >/dev/null || return 0
  _for_tree "$1" 'exec touch -c -r "$0" "$@"' "$GITLAB_ENV"
}`;

/**
 * `_date_files FOLDER` gives files the time at which the folder was written for the job. Its subfolders stay newer than
 * the files, and in the order of their paths.
 */
const DATE_FILES = `_date_files() {
  [ -d "$1" ] && command -v touch >/dev/null || return 0
  _for_tree "$1" 'exec touch -c -r "$0" "$@"' . d
}`;

/** The functions for a job without caches and artifacts. */
export const CHECKOUT_TIME_FUNCTIONS = [FOR_TREE, DATE_FILES].join('\n');
export const ATTRIBUTE_FUNCTIONS = [FOR_TREE, MAKE_RECENT, ATTRIBUTES].join('\n');
