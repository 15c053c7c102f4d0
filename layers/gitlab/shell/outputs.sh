# These functions keep the folder QUORATE_OUTPUTS out of the work folder while the command runs.

quorate_make_outputs() {
  export QUORATE_OUTPUTS="$PWD.outputs"
  rm -rf "$QUORATE_OUTPUTS"
  mkdir "$QUORATE_OUTPUTS"
}

# `quorate_collect_outputs FOLDER FILE` moves the outputs to FOLDER in the work folder, from where the runner uploads
# them. FILE gets the absolute paths of the work folder and of QUORATE_OUTPUTS.
quorate_collect_outputs() {
  rm -rf "$1" "$2"
  if [ -d "$QUORATE_OUTPUTS" ] && ! rmdir "$QUORATE_OUTPUTS" 2>/dev/null; then
    mv "$QUORATE_OUTPUTS" "$1"
    quorate_files=files
  fi
  # Make all folders readable, because the runner silently skips unreadable ones. Their modes are not kept anyway.
  [ -z "$quorate_files" ] || find . -type d ! -perm -500 -exec chmod u+rx {} \; 2>/dev/null || :
  # After long output, force an upload: if the log is truncated, only an upload proves that no files are missing.
  [ -z "$quorate_files$quorate_long" ] || printf '%s\n' "$PWD" "$(pwd -P)" "$QUORATE_OUTPUTS" >"$2"
}
