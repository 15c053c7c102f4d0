# Runs the script of a step for the tests of a start. See `quorate_run_step` in ../../scripts/hooks.sh.
#
# Usage: sh start-step.sh WORK SCRIPT START [own-group]
# START is the folder that ask.sh has filled. With `own-group`, this shell leads a process group. Descriptor 6 then gets
# a line if the step ends by itself, and descriptor 8 closes when the user's script ends.
# shellcheck disable=SC1090 # The script is that of the step.

_work=$1
if [ -n "$4" ]; then
  : >"$3/group-$$" && mkfifo "$QUORATE_TEST_IN/printed" || exit
  # The guard kills the group at once if the step is stopped, and otherwise when the user's script ends.
  (
    cd / && trap '' TERM || exit
    { read -r _ <&6 && read -r _ <&8; rm -f "$3/group-$$"; kill -KILL 0; } &
  ) >/dev/null 2>&1
  exec 6<&- 8<&-
  # A process that prints after the step has closed its output must not die of that.
  (
    cd / && trap '' TERM PIPE || exit
    { cat || cat >/dev/null; } <"$QUORATE_TEST_IN/printed" 2>/dev/null &
  )
  exec >"$QUORATE_TEST_IN/printed" 2>&1
fi
_script=$2
if [ -s "$3/unusual" ] && command -v bash >/dev/null; then
  # Only bash passes all of these on. With -p, it neither runs the user's BASH_ENV nor uses the functions itself.
  # shellcheck disable=SC2016,SC2034 # `eval` reads the variable, and bash expands it.
  _run='_work=$1 _script=$2; set --; . "$_script"'
  eval "exec env -- $(cat "$3/unusual")"' bash -p -c "$_run" sh "$_work" "$_script"'
fi
set --
. "$_script"
