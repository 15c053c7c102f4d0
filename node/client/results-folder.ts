import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { UsageError } from './usage-error.ts';

/** It also keeps the folder out of commits and of later uploads. */
const MARK = { name: '.gitignore', text: '# quorate replaces the contents of this folder.\n*\n' };

/** Claims a folder for a run. If it is new and the run writes nothing into it, it is removed again. */
export async function reserveResultsFolder(folder: string): Promise<AsyncDisposable> {
  const isNew = (await mkdir(folder, { recursive: true })) !== undefined;
  await claimResultsFolder(folder);
  return {
    async [Symbol.asyncDispose]() {
      const names = await readdir(folder).catch(() => []);
      if (isNew && names.length === 1 && names[0] === MARK.name) await rm(folder, { recursive: true, force: true });
    },
  };
}

/** Creates a folder whose contents each run may replace. @throws UsageError if it has files of the user */
export async function claimResultsFolder(folder: string): Promise<void> {
  await mkdir(folder, { recursive: true });
  const mark = join(folder, MARK.name);
  if ((await readFile(mark, 'utf8').catch(() => null)) === MARK.text) return;
  if ((await readdir(folder)).length > 0)
    throw new UsageError(`${folder} has files that quorate did not write`, 'specify a new or empty folder');
  await writeFile(mark, MARK.text);
}
