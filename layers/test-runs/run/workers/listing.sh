# `quorate_list_folder FOLDER CONDITION...` prints the listing of the entries that an expression of `find` selects. It
# runs in the work folder, where the file `bsd-stat` shows the variant of `stat`.
quorate_list_folder() (
  if [ -e bsd-stat ]; then
    set -- "$@" -exec stat -f '%Xp %z %i %Fm/%N//'
  else
    set -- "$@" -exec stat -c '%f %s %i %y/%n//'
  fi
  cd "$1" && shift && find . "$@" {} +
  echo //
) 2>/dev/null
