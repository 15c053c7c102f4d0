# Cargo finds its earlier builds current by their times. One that was made for another copy of the project has the paths of
# that copy, and its times say nothing about these sources. So before each call of Cargo, a script outdates the builds that
# are older than itself, including those that it has just restored. At its end, it outdates all builds outside of the
# project, where they serve the user and other runs.

# `quorate_outdate_builds FOLDER [BEFORE]` makes Cargo compile all crates again that have sources outside of its registry, which
# includes generated ones. The programs keep their times. Builds that are newer than the file BEFORE stay current.
quorate_outdate_builds() {
  [ ! -d "$1" ] || TZ=UTC find "$1/" \( -name .git -o -name node_modules \) -prune -o \
    \( -path '*/.fingerprint/*/dep-*' -o -path '*/build/*/fingerprint/dep-*' \) -type f \
    ${2:+! -newer "$2"} -exec touch -t 197001010000 {} + || :
} 2>/dev/null

# `quorate_use_builds FOLDER` outdates what was built there before the script began, and records the folder.
quorate_use_builds() {
  [ -n "$1" ] || return 0
  quorate_outdate_builds "$1" "$QUORATE_TEST_STARTS/context"
  grep -qxF "$1" "$QUORATE_TEST_STARTS/cargo-folders" || printf '%s\n' "$1" >>"$QUORATE_TEST_STARTS/cargo-folders"
} 2>/dev/null

# `quorate_print_build_folder CARGO ARGUMENT...` prints the folder in which this call keeps its intermediate files.
quorate_print_build_folder() (
  _cargo=$1 _previous='' _toolchain=''
  shift
  for _word; do
    shift
    # The words after `--` are those of a program.
    [ "$_previous" != -- ] || continue
    case $_previous=$_word in
      =+*) _toolchain=$_word ;;
      --manifest-path=* | --config=*) set -- "$@" "$_previous=$_word" ;;
      -m=*) set -- "$@" "--manifest-path=$_word" ;;
      --target-dir=*) export CARGO_TARGET_DIR="$_word" ;;
      *)
        case $_word in
          --manifest-path=* | -m?*.toml | --config=*) set -- "$@" "$_word" ;;
          --target-dir=*) export CARGO_TARGET_DIR="${_word#*=}" ;;
        esac
        ;;
    esac
    case $_word in *=*) _previous=other ;; *) _previous=$_word ;; esac
  done
  # Before version 1.91, there is no `build_directory` after `target_directory`.
  "$_cargo" ${_toolchain:+"$_toolchain"} metadata --no-deps --offline --format-version 1 "$@" </dev/null |
    sed -n 's/.*"\(target\)\{0,1\}\(build\)\{0,1\}_directory":"\([^"\]*\)".*/\3/p'
) 2>/dev/null

# `quorate_leave_builds PROJECT LIST` outdates the folders of the list that are outside of the project.
quorate_leave_builds() {
  [ ! -f "$2" ] || while IFS= read -r _folder; do
    case $(cd "$_folder" 2>/dev/null && pwd -P) in
      "$(cd "$1" && pwd -P)"/*) ;;
      *) quorate_outdate_builds "$_folder" ;;
    esac
  done <"$2"
}
