# Runs `_all`, in which `_touch SECONDS DATE PATH...` sets the times of files. Without Perl, each call costs a process.
if command -v perl >/dev/null; then
  _touch() {
    _seconds=$1
    shift 2
    printf "$_seconds %s\\0" "$@"
  }
  _all | LC_ALL=C perl -0ne 'chomp; my ($t, $f) = split / /, $_, 2; utime $t, $t, $f or !-e $f or die "$f: $!"'
else
  _touch() {
    shift
    TZ=UTC0 touch -c -t "$@" || exit
  }
  _all
fi
