# The first `ctest` on PATH, with the arguments of the real one. It asks CTest which build the arguments lead to, and
# notes the answer in a log that no flag silences.
(
  for _word; do
    shift
    case $_word in --preset* | --test-dir*) set -- "$@" "$_word" ;; esac
    case $_flag in --preset | --test-dir) set -- "$@" "$_word" ;; esac
    _flag=$_word
  done
  "$QUORATE_CTEST" "$@" -N -O "$0.$$" || exit
  if [ $# != 0 ] || [ -f CTestTestfile.cmake ]; then cat "$0.$$" >>"$0.log"; fi
) >/dev/null 2>&1
exec "$QUORATE_CTEST" "$@"
