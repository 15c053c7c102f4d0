# The functions that write and remove the placeholders of partial files. Those that write print the paths of the files
# that they have written, each with a null byte after it.

# `_create PATH...` creates the files that are missing.
_create() {
  for _path; do
    [ -e "$_path" ] || [ -L "$_path" ] || { true >"$_path" && printf '%s\0' "$_path"; }
  done
}

# `_fill PATH...` writes an empty line into the files that are missing or empty.
_fill() {
  for _path; do
    [ -s "$_path" ] || [ -L "$_path" ] || { echo >"$_path" && printf '%s\0' "$_path"; }
  done
}

# `_remove PATH...` removes the placeholders that are still blank. The script may have replaced others with real files.
_remove() {
  for _path; do
    [ "$(head -c 2 "$_path")" ] || rm -f "$_path"
  done
}
