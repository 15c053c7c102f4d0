# The functions of a step that runs other steps. Each of those has the subfolders `part-KEY` of the step's folders.

quorate_first=0

# `quorate_create_part KEY` creates the folders of a step.
quorate_create_part() {
  mkdir -p "$QUORATE_TEST_IN/part-$1" "$QUORATE_TEST_OUT/part-$1" "$QUORATE_TEST_BUILD/part-$1" || exit
}

# `quorate_enter_part KEY` points the variables to the folders of a step. It runs in a subshell.
quorate_enter_part() {
  QUORATE_TEST_IN=$QUORATE_TEST_IN/part-$1
  QUORATE_TEST_OUT=$QUORATE_TEST_OUT/part-$1
  QUORATE_TEST_BUILD=$QUORATE_TEST_BUILD/part-$1
}

# `quorate_end_part KEY CODE` keeps the first exit code that is not 0 in `$quorate_first`, and copies the coverage to
# where the client looks for it.
quorate_end_part() {
  [ "$quorate_first" != 0 ] || quorate_first=$2
  for quorate_file in "$QUORATE_TEST_OUT/part-$1/coverage"*; do
    [ ! -f "$quorate_file" ] || cp "$quorate_file" "$QUORATE_TEST_OUT/coverage-$1-${quorate_file##*/}"
  done
}
