# The functions that open the shell in a copy for debugging. The name of this file there says when the shell opens.
# shellcheck disable=SC2154 # The script that sources this file sets `quorate_hook` to its path.

# `quorate_open_shell CODE` gives the user a shell after a command that has ended with CODE.
quorate_open_shell() {
  case $quorate_hook in
  */before) echo 'quorate: this shell is before the command. Leave it to end the job.' ;;
  *) echo "quorate: the command has ended with exit code $1. Leave this shell to end the job." ;;
  esac
  # The last output of the command comes before the prompt.
  sleep 0.2 2>/dev/null
  quorate_program=$(command -v bash || command -v sh || echo /bin/sh)
  PATH=${quorate_path-$PATH} "$quorate_program" <&7 >&8 2>&8 7<&- 8>&-
}

# `quorate_end_step CODE` opens the shell in a step, and then kills the script, so that none of its later stages runs.
quorate_end_step() {
  set +eux
  trap - EXIT
  trap : INT QUIT
  quorate_open_shell "$1"
  echo "$1" >"${quorate_hook%/*}/end"
  kill -s KILL $$
  exit
}

# A step may have opened its own files as descriptors 7 and 8. The shell then opens after the step, which closes them.
quorate_has_client_streams() {
  # shellcheck disable=SC3013 # Dash, Bash and BusyBox have `-ef`.
  [ ! -e /proc/$$/fd/7 ] || { [ /proc/self/fd/7 -ef /proc/$$/fd/7 ] && [ /proc/self/fd/8 -ef /proc/$$/fd/8 ]; }
}

quorate_begin_step() {
  case $quorate_hook in */before) quorate_end_step 0 ;; esac
  # shellcheck disable=SC2154 # The trap sets the variable.
  trap 'quorate_code=$?; [ "$quorate_code" = 0 ] || ! quorate_has_client_streams || quorate_end_step "$quorate_code"' EXIT
}
