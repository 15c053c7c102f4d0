# The functions that find out which builds a whole command has tested. A preset or a script may lead to a folder of the
# machine, with a build of other sources.
# shellcheck disable=SC2154 # Every step has `_work`.

# `quorate_note_builds` makes `ctest` and `make` note the builds that they use.
quorate_note_builds() {
  QUORATE_CTEST=$(command -v ctest) || return 0
  chmod +x "$QUORATE_TEST_IN/ctest" && export QUORATE_CTEST PATH="$QUORATE_TEST_IN:$PATH"
  export MAKEFILES="$QUORATE_TEST_IN/ctest.mk $MAKEFILES"
}

# `quorate_note_paths PATH...` notes the absolute paths, and their folders `build*`, as possible builds.
quorate_note_paths() {
  for _build; do
    case $_build in /?*) printf '%s\n' "$_build" "$_build"/build* ;; esac
  done >>"$QUORATE_TEST_IN/ctest.reached"
}

# `quorate_used_builds` prints the builds that CTest has named.
quorate_used_builds() {
  cat "$QUORATE_TEST_IN/ctest.log" "$QUORATE_TEST_OUT/command.log" 2>/dev/null | LC_ALL=C sed -n 's/^Test project //p'
}

# `quorate_reached_builds` prints the builds outside of the project that were tested. Ninja and an absolute `ctest`
# leave no record of ours, but CTest writes into the folder `Testing` of the build.
quorate_reached_builds() {
  sort -u "$QUORATE_TEST_IN/ctest.reached" | while IFS= read -r _build; do
    [ -f "$_build/CTestTestfile.cmake" ] || continue
    _build=$(cd "$_build" && pwd -P) || continue
    case $_build in "$_work"/*) continue ;; esac
    [ -z "$(find "$_build/Testing" -newer "$QUORATE_TEST_IN/began")" ] || echo "$_build"
  done 2>/dev/null
}

# `quorate_expect_own_builds ADVICE` fails if a tested build is not the worker's copy. The moved copy is already gone
# when this runs.
quorate_expect_own_builds() {
  {
    quorate_used_builds
    quorate_reached_builds
  } | while IFS= read -r _build; do
    _source=$(sed -n 's/^# Source directory: //p' "$_build/CTestTestfile.cmake" 2>/dev/null)
    [ -d "$_build" ] || continue
    case ${_source:-$_build}/ in
      "$_work"/* | "$(cat "$QUORATE_TEST_IN/project.moved" 2>&1)"/*) ;;
      *)
        echo "the build folder $_build is not this run's copy; $1"
        exit 1
        ;;
    esac
  done
}
