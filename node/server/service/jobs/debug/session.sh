# Runs the command of a job, which is the arguments, in its copy, and opens a shell. Then it writes the exit code to the
# reservation job at descriptor 9.
#
# The command writes to a pipe, as it does in the original, where no pager starts. The shell gets the streams of the
# client, which descriptors 7 and 8 keep.
# shellcheck disable=SC2154 # Lines before this code set the variables that begin with `quorate_`.

quorate_folder=$quorate_pipe.debug
quorate_hook="$quorate_folder/$quorate_shell"
mkdir -m 755 "$quorate_folder" && mkfifo -m 600 "$quorate_folder/output" || exit
trap 'rm -rf "$quorate_folder"' EXIT
# An entrypoint may run the command as another user.
(umask 22 && printf '%s\n' "$quorate_hook_code" >"$quorate_hook" && umask 44 && : >"$quorate_folder/end") || exit
(
  umask 77
  exec >"$quorate_folder/input"
  [ ! "$quorate_has_steps" ] || printf "quorate_hook='%s'\n" "$quorate_hook"
  cat "$quorate_pipe.stdin"
) || exit
(trap '' TERM && exec cat "$quorate_folder/output") 9>&- &
# Without standard error, this shell does not report that a step has killed its script.
exec 7<&0 8>&1 <"$quorate_folder/input" >"$quorate_folder/output" 2>/dev/null
rm -f "$quorate_pipe.stdin"

# The command may remove the folder, so the functions are read first.
# shellcheck source=/dev/null
. "$quorate_hook"
# Ctrl-C stops the command, and so leads to the shell. So does a command that ends its process group.
trap : INT QUIT TERM
if [ "$quorate_shell" = before ] && [ ! "$quorate_has_steps" ]; then
  echo "quorate: the command is: $*"
  quorate_code=0
else
  (PATH=$quorate_path && exec "$@" 2>&1 9>&-)
  quorate_code=$?
fi
if [ -s "$quorate_folder/end" ]; then
  read -r quorate_code <"$quorate_folder/end"
else
  quorate_open_shell "$quorate_code" 9>&-
fi
echo "$quorate_code" >&9
exit "$quorate_code"
