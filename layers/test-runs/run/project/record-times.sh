# `_record_times FOLDER CONDITION...` prints a function `_all` for `set-times.sh`, which restores the order of times
# among the files that an expression of `find` selects. Times that `timesScript` has set stay as they are. Later ones
# become consecutive seconds from the start of the year 2000, which is the time of all other inputs of a worker.
_record_times() (
  _inputs=946684800 _oldest_source=662688000 _last='' _later=-1
  _folder=$1 _list=$QUORATE_TEST_IN/times
  shift
  # The lines of the list cannot carry a name with a line break.
  set -- "$@" -type f ! -path '*
*' -exec stat
  if stat -c %s . >/dev/null 2>&1; then set -- "$@" -c '%Y %y/%n'; else set -- "$@" -t '%F %T' -f '%m %Sm.%Fm/%N'; fi
  export LC_ALL=C TZ=UTC0
  # The status of `find` is ignored, because a daemon may remove files meanwhile.
  find "$_folder" "$@" {} + | sort -n -o "$_list.sorted" && sed "s/'/'\\\\''/g" "$_list.sorted" >"$_list" || exit
  printf '_all() { :'
  while IFS=/ read -r _time _path; do
    # Archives bring the same ancient time in each run, which would hide changes from the index of Go.
    [ "${_time%% *}" -ge $_oldest_source ] || continue
    if [ "$_time" != "$_last" ]; then
      _last=$_time _count=0
      [ "${_time%% *}" -lt $_inputs ] || _later=$((_later + 1))
    fi
    [ $((_count % 500)) != 0 ] || _print_touch
    _count=$((_count + 1))
    printf " '%s'" "$_path"
  done <"$_list"
  printf '\n}\n'
)

# Prints the start of a call of `_touch` for the current line of `_record_times`.
_print_touch() {
  if [ $_later -lt 0 ]; then
    IFS=' -:.'
    # shellcheck disable=SC2086 # The time is split into its seconds and the parts of its date.
    set -- $_time
    unset IFS
    printf '\n_touch %s %s' "$1" "$2$3$4$5$6.$7"
  else
    printf '\n_touch %s 200001%02d%02d%02d.%02d' $((_inputs + _later)) \
      $((_later / 86400 + 1)) $((_later / 3600 % 24)) $((_later / 60 % 60)) $((_later % 60))
  fi
}
