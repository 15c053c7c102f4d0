# `_record_times SCRIPT` prints a function `_all` that replaces the one in a result of `timesScript`. A file keeps the
# time that the script has given it. Files that were written since get the seconds of the last day of 1999, in their
# order. So they are newer than the other sources, and older than all new files, which have the time of the inputs.
_record_times() (
  _last_day=946598400 _oldest_source=662688000 _list=$QUORATE_TEST_IN/times _last='' _second=-1
  export LC_ALL=C TZ=UTC0
  sh "$1" list >"$_list.paths" || exit
  if stat -c %s . >/dev/null 2>&1; then set -- -c '%Y %y/%n'; else set -- -t '%F %T' -f '%m %Sm.%Fm/%N'; fi
  # `stat` fails for files that were removed.
  xargs -0 stat "$@" <"$_list.paths" >"$_list.found" 2>/dev/null || [ $? -lt 124 ] || exit
  sort -n -o "$_list.sorted" "$_list.found" && sed "s/'/'\\\\''/g" "$_list.sorted" >"$_list" || exit
  printf '_all() { :'
  while IFS=/ read -r _time _path; do
    # An archive brings the same ancient time in each run, which would hide a change from the index of Go.
    [ "${_time%% *}" -ge $_oldest_source ] 2>/dev/null || continue
    if [ "$_time" != "$_last" ]; then
      _last=$_time _count=0
      [ "${_time%% *}" -lt $_last_day ] || [ $_second = 86399 ] || _second=$((_second + 1))
    fi
    [ $((_count % 500)) != 0 ] || _print_touch
    _count=$((_count + 1))
    printf " '%s'" "$_path"
  done <"$_list"
  printf '\n}\n'
)

# Prints the start of a call of `_touch` for the current line of `_record_times`.
_print_touch() {
  if [ $_second -lt 0 ]; then
    IFS=' -:.'
    # shellcheck disable=SC2086 # The time is split into its seconds and the parts of its date.
    set -- $_time
    unset IFS
    printf '\n_touch %s %s' "$1" "$2$3$4$5$6.$7"
  else
    printf '\n_touch %s 19991231%02d%02d.%02d' $((_last_day + _second)) \
      $((_second / 3600)) $((_second / 60 % 60)) $((_second % 60))
  fi
}
