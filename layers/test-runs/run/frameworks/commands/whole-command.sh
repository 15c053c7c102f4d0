# The functions around a command that runs whole, and writes to the FIFO `$QUORATE_TEST_IN/output`.

# `quorate_begin_command` starts to show and log the output, and notes the time.
quorate_begin_command() {
  mkfifo "$QUORATE_TEST_IN/output" || exit
  # Scripts end their servers with `kill 0`, which also reaches the processes around them.
  trap : TERM
  # In the project or with this variable, ask.sh would take this process for a server of the script.
  (trap '' TERM && cd / && unset QUORATE_TEST_STARTS && exec tee "$QUORATE_TEST_OUT/command.log") <"$QUORATE_TEST_IN/output" &
  quorate_tee=$!
  : >"$QUORATE_TEST_IN/began"
  date +%s.%N >"$QUORATE_TEST_OUT/command.times"
}

# `quorate_end_command CODE MARK NOTICE OUTSIDE` ends the step with the exit code. It waits up to 2 s for the rest of
# the output, which a daemon may keep open. new-environment.ts describes the other arguments.
quorate_end_command() {
  date +%s.%N >>"$QUORATE_TEST_OUT/command.times"
  # The daemon must not die if it prints later, so another reader takes over.
  (
    sleep 2 && cd / && unset QUORATE_TEST_STARTS && exec 5<"$QUORATE_TEST_IN/output" || exit
    cat <&5 &
    kill -KILL "$quorate_tee"
  ) >/dev/null 2>&1 &
  quorate_timer=$!
  wait "$quorate_tee" 2>/dev/null
  kill "$quorate_timer" 2>/dev/null
  [ ! -f "$QUORATE_TEST_OUT/$2" ] || echo "quorate: $3"
  [ ! -s "$QUORATE_TEST_OUT/$2" ] || echo "quorate: $4 $(cat "$QUORATE_TEST_OUT/$2")"
  echo "$1" >"$QUORATE_TEST_OUT/command.exit"
  exit "$1"
}
