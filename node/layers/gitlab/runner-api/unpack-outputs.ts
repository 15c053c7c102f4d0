import { lstat, mkdir, readFile, rename, rm } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { unzip, type UnzipLimit } from '../zip.ts';
import { FOLDERS_FILE, OUTPUTS_FOLDER } from './translation/script.ts';

/** Three paths. */
const FOLDERS_FILE_BYTES = 16 * 1024;

/**
 * Makes the two folders of a job from the archive that its runner uploaded. Absolute links into the folders that the job
 * had lead into the work folder here, so that they are kept as relative ones.
 * @param folder where the two are created
 * @throws as `unzip`
 */
export async function unpackOutputs(
  archive: string,
  folder: string,
  limit: UnzipLimit,
): Promise<{ readonly work: string; readonly outputs: string }> {
  const [work, outputs] = [join(folder, 'work'), join(folder, 'outputs')];
  await mkdir(work);
  let roots: Promise<readonly string[]> | null = null;
  await unzip(archive, work, limit, async (target) => {
    const to = posix.normalize(target);
    const root = (await (roots ??= foldersOfJob(work))).find((one) => `${to}/`.startsWith(`${one}/`));
    return root === undefined ? target : work + to.slice(root.length);
  });
  await rm(join(work, FOLDERS_FILE), { recursive: true, force: true });
  await rename(join(work, OUTPUTS_FOLDER), outputs).catch(() => mkdir(outputs));
  return { work, outputs };
}

async function foldersOfJob(work: string): Promise<readonly string[]> {
  const file = join(work, FOLDERS_FILE);
  const stats = await lstat(file).catch(() => null);
  if (stats === null || !stats.isFile() || stats.size > FOLDERS_FILE_BYTES) return [];
  return (await readFile(file, 'utf8')).split('\n').filter((line) => line.startsWith('/'));
}
