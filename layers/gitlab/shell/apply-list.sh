# This script applies the list `$0`. Another job has written the list, so only permission bits are set, and a line is
# ignored if it is malformed, leaves the project or leads through a link. Sorting lets one process serve many files.
# In a path, `//n` stands for a newline. A file with the time `any` gets the time `$_any`. If that is the word `any`
# as well, the file keeps its time.

# A number of paths that fits into the arguments of a program on every system.
_files_per_call=200

_apply() {
  _time=${_key%% *} _mode=${_key#* }
  [ "$_time" != any ] || _time=${_any:-any}
  case ${_time#-} in any) ;; '' | *[!0-9]*) return ;; esac
  case $_mode in '' | *[!0-7]* | ?????*) return ;; ????) _mode=${_mode#?} ;; esac
  [ $# != 0 ] || return
  if [ "$_time" != any ]; then
    if [ "$_system" = darwin/ ]; then _time=$(/bin/date -r "$_time" +%FT%TZ); else _time=@$_time; fi
    touch -c -d "$_time" "$@" || exit
  fi
  [ "$_mode" = 644 ] || chmod "$_mode" "$@" || exit
}
_is_inside() {
  case $1 in . | "$_checked") ;; */.. | */. | */) return 1 ;; *) [ ! -L "$1" ] && _is_inside "${1%/*}" ;; esac
}
# shellcheck disable=SC2086 # The batch has one path per line.
_apply_batch() { _apply $_batch; _batch= _count=0; }
set -f
IFS=$_newline _key= _batch= _count=0 _checked=.
_lines=$(sort "$0") || exit
for _line in $_lines; do
  case $_line in "$_key ./"*) ;; *) _apply_batch; _key=${_line%% ./*} ;; esac
  _path=./${_line#* ./}
  case $_path in
    *//n*) _replace //n "$_newline"; _is_inside "$_path" && _apply "$_path" ;;
    *) _is_inside "$_path" && _checked=${_path%/*} _batch=$_batch$_newline$_path ;;
  esac
  [ $((_count += 1)) != "$_files_per_call" ] || _apply_batch
done
_apply_batch
exit 0
