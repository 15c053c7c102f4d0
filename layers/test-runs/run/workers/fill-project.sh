# The functions that turn the inputs of a job into the folder `base` and a writable `project`. They run in the work
# folder. CONDITION is an expression of `find` for the folders of dependencies, which are never copied.

_newline='
'
# This many paths fit into the arguments of a program on every system.
_paths_per_copy=200

# `_list_dependencies CONDITION...` writes the folders of dependencies to `shared/list`.
_list_dependencies() {
  mkdir -p outside shared || exit
  find project outside -name "*$_newline*" -prune -o "$@" -prune -print >shared/list || exit
}

# `_copy FROM TO` makes a writable copy. It separates hard links, as the cp of BusyBox links equal files.
_copy() {
  cp -RpP "$1" "$2" || exit
  chmod -R u+w "$2" || exit
  find "$2" -type f -links +1 -exec sh -c 'for _f; do cp -p "$_f" "$0" && mv -f "$0" "$_f" || exit; done' unlinked {} + ||
    exit
}

# `_own PATH` replaces a file or folder by a writable copy.
_own() {
  if [ -e "$1" ] && [ ! -L "$1" ]; then
    _copy "$1" own
    rm -rf "$1" || exit
    mv own "$1" || exit
  fi
}

# `_own_caches NAMES` makes the hidden entries of each `node_modules` writable, except for these names, which are
# separated by slashes.
_own_caches() {
  while IFS= read -r _folder; do
    for _cache in "$_folder"/.[!.]*; do
      case /$1/ in */"${_cache##*/}"/*) continue ;; esac
      case $_cache in */node_modules/*) _own "$_cache" ;; esac
    done
  done <shared/list
}

# `_replace_project` is for inputs that other jobs use too: they become `base`, and the project is a copy of them. The
# dependencies are moved over.
_replace_project() {
  _n=0
  while IFS= read -r _folder; do mv "$_folder" "shared/$((_n += 1))" || exit; done <shared/list
  mv project base || exit
  _copy base project
  _n=0
  while IFS= read -r _folder; do mv "shared/$((_n += 1))" "$_folder" || exit; done <shared/list
}

# `_keep_project` is for inputs that are the job's own: they stay the project, and `base` is a copy without the
# dependencies. No folder is moved, because the machine would then write its files again for the next job.
_keep_project() {
  _list=$(echo && cat shared/list && echo .) || exit
  _copy_around ''
}

# `_copy_around PATH` copies a folder of the project to `base`. The path is empty, or begins with a slash.
_copy_around() {
  _at=$1
  mkdir "base$_at" || exit
  set --
  for _entry in "project$_at"/* "project$_at"/.[!.]* "project$_at"/..?*; do
    case $_list in
      *"$_newline$_entry$_newline"*) ;;
      *"$_newline$_entry/"*) (_copy_around "${_entry#project}") || exit ;;
      *) if [ -e "$_entry" ] || [ -L "$_entry" ]; then set -- "$@" "$_entry"; fi ;;
    esac
    if [ $# = "$_paths_per_copy" ]; then
      cp -RpP "$@" "base$_at" || exit
      set --
    fi
  done
  [ $# = 0 ] || cp -RpP "$@" "base$_at" || exit
}

# `_own_project CONDITION...` keeps the project if all its files are the job's own, and otherwise replaces it.
_own_project() {
  if _others=$(find project "$@" -prune -o -type f \( -links +1 -o ! -user "$(id -u)" \) -print 2>/dev/null) &&
    [ -z "$_others" ]; then
    _keep_project
    find project "$@" -prune -o -type f -exec chmod u+w {} + || exit
  else
    _replace_project
  fi
}
