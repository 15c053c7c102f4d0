# The functions that prepare a step for Cargo.
# shellcheck disable=SC2154 # Every step has `_work`.

# `quorate_prepare_target KEY MINUTES NAMED MANIFEST` prepares the target folder of a step. NAMED and MANIFEST are the
# command's `--target-dir` and `--manifest-path`.
quorate_prepare_target() {
  export CARGO_TERM_COLOR=never
  quorate_find_usual_target "$3" "$4"
  if quorate_shares_target "$3"; then
    # The shim has outdated the earlier builds there.
    [ -z "$3" ] || export CARGO_TARGET_DIR="$3"
    return
  fi
  _link=
  _original=$_work/cargo-original$_usual
  _copy=$_work/cargo-copy$_usual
  quorate_set_usual_target_aside
  if [ -n "$_usual" ] && [ -d "$_copy" ]; then _target=$_copy; else quorate_choose_target "$1" "$2"; fi
  quorate_use_target
}

# `quorate_set_usual_target_aside` moves a target folder that was uploaded or prepared out of the project for this step.
# Cargo builds in a copy of it, so tests find both its other files and the current programs.
quorate_set_usual_target_aside() {
  [ -d "$_usual" ] && [ ! -L "$_usual" ] || return 0
  rm -rf "$_original" && mkdir -p "${_original%/*}" "${_copy%/*}" && mv "$_usual" "$_original" || exit
  [ -d "$_copy" ] || { rm -rf "$_copy.part" && cp -RPp "$_original" "$_copy.part" && mv "$_copy.part" "$_copy"; } || exit
}

# `quorate_find_usual_target NAMED MANIFEST` sets `$_usual` to the folder in which Cargo would build, if that is inside
# the project. A link among its parents may lead to the user's own files.
quorate_find_usual_target() {
  _usual=$(env ${1:+"CARGO_TARGET_DIR=$1"} cargo metadata --no-deps --offline --format-version 1 \
    ${2:+--manifest-path "$2"} 2>/dev/null </dev/null | sed -n 's/.*"target_directory":"\([^"\]*\)".*/\1/p')
  [ -n "$_usual" ] || [ ! -f Cargo.toml ] || _usual=$(pwd -P)/target
  _parent=${_usual%/*}
  until [ -d "$_parent/" ]; do _parent=${_parent%/*}; done
  case $(cd "$_parent/" && pwd -P)/ in
    "$(cd "$_work/project" && pwd -P)"/*) ;;
    *) _usual= ;;
  esac
}

# `quorate_shares_target NAMED` succeeds if other steps of a script may have filled the target folder, or may read it.
quorate_shares_target() {
  case $QUORATE_TEST_IN_PLACE in
    followed) true ;;
    last)
      [ -z "$_usual" ] || { [ -L "$_usual" ] && [ -d "$_usual" ]; } ||
        [ -n "$1$CARGO_TARGET_DIR$CARGO_BUILD_TARGET_DIR$(find "$_work/project" -name .cargo-lock)" ]
      ;;
    *) false ;;
  esac
}

# `quorate_choose_target KEY MINUTES` sets `$_target` to the worker's target folder. Without a cluster, the folders of a
# project are saved under its key, and are removed after that many minutes without use.
quorate_choose_target() {
  _saved=${XDG_CACHE_HOME:-$HOME/.cache}/quorate/cargo/$1
  case $QUORATE_TEST_CACHE in
    "$_work"/*) quorate_choose_cached_target ;;
    *) quorate_choose_local_target "$2" ;;
  esac
}

# Cargo compiles a dependency again if its path has changed, and the cache has another path in each job. So the cache is
# reached through a link to the job's folder, and stores the name of that link. If two copies of a cache meet on one
# machine, the later one chooses another name.
quorate_choose_cached_target() {
  _link=/tmp/quorate-cargo-$(tr -cd 0-9 2>/dev/null <"$QUORATE_TEST_CACHE/cargo-link")
  # A step that was killed has left its link.
  # shellcheck disable=SC3013 # dash, bash and BusyBox have `-ef`.
  [ ! "$_link" -ef "$_work" ] || rm "$_link"
  if [ -e "$_link" ] || ! ln -sn "$_work" "$_link" 2>/dev/null; then
    _link=/tmp/quorate-cargo-$(echo "$$$(date +%s)" | tee "$QUORATE_TEST_CACHE/cargo-link")
    [ ! -e "$_link" ] || exit
    ln -sn "$_work" "$_link" || exit
  fi
  [ "$HOME" != "$_work/home" ] || export CARGO_HOME="${CARGO_HOME:-$_link/home/.cargo}"
  _target=$_link/cache/cargo-target
}

# `quorate_choose_local_target MINUTES` claims a folder in `$_saved`. That folder belongs to a worker for as long as the
# link next to it leads to that worker.
quorate_choose_local_target() {
  if mkdir -p "$_saved" && touch "$_saved"; then
    find "${_saved%/*}" -mindepth 1 -maxdepth 1 -mmin "+$1" -exec rm -rf {} +
  else
    _saved=$_work
  fi
  _target=$_saved/$QUORATE_TEST_WORKER
  # shellcheck disable=SC3013 # dash, bash and BusyBox have `-ef`.
  until [ "$_target.owner" -ef "$_work" ]; do
    [ -e "$_target.owner" ] || rm -f "$_target.owner" || exit
    ln -sn "$_work" "$_target.owner" 2>/dev/null || { [ -L "$_target.owner" ] && _target=$_target+; } || exit
  done
}

# `quorate_remove_own_output` keeps tests from finding the programs, scratch files and generated sources of another
# branch, which Cargo never removes.
quorate_remove_own_output() {
  _generating=$(find "$_work/project" -name build.rs | while IFS= read -r _script; do
    cd "${_script%/*}" && [ ! -e .cargo-checksum.json ] && sed -n 's/^name *= *.\([[:alnum:]_-]*\).*/\1/p' Cargo.toml
  done 2>/dev/null)
  quorate_hex='[0-9a-f][0-9a-f][0-9a-f][0-9a-f]'
  for _profile in "$_target"/* "$_target"/*/*; do
    [ -d "$_profile/deps" ] || [ -f "$_profile/.cargo-lock" ] || continue
    rm -rf "$_target/tmp" "$_profile/examples" || exit
    find "$_profile" -maxdepth 1 -type f -perm -100 ! -name '*.*' -exec rm {} + || exit
    for _name in $_generating; do
      # Cargo 1.100 has one folder for each package, and earlier versions have one for each of its hashes.
      # shellcheck disable=SC2086 # The variable is a pattern.
      rm -rf "$_profile/build/$_name" "$_profile/build/$_name"-$quorate_hex$quorate_hex$quorate_hex$quorate_hex
    done
  done
}

# `quorate_use_target` prepares the chosen target folder. Cargo compares only the times of the project's own files,
# which say nothing in a copy. All that was compiled by other workers, or before files were restored, is therefore made
# older than any source. Crates from registries and git stay valid, since versions identify them.
#
# The usual folder becomes a link, because tests may write to it, or start programs in it.
quorate_use_target() {
  _state="$_target $(cat "$_work/restored" 2>/dev/null)"
  if [ "$(cat "$_work/cargo-target" 2>/dev/null)" != "$_state" ]; then
    [ "$_target" = "$_copy" ] || quorate_remove_own_output
    mkdir -p "$_target" || exit
    TZ=UTC find "$_target" -type f -exec touch -t 197001010000 {} + || exit
    printf %s "$_state" >"$_work/cargo-target"
  fi
  export CARGO_TARGET_DIR="$_target" CARGO_BUILD_BUILD_DIR="$_target" CARGO_INCREMENTAL=0
  [ -z "$_usual" ] || { mkdir -p "${_usual%/*}" && ln -sfn "$_target" "$_usual"; } || exit
  trap quorate_leave_target EXIT
}

# `quorate_leave_target` removes the links, and puts the original folder back. What a build script writes among the
# sources may be removed before the next step, so the build script then has to run again.
quorate_leave_target() {
  [ ! -L "$_usual" ] || rm "$_usual"
  [ -z "$_usual" ] || [ ! -d "$_original" ] || [ -e "$_usual" ] || mv "$_original" "$_usual"
  [ -z "$_link" ] || rm "$_link"
  _written=$(find "$_work/project" -name .git -prune -o -type f -newer "$_work/cargo-target" ! -name Cargo.lock -print)
  [ -z "$_written" ] || [ -z "$(find "$_work/project" -name build.rs)" ] || rm "$_work/cargo-target"
}

# `quorate_use_selection` lets `cargo test` start rustdoc.sh, and announce each program.
quorate_use_selection() {
  chmod +x "$QUORATE_TEST_IN/rustdoc"
  export QUORATE_RUSTDOC="${RUSTDOC:-rustdoc}" RUSTDOC="$QUORATE_TEST_IN/rustdoc" QUORATE_CARGO_SELECTED=
  export CARGO_TERM_QUIET=false CARGO_TERM_VERBOSE=false
}
