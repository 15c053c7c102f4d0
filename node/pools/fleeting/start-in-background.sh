# `quorate_start_in_background NAME PROGRAM SCRIPT` runs the worker's SCRIPT so that it outlives the login session, unless
# that has been done before for the machine NAME. It needs `set -e`. `printf` is built into the shell, so the token in
# SCRIPT appears in no list of processes.
quorate_start_in_background() {
  command -v "$2" >/dev/null || { echo "$2 is not installed" >&2; exit 127; }
  folder=${XDG_STATE_HOME:-$HOME/.local/state}/quorate-machines/$1
  mkdir -p "$folder"
  chmod 700 "$folder"
  cd "$folder" || exit
  quorate_find_scope
  if [ ! -e log ]; then
    : >log
    # shellcheck disable=SC2086,SC2154 # `quorate_find_scope` sets the words of a command.
    (printf '{ : >began\n%s}' "$3" | nohup $quorate_scope sh) </dev/null >>log 2>&1 &
  fi
  # The logout may kill whatever has not left the session yet, and systemd may need some time to create the scope.
  begin_seconds=30
  for _second in $(seq "$begin_seconds"); do [ -e began ] || sleep 1; done
  [ -e began ] || { cat log >&2; exit 1; }
  echo "started $1"
}
