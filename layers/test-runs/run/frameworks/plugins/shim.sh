#!/bin/sh
# Stands in front of a program in the PATH of a script, under the name of that program. See ../../scripts/hooks.ts.

name=${0##*/}
shims=${0%/*}
while [ "${PATH#*"$shims:"}" != "$PATH" ]; do PATH=${PATH%%"$shims:"*}${PATH#*"$shims:"}; done
# A script may have kept the path of this file, and start it with another PATH.
program=$(command -v "$name") && [ "$program" != "$0" ] || read -r program <"$shims/../programs/$name"

# The script may have replaced the variables that load the hooks of Node and Python.
restore_hooks() {
  preload=$QUORATE_TEST_IN/node_modules/preload.cjs
  case $NODE_OPTIONS in
    *"$preload"*) ;;
    *) [ ! -f "$preload" ] || export NODE_OPTIONS="$NODE_OPTIONS --require \"$preload\"" ;;
  esac
  case :$PYTHONPATH: in
    *:"$QUORATE_TEST_IN":*) ;;
    *) [ -z "$QUORATE_TEST_PYTHON" ] || export PYTHONPATH="$QUORATE_TEST_IN${PYTHONPATH:+:$PYTHONPATH}" ;;
  esac
}

if [ -n "$QUORATE_TEST_STARTS" ]; then
  case "$name $* " in
    docker* | podman* | systemctl*) echo "$name" >"$QUORATE_TEST_STARTS/engine" ;;
    'go test '* | 'cargo '*test' '* | 'mvn '* | 'gradle '* | 'rspec '* | 'bundle exec rspec '*)
      /bin/sh "$QUORATE_TEST_IN/ask.sh" "$name" "$name" "$@"
      code=$?
      [ $code = 200 ] || exit $code
      unset QUORATE_TEST_STARTS
      ;;
    *) restore_hooks ;;
  esac
fi
exec "$program" "$@"
