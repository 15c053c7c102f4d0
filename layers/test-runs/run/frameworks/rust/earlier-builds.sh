# Cargo finds its earlier builds current by their times. One that was made for another copy of the project has the paths
# of that copy, and its times say nothing about these sources. So a script outdates a build folder before it builds
# there. It does that again at its end if the folder is outside of the project, where it serves the user and other runs.
# shellcheck disable=SC2154 # Every step has `_work`.

# `quorate_outdate_builds FOLDER [STAMP]` makes Cargo compile again each crate with a source outside of its registry,
# such as a generated one. The programs keep their times. Builds that are newer than the file STAMP stay current.
quorate_outdate_builds() {
  [ ! -d "$1" ] || TZ=UTC find "$1/" \( -name .git -o -name node_modules \) -prune -o \
    \( -path '*/.fingerprint/*/dep-*' -o -path '*/build/*/????????????????/fingerprint/dep-*' \) -type f \
    ${2:+! -newer "$2"} -exec touch -t 197001010000 {} + || :
} 2>/dev/null

# `quorate_add_folder LIST FOLDER` adds a folder to a list of the step, and fails if the list has it already.
quorate_add_folder() {
  ! grep -qxF "$2" "$QUORATE_TEST_IN/$1" && { printf '%s\n' "$2" >>"$QUORATE_TEST_IN/$1" || :; }
} 2>/dev/null

# `quorate_expect_builds FOLDER` outdates a folder in which the script may build without the shim.
quorate_expect_builds() {
  [ -z "$1" ] || ! quorate_add_folder cargo-folders "$1" || quorate_outdate_builds "$1"
}

# `quorate_use_builds FOLDER` prepares a folder for a call of Cargo. After the first call, the script's own builds there
# must stay current, but it may have restored others since.
quorate_use_builds() {
  [ -n "$1" ] || return 0
  _stamp=$QUORATE_TEST_IN/earlier-builds.sh
  _copied=$(quorate_take_copied_builds "$1" "$_stamp")
  quorate_add_folder cargo-folders "$1"
  if quorate_add_folder cargo-used "$1" || [ -n "$_copied" ]; then _stamp=; fi
  quorate_outdate_builds "$1" "$_stamp"
}

# `quorate_take_copied_builds FOLDER STAMP` prints the files of rustc that are newer than STAMP, but name another folder
# as their output. It makes them older, so that each is printed once.
quorate_take_copied_builds() {
  _hex='[0-9a-f][0-9a-f][0-9a-f][0-9a-f]'
  find "$1/" -name "*-$_hex$_hex$_hex$_hex.d" -type f -newer "$2" -exec grep -LF "${1%/}/" {} + |
    while IFS= read -r _file; do
      TZ=UTC touch -t 197001010000 "$_file"
      printf '%s\n' "$_file"
    done
} 2>/dev/null

# `quorate_may_build ARGUMENT...` fails for the usual calls of Cargo that build nothing.
quorate_may_build() {
  case $1 in +*) shift ;; esac
  case $1 in
    -V | -vV | --version | version | metadata | locate-project | tree) false ;;
    clean | fetch | update | generate-lockfile | fmt) false ;;
    run | r) true ;;
    *) [ "$2" != --version ] ;;
  esac
}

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

# `quorate_leave_builds` outdates the folders of the step that are outside of the project.
quorate_leave_builds() {
  [ ! -f "$QUORATE_TEST_IN/cargo-folders" ] || while IFS= read -r _folder; do
    case $(cd "$_folder" 2>/dev/null && pwd -P) in
      "$(cd "$_work/project" && pwd -P)"/*) ;;
      *) quorate_outdate_builds "$_folder" ;;
    esac
  done <"$QUORATE_TEST_IN/cargo-folders"
}

# `quorate_leave_builds_at_end` sets the traps of the step. Unlike bash, dash skips the EXIT trap on a signal.
quorate_leave_builds_at_end() {
  trap quorate_leave_builds EXIT
  trap 'exit 130' INT
}
