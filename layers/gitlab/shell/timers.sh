# shellcheck disable=SC2046,SC2086 # Lists of process ids are split into words.

# `_start_timer SECONDS` ends all processes below the script after that time. `_stop_timer` fails if that has happened.
# Steps stay in the foreground and in the process group of the job, so that they get its signals. Most images have no
# `ps`, so parents are read from /proc where it exists. The timer closes its output with `exec`: for a redirected
# function, dash and BusyBox keep a copy of the pipe, and `_start_timer` would wait for its end. The step may end
# before the timer has signalled all its processes, so `_stop_timer` repeats the signal.

# The number of seconds that a step may take to end after TERM.
_kill_after=10

_parents() {
  if [ ! -d /proc/self ]; then ps -A -o pid= -o ppid=; return; fi
  for _stat in /proc/[0-9]*/stat; do
    read -r _line 2>/dev/null <"$_stat" || continue
    set -- ${_line##*") "}
    echo "${_line%% *} $2"
  done
}
_below() {
  _all=$(_parents) _known=" $1 " _before=
  while [ "$_known" != "$_before" ]; do
    _before=$_known
    set -- $_all
    while [ $# -ge 2 ]; do
      case $_known in *" $1 "*) ;; *" $2 "*) [ "$1" = "$_self" ] || _known="$_known$1 " ;; esac
      shift 2
    done
  done
  echo "${_known# * }"
}
_expire() {
  exec >/dev/null 2>&1
  _self=$(exec sh -c 'echo $PPID')
  sleep "$1" || return
  _late=$(_below $$)
  echo "$_late" >"$_files/.expired"
  kill -TERM $_late
  sleep "$_kill_after" && kill -KILL $(_below $$)
}
_start_timer() { _timer=$(_expire "$1" & echo $!); }
_stop_timer() {
  kill -STOP "$_timer" 2>/dev/null && kill -KILL $(_below "$_timer") "$_timer" 2>/dev/null
  [ -s "$_files/.expired" ] || return 0
  read -r _late <"$_files/.expired" && kill -TERM $_late 2>/dev/null
  : >"$_files/.expired"
  return 1
}

# `_is_canceled_after SECONDS` succeeds if the job has been canceled, and has run for at least that time.
_is_canceled_after() {
  [ "$CI_JOB_STATUS" = canceled ] && [ "$_began" ] && command -v date >/dev/null &&
    [ $(($(date +%s) - _began)) -ge "$1" ]
}
