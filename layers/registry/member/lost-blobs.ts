// A client skips the upload of a blob that the catalog lists, although the bucket may have lost its object.
import { forEachAtOnce } from '../../../src/async/for-each-at-once.ts';
import { withTimeout } from '../../../src/async/with-timeout.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { parseName } from '../../../src/content/cas/digest.ts';
import type { RegistryContext } from './registry-request.ts';

type Blobs = Pick<RegistryContext['blobs'], 'stat' | 'open'>;

const READS_AT_ONCE = 16;
/** How long all reads of one push may take. Clients give up after 30 seconds, and a push must work in an outage. */
const CHECK_MS = 5000;

/** Returns the blobs that are found to be lost within `CHECK_MS`. A blob without an answer counts as present. */
export async function findLostBlobs(blobs: Blobs, digests: readonly string[]): Promise<readonly string[]> {
  const lost: string[] = [];
  const deadline = performance.now() + CHECK_MS;
  const checks = forEachAtOnce(new Set(digests), READS_AT_ONCE, async (digest) => {
    if (performance.now() < deadline && (await isLost(blobs, digest))) lost.push(digest);
  });
  await withTimeout(checks, CHECK_MS);
  return [...lost];
}

/** Reads the last byte of a blob. It never rejects. */
async function isLost(blobs: Blobs, digest: string): Promise<boolean> {
  try {
    const name = parseName(digest);
    const found = await blobs.stat(name);
    if (found === null) return true;
    const { stream } = await blobs.open(name, { start: Math.max(found.size - 1, 0), end: found.size });
    await Array.fromAsync(stream);
    return false;
  } catch (error) {
    if (error instanceof Rejection) return error.code === 'notFound';
    return error instanceof Fault && error.code === 'corrupt';
  }
}
