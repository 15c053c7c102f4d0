# `_record_times FOLDER MONTH START OFFSET CONDITION...` prints a function `_all` for `set-times.sh`. It gives the files
# that an expression of `find` selects times in their present order. These go back from `OFFSET` seconds into a month,
# which is given as `YYYYMM`, and as the seconds at its start.
_record_times() (
  _folder=$1 _month=$2 _start=$3 _offset=$4 _last='' _count=0
  shift 4
  # The lines below cannot carry a name with a line break.
  set -- "$@" -type f ! -path '*
*' -exec stat
  if stat -c %s . >/dev/null 2>&1; then set -- "$@" -c '%y/%n'; else set -- "$@" -f '%Fm/%N'; fi
  export LC_ALL=C TZ=UTC0
  printf '_all() { :'
  find "$_folder" "$@" {} + | sort -rn | sed "s/'/'\\\\''/g" | while IFS=/ read -r _time _path; do
    [ "$_time" = "$_last" ] || _last=$_time _offset=$((_offset - 1)) _count=0
    [ $((_count % 500)) != 0 ] ||
      printf '\n_touch %s %s%02d%02d%02d.%02d' $((_start + _offset)) "$_month" \
        $((_offset / 86400 + 1)) $((_offset / 3600 % 24)) $((_offset / 60 % 60)) $((_offset % 60))
    _count=$((_count + 1))
    printf " '%s'" "$_path"
  done
  printf '\n}\n'
)
