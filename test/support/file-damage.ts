import { readdir, readFile, stat, truncate, writeFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import * as fc from 'fast-check';
import { SEED } from './random-runs.ts';

export interface FileDamage {
  /** The path inside the folder. */
  readonly file: string;
  readonly kind: 'flip' | 'truncate';
  readonly offset: number;
  readonly bit: number;
}

/** LevelDB writes these files for people, and never reads them. */
const DIAGNOSTICS = /(^|\/)LOG(\.old)?$/;

/** Chooses flips and truncations by the seed: this many of both for each file of the folder that is not empty. */
export async function damagesIn(folder: string, count: number): Promise<readonly FileDamage[]> {
  const entries = await readdir(folder, { recursive: true, withFileTypes: true });
  const files = entries
    .filter((entry) => entry.isFile())
    .map((entry) => relative(folder, join(entry.parentPath, entry.name)));
  const damages: FileDamage[] = [];
  for (const file of files.filter((name) => !DIAGNOSTICS.test(name)).toSorted()) {
    const { size } = await stat(join(folder, file));
    if (size === 0) continue;
    const place = fc.noBias(fc.record({ offset: fc.nat(size - 1), bit: fc.nat(7) }));
    for (const kind of ['flip', 'truncate'] as const) {
      const places = await fc.sample(place, { seed: SEED + damages.length, numRuns: count });
      damages.push(...places.map((chosen) => ({ file, kind, ...chosen })));
    }
  }
  return damages;
}

/** Changes the file in place, as a disk would. */
export async function inflict(folder: string, { file, kind, offset, bit }: FileDamage): Promise<void> {
  const path = join(folder, file);
  if (kind === 'truncate') return await truncate(path, offset);
  const bytes = await readFile(path);
  bytes[offset] = bytes[offset]! ^ (1 << bit);
  await writeFile(path, bytes, { flag: 'r+' });
}

/** Flips a bit of a text in the first table of a LevelDB database that contains it. */
export async function flipInTable(folder: string, text: string | Uint8Array): Promise<void> {
  for (const file of (await readdir(folder)).filter((name) => name.endsWith('.ldb'))) {
    const start = (await readFile(join(folder, file))).indexOf(text);
    if (start >= 0) return await inflict(folder, { file, kind: 'flip', offset: start + 1, bit: 0 });
  }
  throw new Error(`no table in ${folder} contains the text`);
}
