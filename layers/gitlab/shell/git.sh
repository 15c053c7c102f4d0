# These functions choose the git that fetches the sources. `_borrowed` is explained in helper.sh.

_require_git() {
  if ! command -v git >/dev/null; then
    echo "There is no git here: install it on the machine, use an image that has it, or set GIT_STRATEGY to none"
    exit 1
  fi
}

# `_use_helper_git CODE` follows a failure of git with that exit code. It switches the rest of the stage to the helper's
# git, which may trust a server that the git of the image does not. If there is no other git, it ends the stage.
_use_helper_git() {
  _code=$1
  [ "$_borrowed" ] && [ -x "$_borrowed/git" ] && [ "$(command -v git)" != "$_borrowed/git" ] || exit "$_code"
  echo 'Retrying with the git of the machine'
  # shellcheck disable=SC2317 # The later commands of the stage call this function.
  git() { "$_borrowed/git" "$@"; }
}
