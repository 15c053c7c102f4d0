# The functions that let a step use the build folders of CMake, which contain the paths of the user's machine.
# shellcheck disable=SC2154 # Every step has `_work`.

# `quorate_has_identity FOLDER IDENTITY` checks the name of the machine and the inode of the folder.
quorate_has_identity() {
  [ "$(uname -n) $(perl -e 'print +(stat shift)[1]' "$1")" = "$2" ]
}

# `quorate_enter_copy UNVERIFIED` enters a further copy of the project, in which it replaces the paths of the builds.
# The worker's own copy must stay as it is, because changed files would be returned. The argument is for move.pl.
quorate_enter_copy() {
  _copy=$QUORATE_TEST_IN/project
  [ -n "$(find "$_work/project" -name CMakeCache.txt)" ] || return 0
  if cp -RpP "$_work/project" "$_copy" &&
    _link=$(cd "$_copy" && perl ../move.pl "$1" "$_work/base") &&
    echo "$_link" >"$_copy.moved"; then
    trap quorate_leave_copy EXIT
    cd "$_link${PWD#"$_work/project"}" || exit
  else
    rm -rf "$_copy" && false
  fi
}

# `quorate_leave_copy` copies back what tests have written, and removes the copy. The paths are arguments, because some
# builds of BusyBox lack `tar -T`.
quorate_leave_copy() {
  # shellcheck disable=SC2016 # The inner shell expands its arguments.
  cd "$_copy" &&
    find . -name CMakeFiles -prune -o -type f -newer "$_copy.moved" ! -perm -100 -exec grep -LF "$_link" {} + |
    tr '\n' '\0' | xargs -0 sh -c '[ $# = 0 ] || tar cf - "$@" | tar xf - -C "$0"' "$_work/project"
  rm "$_link" && rm -rf "$_copy" "$(printf %s "$_link" | cut -d / -f 1-3)"
} 2>/dev/null

# `quorate_expect_copied_build PATH MESSAGE` fails the step unless the relative path leads to a build in the copy.
quorate_expect_copied_build() {
  case $(cd "./$1" && [ -f CMakeCache.txt ] && pwd -P)/ in
    "$_copy"/*) ;;
    *)
      echo "$2"
      exit 1
      ;;
  esac
}
