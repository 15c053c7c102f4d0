import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { FrameworkRequest } from '../common/framework.ts';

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

export async function updatesSnapshots({ command, folder, env = {} }: FrameworkRequest): Promise<boolean> {
  if (command.includes('--bless')) return true;
  if (Object.entries(UPDATING).some(([name, value]) => value.test(env[name] ?? ''))) return true;
  if (env['CI'] || (env['INSTA_UPDATE'] ?? 'auto') !== 'auto') return false;
  // By default, insta leaves `.snap.new` files for `cargo insta review`.
  const texts = ['Cargo.toml', 'Cargo.lock'].map((name) => readFile(join(folder, name), 'utf8').catch(() => ''));
  return (await Promise.all(texts)).some((text) => /^insta\b|^name = "insta"$/m.test(text));
}
