# shellcheck disable=SC2154 # Every step has `_work`.

# `quorate_outdate_builds FOLDER [TEST...]` makes Cargo compile the project's own crates in a folder again. What was built
# for another copy has the paths of that, and its times say nothing about these sources. The programs keep their times.
quorate_outdate_builds() (
  _folder=$1
  shift
  [ ! -d "$_folder" ] || TZ=UTC find "$_folder/" \( -name .git -o -name node_modules \) -prune -o \
    -path '*fingerprint/*' -name 'dep-*' -type f "$@" -exec touch -t 197001010000 {} + 2>/dev/null || :
)

# `quorate_begin_script` does that for the folders that a script has at its start, and notes the time for any others.
quorate_begin_script() {
  quorate_outdate_builds "$_work/project"
  quorate_outdate_builds "$CARGO_TARGET_DIR"
  : >"$_work/script-began"
}
