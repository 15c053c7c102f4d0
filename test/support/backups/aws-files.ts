import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { makeTempFolder } from '../temp-folder.ts';

/** Writes the files of `~/.aws` into a new home folder for the current test, and returns the variable that names it. */
export async function awsFiles(files: {
  readonly config?: string;
  readonly credentials?: string;
}): Promise<{ readonly HOME: string }> {
  const home = await makeTempFolder('aws');
  onTestFinished(() => home.remove());
  await mkdir(join(home.path, '.aws'));
  for (const [name, text] of Object.entries(files)) await writeFile(join(home.path, '.aws', name), text);
  return { HOME: home.path };
}
