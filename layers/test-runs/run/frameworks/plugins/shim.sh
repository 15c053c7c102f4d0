# Stands in front of a program in the PATH of a script, under the name of that program. See shim-entry and
# ../../scripts/hooks.ts.
# shellcheck disable=SC2154 # shim-entry sets `_shim`.

_name=${_shim##*/}
_shims=${_shim%/*}
_first=$(command -v "$_name")
while [ "${PATH#*"$_shims:"}" != "$PATH" ]; do PATH=${PATH%%"$_shims:"*}${PATH#*"$_shims:"}; done
# If PATH does not lead to this file, the script has kept its path, and means the program that it had then.
_program=
[ "$_first" != "$_shim" ] || _program=$(command -v "$_name")
[ -n "$_program" ] && [ "$_program" != "$_shim" ] || read -r _program <"$_shims/../programs/$_name"

# The script may have replaced the variables that load the hooks of Node and Python.
restore_hooks() {
  _preload=$QUORATE_TEST_IN/node_modules/preload.cjs
  case $NODE_OPTIONS in
    *"$_preload"*) ;;
    *) [ ! -f "$_preload" ] || export NODE_OPTIONS="$NODE_OPTIONS --require \"$_preload\"" ;;
  esac
  case :$PYTHONPATH: in
    *:"$QUORATE_TEST_IN":*) ;;
    *) [ -z "$QUORATE_TEST_PYTHON" ] || export PYTHONPATH="$QUORATE_TEST_IN${PYTHONPATH:+:$PYTHONPATH}" ;;
  esac
}

remove_hook_of_node() {
  _option="--require \"$QUORATE_TEST_IN/node_modules/preload.cjs\""
  case $NODE_OPTIONS in *"$_option"*) NODE_OPTIONS=${NODE_OPTIONS%%"$_option"*}${NODE_OPTIONS#*"$_option"} ;; esac
  case $NODE_OPTIONS in *[!' ']*) ;; *) unset NODE_OPTIONS ;; esac
}

# Prints as quoted words the variables that dash drops: exported functions, and those with names like `INPUT_DRY-RUN`.
print_dropped_variables() {
  select_dropped_variables | /bin/sed -z "s/'/'\\\\''/g; s/^/'/; s/\$/' /" | /usr/bin/tr -d '\0'
}
select_dropped_variables() { LC_ALL=C /bin/grep -azv '^[A-Za-z_][A-Za-z0-9_]*=' /proc/$$/environ; } 2>/dev/null

# Replaces this process with the program.
start_program() {
  select_dropped_variables >/dev/null || exec "$_program" "$@"
  # `env` would take a path with `=` for a variable.
  case $_program in *=*) exec "$_program" "$@" ;; esac
  eval "exec /usr/bin/env -- $(print_dropped_variables)"' "$_program" "$@"'
}

# Succeeds if the script has started this process with `&`, for which a shell ignores SIGINT.
is_in_background() {
  grep -q '^SigIgn:.*[2367abef]$' /proc/$$/status 2>/dev/null
}

# Prints the arguments that are not options, each with a blank after it.
print_operands() {
  for _word; do
    case $_word in -*) ;; *) printf '%s ' "$_word" ;; esac
  done
}

# Runs a framework whose output may not show its cases, and records whether it has failed.
run_and_record() {
  # The program may be a server. It must replace this process, so that the script can stop it by its process id.
  ! is_in_background || start_program "$@"
  (start_program "$@")
  _code=$?
  [ $_code = 0 ] || touch "$QUORATE_TEST_OUT/framework.failed" 2>/dev/null
  exit $_code
}

if [ -n "$QUORATE_TEST_STARTS" ]; then
  # shellcheck disable=SC1091 # The file is one of the step.
  [ "$_name" != cargo ] || (
    # The step that runs the tests finds the machine's toolchains, even if the script does not.
    _toolchains=${RUSTUP_HOME:-$HOME/.rustup}
    . "$QUORATE_TEST_IN/find-rust.sh"
    # rustup must not install a toolchain into a home that the script itself does not use.
    [ "${RUSTUP_HOME:-$_toolchains}" = "$_toolchains" ] || export RUSTUP_AUTO_INSTALL=0
    . "$QUORATE_TEST_IN/earlier-builds.sh"
    ! quorate_may_build "$@" || quorate_use_builds "$(quorate_print_build_folder "$_program" "$@")"
  )
  case "$_name $* " in
    docker* | podman* | systemctl*) echo "$_name" >"$QUORATE_TEST_STARTS/engine" ;;
    'go test '* | 'cargo '*test' '* | 'mvn '* | 'gradle '* | 'rspec '* | 'bundle exec rspec '*)
      [ ! -f "$QUORATE_TEST_IN/assistant" ] || trap : TERM
      /bin/sh "$QUORATE_TEST_IN/ask.sh" "$_name" "$_name" "$@"
      _code=$?
      trap - TERM
      [ $_code = 200 ] || exit $_code
      unset QUORATE_TEST_STARTS
      # shellcheck disable=SC1091,SC3067 # The file is one of the step. dash, bash and BusyBox have `-O`.
      case "$_name $(print_operands "$@")" in
        # Another user could not write the results.
        rspec* | bundle*) [ ! -O "$QUORATE_TEST_OUT" ] || . "$QUORATE_TEST_IN/observe-rspec.sh" ;;
        go* | 'cargo test '* | 'cargo nextest '*) run_and_record "$@" ;;
        # These are servers, and run no tests.
        *[Rr]'un '* | *':dev '* | *' watch '*) ;;
        *[Tt]'est '* | *'TestReport '* | *'check '* | *'build '* | *' verify '* | *' package '* | *' install '*) run_and_record "$@" ;;
      esac
      ;;
    # Node could not read the hook.
    node*' --permission '* | node*' --experimental-permission '*) remove_hook_of_node ;;
    # Node ignores the options in its configuration file if the variable is set. With that file, its tests run whole.
    node*' --experimental-config-file'* | node*' --experimental-default-config-file '*)
      case " $* " in *' --test '*) remove_hook_of_node ;; *) restore_hooks ;; esac
      ;;
    *) restore_hooks ;;
  esac
fi
start_program "$@"
