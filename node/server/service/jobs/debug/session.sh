# Runs the command of a job, which is the arguments, in its copy, and opens a shell. Then it writes the exit code to the
# held job at descriptor 9.
#
# The command writes to a pipe, as it does in the original, where no pager starts. The shell gets the streams of the
# client, which descriptors 7 and 8 keep.
# shellcheck disable=SC2154 # Lines before this code set `pipe` and the variables that begin with `quorate_`.

quorate_folder=$pipe.debug
quorate_hook="$quorate_folder/$quorate_shell"
mkdir -m 755 "$quorate_folder" && mkfifo -m 600 "$quorate_folder/output" || exit
trap 'rm -rf "$quorate_folder"' EXIT
# An entrypoint may run the command as another user.
(umask 22 && printf '%s\n' "$quorate_hook_code" >"$quorate_hook" && umask 44 && : >"$quorate_folder/end") || exit
(
  umask 77
  exec >"$quorate_folder/input"
  [ ! "$quorate_has_steps" ] || printf "quorate_hook='%s'\n" "$quorate_hook"
  cat "$pipe.stdin"
) || exit
cat "$quorate_folder/output" 9>&- &
# Without standard error, this shell does not report that a step has killed its script.
exec 7<&0 8>&1 <"$quorate_folder/input" >"$quorate_folder/output" 2>/dev/null
rm -f "$pipe.stdin"

# Ctrl-C stops the command, and so leads to the shell.
trap : INT QUIT
if [ "$quorate_shell" = before ] && [ ! "$quorate_has_steps" ]; then
  echo "quorate: the command is: $*"
  quorate_code=0
else
  (exec "$@" 2>&1 9>&-)
  quorate_code=$?
fi
if [ -s "$quorate_folder/end" ]; then
  read -r quorate_code <"$quorate_folder/end"
else
  # shellcheck source=/dev/null
  . "$quorate_hook"
  quorate_open_shell "$quorate_code" 9>&-
fi
echo "$quorate_code" >&9
exit "$quorate_code"
