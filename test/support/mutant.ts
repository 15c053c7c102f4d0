import { cp, readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { makeTempFolder } from './temp-folder.ts';

const ROOT = join(import.meta.dirname, '../..');
const WHOLE_PROJECT = [
  'raft',
  'src',
  'node',
  'layers',
  'test',
  'scripts',
  'package.json',
  'tsconfig.json',
  'vitest.config.ts',
];

/** One known mistake, or a part of it, as a change of text. */
export interface Mutation {
  /** The path of the file, relative to the root of the project. */
  readonly file: string;
  /** The text to replace, which must occur exactly once. test/tooling/planted-mistakes.test.ts checks that. */
  readonly find: string;
  readonly replace: string;
}

export interface Mutant extends AsyncDisposable {
  /** A copy of the project's sources and tests with the mutations in them. */
  readonly folder: string;
}

/**
 * Plants mistakes in a copy of the sources, so that a test can check that they are detected. A child process or a
 * dynamic import from `folder` uses only the copy, so the product needs no hooks for this.
 * @param parts the files and folders to copy. A test that makes many mutants saves time by naming only what it needs.
 * @throws if a text to find is missing or occurs more than once
 */
export async function makeMutant(mutations: readonly Mutation[], parts = WHOLE_PROJECT): Promise<Mutant> {
  const { path, remove } = await makeTempFolder('mutant');
  try {
    for (const name of parts) await cp(join(ROOT, name), join(path, name), { recursive: true });
    await symlink(join(ROOT, 'node_modules'), join(path, 'node_modules'));
    for (const mutation of mutations) await mutate(path, mutation);
  } catch (error) {
    await remove();
    throw error;
  }
  return { folder: path, [Symbol.asyncDispose]: remove };
}

async function mutate(folder: string, mutation: Mutation): Promise<void> {
  const path = join(folder, mutation.file);
  await writeFile(path, applyMutation(await readFile(path, 'utf8'), mutation));
}

/**
 * Returns the text of a file with the mutation applied.
 * @throws if the text to find is missing or occurs more than once
 */
export function applyMutation(text: string, { file, find, replace }: Mutation): string {
  const parts = text.split(find);
  if (parts.length !== 2) throw new Error(`${file} holds ${parts.length - 1} times, not once: ${find}`);
  return parts.join(replace);
}
