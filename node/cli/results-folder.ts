import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { UsageError } from './usage-error.ts';

/** It also keeps the folder out of commits and of later uploads. */
const MARK = { name: '.gitignore', text: '# quorate replaces the contents of this folder.\n*\n' };

/** Creates a folder whose contents each run may replace. @throws UsageError if it has files of the user */
export async function claimResultsFolder(folder: string): Promise<void> {
  await mkdir(folder, { recursive: true });
  const mark = join(folder, MARK.name);
  if ((await readFile(mark, 'utf8').catch(() => null)) === MARK.text) return;
  if ((await readdir(folder)).length > 0)
    throw new UsageError(`${folder} has files that quorate did not write`, 'name a new or empty folder');
  await writeFile(mark, MARK.text);
}
