import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { UsageError } from './usage-error.ts';

/** The file that marks a folder as Quorate's. It also keeps the folder out of commits and of later uploads. */
const MARK = { name: '.gitignore', text: '# quorate replaces the contents of this folder.\n*\n' };

/** Claims a folder for a run. If the folder is new and the run writes nothing into it, disposal removes it again. */
export async function reserveResultsFolder(folder: string): Promise<AsyncDisposable> {
  const isNew = (await mkdir(folder, { recursive: true })) !== undefined;
  await claimResultsFolder(folder);
  return {
    async [Symbol.asyncDispose]() {
      // A folder that has been removed or is unreadable is left alone.
      const names = await readdir(folder).catch(() => []);
      if (isNew && names.length === 1 && names[0] === MARK.name) await rm(folder, { recursive: true, force: true });
    },
  };
}

/**
 * Creates and marks a folder whose contents each run may replace.
 * @throws UsageError if the folder contains files of the user
 */
export async function claimResultsFolder(folder: string): Promise<void> {
  await mkdir(folder, { recursive: true });
  const mark = join(folder, MARK.name);
  // A marker file that cannot be read counts as missing.
  if ((await readFile(mark, 'utf8').catch(() => null)) === MARK.text) return;
  if ((await readdir(folder)).length > 0)
    throw new UsageError(`${folder} has files that quorate did not write`, 'specify a new or empty folder');
  await writeFile(mark, MARK.text);
}
