# Runs `_all`, in which `_touch SECONDS DATE PATH...` sets the times of files. Without Perl, each call costs a process.
# With the argument `list`, it only prints the paths.
if [ "${1-}" = list ]; then
  _touch() {
    shift 2
    printf '%s\0' "$@"
  }
  _all
elif command -v perl >/dev/null; then
  _touch() {
    _seconds=$1
    shift 2
    printf "$_seconds %s\\0" "$@"
  }
  _all | LC_ALL=C perl -0ne 'chomp; my ($t, $f) = split / /, $_, 2; utime $t, $t, $f or !-e $f or die "$f: $!"' || exit
else
  _touch() {
    shift
    # A reset sets the times in a folder that has few of the files.
    for _path; do
      [ ! -e "$_path" ] || { TZ=UTC0 touch -c -t "$@" || exit; return; }
    done
  }
  _all
fi
