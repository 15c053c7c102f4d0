# `_record_times SCRIPT SECONDS` prints a function `_all` for those files of a result of `timesScript` that were written
# since that time. They get the seconds of the last day of 1999, in their order. So they are newer than the other
# sources, and older than all new files, which have the time of the inputs.
_record_times() (
  _last_day=946598400 _since=$2 _list=$QUORATE_TEST_IN/times _last='' _second=-1
  export LC_ALL=C TZ=UTC0
  sh "$1" list >"$_list.paths" || exit
  if stat -c %s . >/dev/null 2>&1; then set -- -c '%Y %y/%A/%n'; else set -- -f '%m %Fm/%Sp/%N'; fi
  # `stat` fails for files that were removed.
  xargs -0 stat "$@" <"$_list.paths" >"$_list.found" 2>/dev/null || [ $? -lt 124 ] || exit
  sort -n -o "$_list.sorted" "$_list.found" && sed "s/'/'\\\\''/g" "$_list.sorted" >"$_list" || exit
  printf '_all() { :'
  while IFS=/ read -r _time _mode _path; do
    # This also skips the further lines of a name with a line break.
    case $_mode in -?????????) ;; *) continue ;; esac
    [ "${_time%% *}" -ge "$_since" ] || continue
    if [ "$_time" != "$_last" ]; then
      _last=$_time _count=0
      [ $_second = 86399 ] || _second=$((_second + 1))
    fi
    [ $((_count % 500)) != 0 ] ||
      printf '\n_touch %s 19991231%02d%02d.%02d' $((_last_day + _second)) \
        $((_second / 3600)) $((_second / 60 % 60)) $((_second % 60))
    _count=$((_count + 1))
    printf " '%s'" "$_path"
  done <"$_list"
  printf '\n}\n'
)
