import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { formatSize } from '../../client/format.ts';
import { isFreeBelow, NEARLY_FULL, type Room } from '../../platform/fs/disk-room.ts';
import { IMAGES_MIN_FREE } from '../../worker/images/image-eviction.ts';
import { either, type Finding, moveData, ok, problem, repair, warning, word } from '../report/finding.ts';

const SYNCS = 21;
/** A slow disk gets fewer. */
const SYNCS_MS = 2_000;
/** Every write to the cluster waits for a sync. */
const SLOW_MS = 25;

export function spaceFinding(folder: string, room: Room): Finding {
  const free = `${formatSize(room.free)} of ${formatSize(room.total)} are free`;
  const remedy = repair(
    'find what fills the disk, and remove it; --blob-space limits the blobs',
    `du -xh --max-depth=2 "$(stat --format=%m ${word(folder)})" | sort -h | tail`,
  );
  if (isFreeBelow(room, NEARLY_FULL)) return problem('space', `${free}: jobs are ended, and none start`, remedy);
  if (isFreeBelow(room, IMAGES_MIN_FREE)) return warning('space', `${free}: the disk is nearly full`, remedy);
  return ok('space', free);
}

/** Appends to a file and syncs it, as the log does. @returns the median in milliseconds */
export async function measureSync(folder: string): Promise<number> {
  await using file = await open(join(folder, 'sync'), 'ax', 0o600);
  const times: number[] = [];
  const deadline = performance.now() + SYNCS_MS;
  do {
    await file.write(Buffer.alloc(4096, times.length + 1));
    const start = performance.now();
    await file.datasync();
    times.push(performance.now() - start);
  } while (times.length < SYNCS && performance.now() < deadline);
  return times.toSorted((a, b) => a - b)[times.length >> 1] ?? 0;
}

/** @param electionMs a leader whose sync takes longer steps down */
export function syncFinding(ms: number, electionMs: number): Finding {
  const took = `a sync takes ${ms.toFixed(1)} ms`;
  if (ms > electionMs / 2) {
    return problem(
      'sync',
      `${took}, and a leader steps down when one takes ${electionMs} ms`,
      either(
        moveData('a faster disk', 'quorate up'),
        repair('use a longer election timeout on all nodes', `quorate up … --election ${Math.ceil(ms / 100)}s`),
      ),
    );
  }
  if (ms <= SLOW_MS) return ok('sync', took);
  return warning(
    'sync',
    `${took}, and every submission waits for one`,
    moveData('an SSD that is not busy', 'quorate up'),
  );
}
