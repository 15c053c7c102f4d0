# `quorate_run_instance SECONDS SCRIPT` runs the SCRIPT with the set-up and the worker, and then powers off, which
# terminates the instance. The script runs in another shell, so that no syntax error, `exit`, `exec` or `trap` of the
# set-up can prevent the power-off. A watchdog ends a set-up that hangs for SECONDS, since the cluster may be gone. The
# script must kill `$quorate_watchdog` after the set-up.
# shellcheck disable=SC2086,SC2154 # `quorate_find_scope` sets `quorate_scope` to the words of a command.
quorate_run_instance() {
  trap 'poweroff || poweroff -f' EXIT
  # A worker in a systemd scope gets its own TERM, and a second would end it at once, so TERM is forwarded only without
  # a scope.
  trap '[ -n "$quorate_scope" ] || kill "$!"; wait "$!"; exit' HUP INT TERM
  trap exit ALRM
  # cloud-init does not set HOME.
  export HOME="${HOME:-/root}"
  (sleep "$1" && kill -s ALRM $$) >/dev/null 2>&1 &
  quorate_watchdog=$!
  quorate_find_scope
  # The set-up must not read the rest of the script as its input.
  printf 'quorate_watchdog=%s; {\n%s} </dev/null' "$quorate_watchdog" "$2" | $quorate_scope /bin/sh &
  wait "$!"
}
