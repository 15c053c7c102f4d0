import { rm, writeFile } from 'node:fs/promises';
import { Fault } from '../../../src/base/errors.ts';
import type { Digest } from '../../../src/content/cas/digest.ts';
import type { TreeBlobs } from '../../blobs/index.ts';
import { openListed } from '../../blobs/trees/index.ts';

/** Ends the stream of a blob whose bytes were wrong, when a retry can help because it reads another copy. */
export class WrongCopy extends Fault {}

/**
 * Writes a large blob that a folder lists to a path that does not exist yet.
 * @throws as `openListed`; a system error
 */
export async function writeListed(blobs: Pick<TreeBlobs, 'open'>, digest: Digest, path: string): Promise<void> {
  const write = async (): Promise<void> => {
    await writeFile(path, await openListed(blobs, digest), { flag: 'wx', mode: 0o600 });
  };
  try {
    await write();
  } catch (error) {
    if (!(error instanceof WrongCopy)) throw error;
    await rm(path);
    await write();
  }
}
