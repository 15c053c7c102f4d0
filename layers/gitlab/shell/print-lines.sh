# This script prints the attribute lines for its arguments, which are paths in the folder `$0`. A process in the
# background may have removed some of them.

_print() { eval "$_stat"' "$@"'; }
cd "$0" || exit
case "$*" in *"$_newline"*) ;; *) _print "$@" || _print . >/dev/null; exit ;; esac
for _file; do
  _path=$(_print "$_file" && echo .) || exit
  _path=${_path%??}
  _replace "$_newline" //n
  printf '%s\n' "$_path"
done
