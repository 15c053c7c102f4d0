# `_record_times SCRIPT` prints a function `_all` that replaces the one in a result of `timesScript`. A file keeps its
# time, unless it was written since that script ran. Such files get the seconds of the last day of 1999, in their
# order. So they are newer than the other sources, and older than all new files, which have the time of the inputs.
# It changes variables, so call it in a subshell.
_record_times() {
  _last_day=946598400 _list=$QUORATE_TEST_IN/times _last='' _second=-1
  export LC_ALL=C TZ=UTC0
  sh "$1" list >"$_list.paths" || return
  # The lines below cannot carry a name with a line break, so the earlier script then runs first.
  ! read -r _path <"$_list.paths" || cat "$1" || return
  if stat -c %s . >/dev/null 2>&1; then set -- -c '%Y %y/%n'; else set -- -t '%F %T' -f '%m %Sm.%Fm/%N'; fi
  # `stat` fails for files that were removed.
  xargs -0 stat "$@" <"$_list.paths" >"$_list.found" 2>/dev/null || [ $? -lt 124 ] || return
  sort -n -o "$_list.sorted" "$_list.found" && sed "s/'/'\\\\''/g" "$_list.sorted" >"$_list" || return
  printf '_all() { :'
  while IFS=/ read -r _time _path; do
    # The rest of such a name has no time.
    case $_time in [-0-9]*' '*:*:*) ;; *) continue ;; esac
    if [ "$_time" != "$_last" ]; then
      _last=$_time _count=0
      [ "${_time%% *}" -lt "$_last_day" ] || [ "$_second" = 86399 ] || _second=$((_second + 1))
    fi
    [ $((_count % 500)) != 0 ] || _print_touch
    _count=$((_count + 1))
    printf " '%s'" "$_path"
  done <"$_list"
  printf '\n}\n'
}

# Prints the start of a call of `_touch` for the current line of `_record_times`.
_print_touch() {
  if [ "$_second" -lt 0 ]; then
    IFS=' -:.'
    # shellcheck disable=SC2086 # The date is split into its parts.
    set -- ${_time#* }
    unset IFS
    printf '\n_touch %s %s' "${_time%% *}" "$1$2$3$4$5.$6"
  else
    printf '\n_touch %s 19991231%02d%02d.%02d' $((_last_day + _second)) \
      $((_second / 3600)) $((_second / 60 % 60)) $((_second % 60))
  fi
}
