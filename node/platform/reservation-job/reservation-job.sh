# The script of a reservation job. It ends after the client's command, with the exit code that this command
# writes to `$quorate_pipe`.
# shellcheck disable=SC2154 # A line before this code sets `quorate_pipe`.

# How long the job waits for its command to start. The client may be gone before it has started one.
client_seconds=60
# The exit code of a job whose client is gone, which is that of a process ended by SIGHUP.
hung_up=129

mkfifo "$quorate_pipe" || exit
(sleep "$client_seconds"; [ -p "$quorate_pipe" ] && : >"$quorate_pipe") >/dev/null 2>&1 &
# shellcheck disable=SC2094 # The pipe is open before its name is removed.
{ rm -f "$quorate_pipe"; read -r code && read -r _end; } <"$quorate_pipe"
exit "${code:-$hung_up}"
