# Completes the user's command, which is the arguments. In an image, the runner process provides the words of the
# image's entrypoint and command as variables.
[ "$#" -gt 0 ] || eval "set -- $QUORATE_COMMAND"
eval "set -- $QUORATE_ENTRYPOINT"' "$@"'
[ "$#" -gt 0 ] || set -- sh -c 'echo "quorate: the image has no command" >&2; exit 127'
unset QUORATE_COMMAND QUORATE_ENTRYPOINT
