import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { LIMITS } from '../../../../../src/base/limits.ts';
import { shellCode } from '../../../../../src/base/shell-code.ts';
import { quote } from '../../../../../src/base/text.ts';
import type { FrameworkRequest } from '../common/framework.ts';
import { lastFlagValue } from '../common/invocation.ts';

/** A script that finds Cargo and the toolchains. */
export const FIND_RUST = shellCode(readFileSync(new URL('./find-rust.sh', import.meta.url), 'utf8'));
const FUNCTIONS = shellCode(readFileSync(new URL('./cargo.sh', import.meta.url), 'utf8'));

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
 * dependencies between runs. Tests that run in their place share a folder with the other steps that may use it.
 */
export function cargoPrelude({ folder, command }: Pick<FrameworkRequest, 'folder' | 'command'>): string {
  const key = hash('sha256', folder).slice(0, 16);
  const minutes = LIMITS.testDependenciesTtlMs / 60_000;
  const start = command.findIndex((word) => /^(?:t|test|nextest)$/.test(word));
  const end = command.includes('--', start + 1) ? command.indexOf('--', start + 1) : command.length;
  const words = command.slice(0, end).map((word) => word.replace(/^-m(?=[^=])/, '-m='));
  const paths = [/^--target-dir$/, /^(?:-m|--manifest-path)$/].map((flag) => quote(lastFlagValue(words, flag) ?? ''));
  return [FIND_RUST, FUNCTIONS, `quorate_prepare_target ${key} ${minutes} ${paths.join(' ')}`].join('\n');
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
