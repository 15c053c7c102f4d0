# These functions run a command in the shell of a gitlab-runner, and write its output as the frames that
# runner-api/translation/frames.ts reads.

quorate_read_bytes=65536
# The length of the data in a frame. A frame then has less than 512 bytes, which every system writes to a pipe without
# mixing them with others.
quorate_frame_characters=468
# The number of frames from which a stream counts as long. Two streams with fewer frames, and the messages of the runner,
# fit into half of its default `output_limit`.
quorate_many_frames=1500
# How often the script looks for processes to kill, because they may start others while they are killed.
quorate_kill_rounds=10

# `quorate_read` encodes the input that has arrived, with a line for each frame.
quorate_read() {
  dd bs="$quorate_read_bytes" count=1 2>/dev/null | base64 | tr -d '\n' | fold -w "$quorate_frame_characters"
}

quorate_require_programs() {
  [ "$(echo | quorate_read)" = Cg== ] || { echo 'the commands dd, base64, tr and fold are required'; exit 1; }
}

# `quorate_frames STREAM ON_TERM ENCODED_MARK` writes its input as frames to descriptor 3, up to the end mark. After a
# long stream, it writes a plus sign to descriptor 5. It outlives SIGTERM, so that the command can still write while it
# stops. ON_TERM is the action of its trap, which is empty if its programs are to ignore the signal too.
quorate_frames() {
  # shellcheck disable=SC2064 # The argument is the action itself.
  trap "$2" TERM
  quorate_number=0
  while :; do
    quorate_text=$(quorate_read) || [ $? != 143 ] || continue
    for quorate_part in $quorate_text; do
      echo "quorate:$1:$quorate_number:$quorate_part;"
      quorate_number=$((quorate_number + 1))
    done
    case $quorate_text in '' | *"$3"*) break ;; esac
  done >&3
  [ "$quorate_number" -lt "$quorate_many_frames" ] || printf + >&5
}

# `quorate_kill NAME` kills the processes that the command has left behind. They share their group with the runner's
# shell, so they are found by a variable in their environment. The search avoids `grep -F`, with which BusyBox would see
# only the first variable.
quorate_kill() {
  quorate_round=0
  while [ $((quorate_round += 1)) -le "$quorate_kill_rounds" ]; do
    quorate_left=$(grep -l "QUORATE_PROCESSES=$1:$$:" /proc/[0-9]*/environ | tr -cd '0-9\n')
    [ -n "$quorate_left" ] || break
    # shellcheck disable=SC2086 # The list of process ids is split into words.
    kill -KILL $quorate_left
  done 2>/dev/null
}

# `quorate_run NAME ON_TERM MARK ENCODED_MARK` runs the function `quorate_command`, which writes its standard output to
# descriptor 4. Each stream ends with MARK, a format of `printf`, because a process that the command leaves behind keeps
# the pipe open. `quorate_code` is then the exit code, and `quorate_long` is not empty if a stream was long.
# shellcheck disable=SC2034,SC2059 # Later lines of the script read `quorate_long`, and only a format can hold any byte.
quorate_run() {
  set +e
  trap : TERM
  printf '\nquorate:begin:%s;\n' "$1"
  quorate_code=$({ { {
    trap : TERM
    export QUORATE_PROCESSES="$1:$$:"
    quorate_command
    echo $? >&5
    printf "$3" >&4
    printf "$3"
  } | quorate_frames stderr "$2" "$4"; } 4>&1 | quorate_frames stdout "$2" "$4"; } 5>&1)
  quorate_kill "$1"
  set -e
  case $quorate_code in *+*) quorate_long=yes ;; *) quorate_long= ;; esac
  quorate_code=$(printf %s "$quorate_code" | tr -cd 0-9)
  quorate_files=
}

# `quorate_exit` writes the last frame and ends the script. A command without an exit code was killed.
quorate_exit() {
  echo "quorate:exit:${quorate_code:=137}:$quorate_files;"
  exit "$quorate_code"
}
