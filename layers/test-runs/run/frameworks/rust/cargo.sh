# The functions that prepare a step for Cargo.
# shellcheck disable=SC2154 # Every step has `_work`.

# `quorate_choose_target KEY MINUTES` sets `$target` to the worker's target folder. Without a cluster, the folders of a
# project are saved under its key, and are removed after that many minutes without use.
quorate_choose_target() {
  link=
  saved=${XDG_CACHE_HOME:-$HOME/.cache}/quorate/cargo/$1
  case $QUORATE_TEST_CACHE in
    "$_work"/*) quorate_choose_cached_target ;;
    *) quorate_choose_local_target "$2" ;;
  esac
}

# Cargo compiles a dependency again if its path has changed, and the cache has another path in each job. So the cache is
# reached through a link to the job's folder, and stores the name of that link. If two copies of a cache meet on one
# machine, the later one chooses another name.
quorate_choose_cached_target() {
  link=/tmp/quorate-cargo-$(tr -cd 0-9 2>/dev/null <"$QUORATE_TEST_CACHE/cargo-link")
  if [ -e "$link" ] || ! ln -sn "$_work" "$link" 2>/dev/null; then
    link=/tmp/quorate-cargo-$(echo "$$$(date +%s)" | tee "$QUORATE_TEST_CACHE/cargo-link")
    [ ! -e "$link" ] || exit
    ln -sn "$_work" "$link" || exit
  fi
  [ "$HOME" != "$_work/home" ] || export CARGO_HOME="${CARGO_HOME:-$link/home/.cargo}"
  target=$link/cache/cargo-target
}

# `quorate_choose_local_target MINUTES` claims a folder in `$saved`. That folder belongs to a worker for as long as the
# link next to it leads to that worker.
quorate_choose_local_target() {
  if mkdir -p "$saved" && touch "$saved"; then
    find "${saved%/*}" -mindepth 1 -maxdepth 1 -mmin "+$1" -exec rm -rf {} +
  else
    saved=$_work
  fi
  target=$saved/$QUORATE_TEST_WORKER
  # shellcheck disable=SC3013 # dash, bash and BusyBox have `-ef`.
  until [ "$target.owner" -ef "$_work" ]; do
    [ -e "$target.owner" ] || rm -f "$target.owner" || exit
    ln -sn "$_work" "$target.owner" 2>/dev/null || { [ -L "$target.owner" ] && target=$target+; } || exit
  done
}

# `quorate_remove_own_output` keeps tests from finding the programs, scratch files and generated sources of another
# branch, which Cargo never removes.
quorate_remove_own_output() {
  generating=$(find "$_work/project" -name build.rs | while IFS= read -r script; do
    cd "${script%/*}" && [ ! -e .cargo-checksum.json ] && sed -n 's/^name *= *.\([[:alnum:]_-]*\).*/\1/p' Cargo.toml
  done 2>/dev/null)
  quorate_hex='[0-9a-f][0-9a-f][0-9a-f][0-9a-f]'
  for profile in "$target"/* "$target"/*/*; do
    [ -d "$profile/deps" ] || continue
    rm -rf "$target/tmp" "$profile/examples" || exit
    find "$profile" -maxdepth 1 -type f -perm -100 ! -name '*.*' -exec rm {} + || exit
    for name in $generating; do
      # shellcheck disable=SC2086 # The variable is a pattern.
      rm -rf "$profile/build/$name"-$quorate_hex$quorate_hex$quorate_hex$quorate_hex
    done
  done
}

# `quorate_use_target` prepares the chosen target folder. Cargo compares only the times of the project's own files,
# which say nothing in a copy. All that other workers have compiled is therefore made older than any source. Crates from
# registries and git stay valid, since versions identify them.
#
# The link `target` exists because tests may write to that folder, or start programs in it.
quorate_use_target() {
  if [ "$(cat "$_work/cargo-target" 2>/dev/null)" != "$target" ]; then
    quorate_remove_own_output
    mkdir -p "$target" || exit
    TZ=UTC find "$target" -type f -exec touch -t 197001010000 {} + || exit
    printf %s "$target" >"$_work/cargo-target"
  fi
  export CARGO_TARGET_DIR="$target" CARGO_BUILD_BUILD_DIR="$target" CARGO_INCREMENTAL=0 CARGO_TERM_COLOR=never
  [ ! -f Cargo.toml ] || [ -e target ] || ln -sfn "$target" target
  trap quorate_leave_target EXIT
}

# `quorate_leave_target` removes the links. What a build script writes among the sources may be removed before the next
# step, so the build script then has to run again.
quorate_leave_target() {
  [ ! -L target ] || rm target
  [ -z "$link" ] || rm "$link"
  written=$(find "$_work/project" -name .git -prune -o -type f -newer "$_work/cargo-target" ! -name Cargo.lock -print)
  [ -z "$written" ] || [ -z "$(find "$_work/project" -name build.rs)" ] || rm "$_work/cargo-target"
}

# `quorate_use_selection` lets `cargo test` start rustdoc.sh, and announce each program.
quorate_use_selection() {
  chmod +x "$QUORATE_TEST_IN/rustdoc"
  export QUORATE_RUSTDOC="${RUSTDOC:-rustdoc}" RUSTDOC="$QUORATE_TEST_IN/rustdoc" QUORATE_CARGO_SELECTED=
  export CARGO_TERM_QUIET=false CARGO_TERM_VERBOSE=false
}
