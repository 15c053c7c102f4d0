# `quorate_now` prints the time in seconds. It falls back on Perl, because the `date` of some systems has no fractions.
case $(date +%N) in
  [0-9]*) quorate_now() { date +%s.%N; } ;;
  *) quorate_now() { perl -MTime::HiRes=time -e 'print time' 2>/dev/null || date +%s; } ;;
esac

# `quorate_run NUMBER TEST...` calls `quorate_command TEST...`, which is the user's command, and shows its output. It
# leaves the files `NUMBER.*` that `readExecution` reads.
quorate_run() {
  quorate_to=$QUORATE_TEST_OUT/$1
  quorate_start=$(quorate_now)
  shift
  export QUORATE_TEST_NAME="$1" QUORATE_TEST_JUNIT="$quorate_to.xml"
  printf '%s\n' "$1"
  {
    quorate_command "$@"
    echo $? >"$QUORATE_TEST_IN/code"
  } | tee "$quorate_to.log"
  read -r quorate_code <"$QUORATE_TEST_IN/code"
  [ $# != 1 ] || [ ! -f "$1" ] || : >"$quorate_to.isFile"
  echo "$quorate_code $quorate_start $(quorate_now)" >"$quorate_to.end"
  return "$quorate_code"
}
