# Runs COMMAND, which starts the job's container, and then the shell text HELPER with the file STDIN as its input. BUNDLE
# is the helper's folder. The file PID is empty or missing if the container has not started.
# Arguments: HELPER STDIN BUNDLE PID COMMAND…
helper=$1 stdin=$2 bundle=$3 pid=$4
shift 4
"$@"
code=$?
[ -s "$pid" ] || exit "$code"
# The job's pid may now be used again, so the file gets a number that no process has.
echo 0 >"$pid"
append_to_env "$bundle" ",\"QUORATE_EXIT_CODE=$code\"" && eval "$helper" <"$stdin"
of_helper=$?
[ "$code" = 0 ] || exit "$code"
exit "$of_helper"
