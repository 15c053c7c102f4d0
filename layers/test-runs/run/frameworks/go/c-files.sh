# `quorate_find_c_files FOLDER ACTION...` applies an action of `find` to the files that cgo or an assembler may include
# or link. It skips those of dependencies.
quorate_find_c_files() {
  _folder=$1
  shift
  find "$_folder" \( -name .git -o -name vendor -o -name node_modules -o -name site-packages \) -prune -o -type f \
    \( -name '*.[ach]' -o -name '*.[ch]pp' -o -name '*.[ch]xx' -o -name '*.cc' -o -name '*.hh' -o -name '*.in[cl]' \) "$@"
}
