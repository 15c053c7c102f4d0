# Opens the pipe of a reservation job as descriptor 9, once the job has created it.
# shellcheck disable=SC2154 # A line before this code sets `quorate_pipe`.
until [ -p "$quorate_pipe" ]; do sleep 0.1; done
exec 9>"$quorate_pipe"
