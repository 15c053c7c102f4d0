# Runs the user's command, which is its arguments, and writes the exit code to the reservation job at descriptor 9.

# Ctrl-C is meant for the command, and must not end the shell first.
trap : INT QUIT
"$@" 9>&-
code=$?
echo "$code" >&9
exit "$code"
