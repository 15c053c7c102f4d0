# These functions serve the stage that fills the project's folder. `_borrowed` is explained in helper.sh.

# `_run_attempts NUMBERS TEXT` runs the commands until they succeed, each time with an empty folder for the project.
# NUMBERS is a list such as `1 2 3`. Like `_run`, it must not be called in a condition.
_run_attempts() {
  for _attempt in $1; do
    [ "$_attempt" = 1 ] || { rm -rf "$_project" && mkdir -p "$_project"; } || break
    _run "$CI_BUILDS_DIR" "$2"
    [ "$_code" != 0 ] && _continues || break
  done
  _fail "$_code"
}

# `_prefer_image_programs` moves the helper's programs to the end of the PATH, also if the job's variables have replaced
# it. They stay ahead of BusyBox's applets, which lack options that hooks have used in the helper. Bash also finds them
# after a hook has replaced the PATH.
_prefer_image_programs() {
  [ "$_borrowed" ] || return 0
  PATH=${PATH#"$_borrowed":}:$_borrowed _applets=
  for _program in "$_borrowed"/*; do
    _name=${_program##*/}
    # shellcheck disable=SC3013 # Every shell has `-ef`.
    if [ "/bin/$_name" -ef /bin/busybox ] || [ "/usr/bin/$_name" -ef /bin/busybox ]; then
      _applets="$_applets $_program"
    fi
  done
  if [ "$_applets" ]; then
    # shellcheck disable=SC2086 # The list of programs is split into words.
    "$_borrowed/mkdir" -p "$_files/.programs" && "$_borrowed/ln" -sf $_applets "$_files/.programs"
    PATH=$_files/.programs:$PATH
  fi
  # shellcheck disable=SC2317 # Bash calls this function.
  command_not_found_handle() { unset -f command_not_found_handle; PATH=$PATH:$_borrowed; "$@"; }
}
