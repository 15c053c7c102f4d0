import { hash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { LIMITS } from '../../../../../src/base/limits.ts';
import type { FrameworkRequest } from '../common/framework.ts';

/** A script that finds Cargo and the toolchains. Jobs have their own `$HOME`, in which rustup would find none. */
export const FIND_RUST = `eval "_account=~$(id -un 2>/dev/null)"
_cargo=$(command -v cargo) || [ ! -d "$_account/.cargo/bin" ] || PATH="$PATH:$_account/.cargo/bin"
for _home in "$HOME" "\${_cargo%/.cargo/bin/cargo}" "$_account"; do
  [ -n "$RUSTUP_HOME" ] || [ ! -d "$_home/.rustup/toolchains" ] || export RUSTUP_HOME="$_home/.rustup"
done`;

/**
 * A script that chooses the target folder on a cluster. Cargo compiles a dependency again if its path has changed, and
 * the cache has another path in each job. So the cache is reached through a link to the job's folder, and stores the
 * name of that link. If two copies of a cache meet on one machine, the later one chooses another name.
 */
const TARGET_ON_CLUSTER = `link=/tmp/quorate-cargo-$(cat "$QUORATE_TEST_CACHE/cargo-link" 2>/dev/null | tr -cd 0-9)
if [ -e "$link" ] || ! ln -sn "$_work" "$link" 2>/dev/null; then
  link=/tmp/quorate-cargo-$(echo "$$$(date +%s)" | tee "$QUORATE_TEST_CACHE/cargo-link")
  [ ! -e "$link" ] && ln -sn "$_work" "$link" || exit
fi
[ "$HOME" != "$_work/home" ] || export CARGO_HOME="\${CARGO_HOME:-$link/home/.cargo}"
target=$link/cache/cargo-target`;

/**
 * A script that chooses the target folder of a local worker. A folder in `$saved` belongs to a worker for as long as
 * the link next to it leads to that worker.
 */
const LOCAL_TARGET = `if mkdir -p "$saved" && touch "$saved"; then
  find "\${saved%/*}" -mindepth 1 -maxdepth 1 -mmin +${LIMITS.testDependenciesTtlMs / 60_000} -exec rm -rf {} +
else saved=$_work; fi
target=$saved/$QUORATE_TEST_WORKER
until [ "$target.owner" -ef "$_work" ]; do
  [ -e "$target.owner" ] || rm -f "$target.owner" || exit
  ln -sn "$_work" "$target.owner" 2>/dev/null || { [ -L "$target.owner" ] && target=$target+; } || exit
done`;

/**
 * A script that removes the project's own output. Otherwise tests could find the programs, scratch files and generated
 * sources of another branch, which Cargo never removes.
 */
const REMOVE_OWN_OUTPUT = `generating=$(find "$_work/project" -name build.rs | while IFS= read -r script; do
    cd "\${script%/*}" && [ ! -e .cargo-checksum.json ] && sed -n 's/^name *= *.\\([[:alnum:]_-]*\\).*/\\1/p' Cargo.toml
  done 2>/dev/null)
  for profile in "$target"/* "$target"/*/*; do
    [ -d "$profile/deps" ] || continue
    rm -rf "$target/tmp" "$profile/examples" && find "$profile" -maxdepth 1 -type f -perm -100 ! -name '*.*' -exec rm {} + || exit
    for name in $generating; do rm -rf "$profile/build/$name"-${'[0-9a-f]'.repeat(16)}; done
  done`;

/**
 * A script that prepares the chosen target folder. Cargo compares only the times of the project's own files, which say
 * nothing in a copy. All that other workers have compiled is therefore made older than any source. Crates from
 * registries and git stay valid, since versions identify them.
 *
 * The link `target` exists because tests may write to that folder, or start programs in it. What a build script writes
 * among the sources may be removed before the next step, so the build script then has to run again.
 */
const USE_TARGET = `if [ "$(cat "$_work/cargo-target" 2>/dev/null)" != "$target" ]; then
  ${REMOVE_OWN_OUTPUT}
  mkdir -p "$target" && TZ=UTC find "$target" -type f -exec touch -t 197001010000 {} + || exit
  printf %s "$target" >"$_work/cargo-target"
fi
export CARGO_TARGET_DIR="$target" CARGO_BUILD_BUILD_DIR="$target" CARGO_INCREMENTAL=0 CARGO_TERM_COLOR=never
[ ! -f Cargo.toml ] || [ -e target ] || ln -sfn "$target" target
leave_target() {
  [ ! -L target ] || rm target
  [ -z "$link" ] || rm "$link"
  written=$(find "$_work/project" -name .git -prune -o -type f -newer "$_work/cargo-target" ! -name Cargo.lock -print)
  [ -z "$written" ] || [ -z "$(find "$_work/project" -name build.rs)" ] || rm "$_work/cargo-target"
}
trap leave_target EXIT`;

/** The values with which insta, expect-test, trybuild, trycmd, snapbox and goldenfile write their expected results. */
const UPDATING: Readonly<Record<string, RegExp>> = {
  INSTA_UPDATE: /^(?:always|1|new|unseen|force)$/,
  INSTA_FORCE_UPDATE: /^1$/,
  UPDATE_EXPECT: /./,
  TRYBUILD: /^overwrite$/,
  TRYCMD: /^overwrite$/,
  SNAPSHOTS: /^overwrite$/,
  UPDATE_GOLDENFILES: /^1$/,
};

/**
 * Returns the script that starts each step. It gives the worker a target folder of its own, which keeps the
 * dependencies between runs.
 * @param folder the folder of the command on this machine
 */
export function cargoPrelude(folder: string): string {
  return `${FIND_RUST}
link= saved="\${XDG_CACHE_HOME:-$HOME/.cache}/quorate/cargo/${hash('sha256', folder).slice(0, 16)}"
case $QUORATE_TEST_CACHE in "$_work"/*) ${TARGET_ON_CLUSTER} ;; *) ${LOCAL_TARGET} ;; esac
${USE_TARGET}`;
}

/** Returns whether the command may write snapshots or other expected results, which must then be returned. */
export async function updatesSnapshots({ command, folder, env = {} }: FrameworkRequest): Promise<boolean> {
  if (command.includes('--bless')) return true;
  if (Object.entries(UPDATING).some(([name, value]) => value.test(env[name] ?? ''))) return true;
  if (env['CI'] || (env['INSTA_UPDATE'] ?? 'auto') !== 'auto') return false;
  // By default, insta leaves `.snap.new` files for `cargo insta review`. A file that cannot be read names no insta.
  const texts = ['Cargo.toml', 'Cargo.lock'].map((name) => readFile(join(folder, name), 'utf8').catch(() => ''));
  return (await Promise.all(texts)).some((text) => /^insta\b|^name = "insta"$/m.test(text));
}
