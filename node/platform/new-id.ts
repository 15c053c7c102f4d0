import { randomFillSync } from 'node:crypto';
import { v7 } from 'uuid';

const ID_BYTES = 16;
/**
 * The number of ids for which random bytes are fetched at once. A fetch costs more than the rest of making an id.
 */
const POOL_IDS = 256;
const COUNTER_MAX = 0xffff_ffff;

const pool = Buffer.alloc(ID_BYTES * POOL_IDS);
let used = pool.length;
let msecs = 0;
let counter = 0;

/**
 * Returns a new UUID of version 7. The ids of one thread ascend, even within a millisecond and when the clock is set
 * back (RFC 9562, 6.2, method 1), so lists in the order of ids show the order of submission.
 */
export function newId(): string {
  if (used === pool.length) {
    randomFillSync(pool);
    used = 0;
  }
  const random = pool.subarray(used, used + ID_BYTES);
  used += ID_BYTES;
  const now = Date.now();
  if (now > msecs || counter === COUNTER_MAX) {
    msecs = Math.max(now, msecs + 1);
    // The first four random bytes are free to seed the counter, because only the last six appear in the id as they are.
    counter = random.readUInt32BE(0) >>> 1;
  } else counter += 1;
  return v7({ random, msecs, seq: counter });
}
