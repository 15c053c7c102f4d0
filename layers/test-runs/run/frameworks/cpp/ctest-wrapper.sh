# The first `ctest` on PATH, with the arguments of the real one. It asks CTest which build the arguments lead to, and
# notes the answer in a log that no flag silences.
(
  for word; do
    shift
    case $word in --preset* | --test-dir*) set -- "$@" "$word" ;; esac
    case $flag in --preset | --test-dir) set -- "$@" "$word" ;; esac
    flag=$word
  done
  "$QUORATE_CTEST" "$@" -N -O "$0.$$" || exit
  if [ $# != 0 ] || [ -f CTestTestfile.cmake ]; then cat "$0.$$" >>"$0.log"; fi
) >/dev/null 2>&1
exec "$QUORATE_CTEST" "$@"
