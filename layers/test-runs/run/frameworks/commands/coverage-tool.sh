# `quorate_return_lcov` returns the LCOV report of c8 or nyc, unless it is empty.
quorate_return_lcov() {
  _lcov=$QUORATE_TEST_IN/tool-report/lcov.info
  if [ -s "$_lcov" ]; then mv "$_lcov" "$QUORATE_TEST_OUT/coverage-tool.lcov"; fi
}

# `quorate_save_coverage CODE` returns the report and the data of a batch, and ends the step with the exit code.
quorate_save_coverage() {
  quorate_return_lcov
  node "$QUORATE_TEST_IN/coverage-tool" save || exit
  exit "$1"
}
