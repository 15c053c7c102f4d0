import { hash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Compilation } from '../common/compiled-once.ts';
import type { FrameworkRequest } from '../common/framework.ts';

/** Jobs have their own `$HOME`, where rustup finds no toolchains. */
const PRELUDE = `eval "account=~$(id -un 2>/dev/null)"
cargo=$(command -v cargo) || PATH="$PATH:$account/.cargo/bin"
for home in "$HOME" "\${cargo%/.cargo/bin/cargo}" "$account"; do
  [ -n "$RUSTUP_HOME" ] || [ ! -d "$home/.rustup/toolchains" ] || export RUSTUP_HOME="$home/.rustup"
done`;

/**
 * Without a cluster, compiled dependencies are kept between runs. Cargo compares only the times of the project's own
 * files, which say nothing in a copy. So those packages, which it announces with a path, are never kept.
 */
const SAVE_DEPENDENCIES = `own=$(sed -n 's|^ *Compiling \\([^ ]*\\) [^ ]* (/.*|\\1|p' "$kept/build.log")
if [ -z "$QUORATE_TEST_CACHE" ] && [ -n "$own" ] && grep '^ *Compiling ' "$kept/build.log" | grep -qv ' (/'; then (
  mkdir -p "\${saved%/*}" && cp -Rp "$CARGO_TARGET_DIR" "$saved.$$" || exit
  for name in $own; do
    find "$saved.$$"/* -type d \\( -name "$name" -o -name "$name-????????????????" \\) -prune -exec rm -rf {} + || exit
  done
  rm -rf "$saved" && mv "$saved.$$" "$saved"
) || rm -rf "$saved.$$"; fi`;

/**
 * `env!("CARGO_MANIFEST_DIR")`, `env!("CARGO_BIN_EXE_…")`, macros and build scripts put paths into programs. Debug
 * information has them too, but no test reads that. Doctests use libraries, for which the compiler names the variables.
 */
const FIND_PLACES = `find "$CARGO_TARGET_DIR" -type f -perm -100 ! -path '*/build/*/build?script*' ! -name '*.so' ! -name '*.dylib' |
  while IFS= read -r program; do
    strip -S -o "$QUORATE_TEST_IN/stripped" "$program" 2>/dev/null && program="$QUORATE_TEST_IN/stripped"
    for place in "$root" "$QUORATE_TEST_BUILD"; do
      ! LC_ALL=C grep -qaF "$place" "$program" || printf '%s\\n' "$place"
    done
  done >"$kept/places"
if find "$CARGO_TARGET_DIR" -name '*.d' -exec grep -h '^# env-dep:' {} + | grep -qF "$root"; then
  printf '%s\\n' "$root" >>"$kept/places"
fi`;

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
 * Runs a command of Cargo with the target folder `$kept/target`, and leaves its output in `$kept/build.log`.
 * @param folder of the command on this machine
 */
export function cargoCompilation(command: string, folder: string, files: Compilation['files'] = {}): Compilation {
  const script = `[ -z "$QUORATE_TEST_CACHE" ] || export CARGO_HOME="\${CARGO_HOME:-$QUORATE_TEST_CACHE}"
export CARGO_TARGET_DIR="$kept/target" CARGO_BUILD_BUILD_DIR="$kept/target" CARGO_INCREMENTAL=0
export CARGO_TERM_COLOR=never CARGO_TERM_QUIET=false CARGO_TERM_VERBOSE=false
saved="\${XDG_CACHE_HOME:-$HOME/.cache}/quorate/cargo/${hash('sha256', folder).slice(0, 16)}"
[ ! -d "$saved" ] || cp -Rp "$saved" "$CARGO_TARGET_DIR" || rm -rf "$CARGO_TARGET_DIR"
{ (${command}) 2>&1; echo $? >"$kept/exit"; } | tee "$kept/build.log"
[ "$(cat "$kept/exit")" = 0 ] || exit "$(cat "$kept/exit")"
[ "$kept" = "$QUORATE_TEST_BUILD/kept" ] || exit 0
${SAVE_DEPENDENCIES}
${FIND_PLACES}`;
  return { prelude: PRELUDE, script, files };
}

export async function updatesSnapshots({ command, folder, env = {} }: FrameworkRequest): Promise<boolean> {
  if (command.includes('--bless')) return true;
  if (Object.entries(UPDATING).some(([name, value]) => value.test(env[name] ?? ''))) return true;
  if (env['CI'] || (env['INSTA_UPDATE'] ?? 'auto') !== 'auto') return false;
  // By default, insta leaves `.snap.new` files for `cargo insta review`.
  const texts = ['Cargo.toml', 'Cargo.lock'].map((name) => readFile(join(folder, name), 'utf8').catch(() => ''));
  return (await Promise.all(texts)).some((text) => /^insta\b|^name = "insta"$/m.test(text));
}
