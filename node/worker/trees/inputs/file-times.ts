import { lutimesSync, readdirSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { sleep } from '../../../../src/async/sleep.ts';
import { dateAsCached } from './file-kinds.ts';
import { Pace } from './folder-record.ts';
import { folderDater } from './folder-times.ts';

/** The clock of a file system can be behind that of the machine by this much. */
const CLOCK_TICK_MS = 10;

/**
 * Gives the files below a folder the present time, and then its folders, in the order of their paths. The files must be
 * copies, which no job uses yet. It returns in a later second, so a tool that compares whole seconds, as Python does,
 * sees each edit of this job, and each input of the next one.
 * @param caches the paths of restored caches, relative to the root. They keep their times, and folders with nothing else
 *   count as cached
 * @throws a system error
 */
export async function dateInputs(root: string, caches: readonly string[] = []): Promise<void> {
  // `Date.now` drops the fraction of a millisecond, and the time must be later than all that was written before.
  await sleep(2);
  const time = Date.now();
  const skipped = caches.map((path) => `${root}/${path}`);
  const dateFolder = folderDater();
  const pace = new Pace();
  /** Returns whether the folder exists only for caches. */
  async function date(folder: string): Promise<boolean> {
    dateFolder(folder);
    const entries = readdirSync(folder, { withFileTypes: true });
    let cached = 0;
    for (const entry of entries) {
      const path = `${folder}/${entry.name}`;
      if (entry.isFile()) lutimesSync(path, time / 1000, time / 1000);
      else if (entry.isDirectory() && (skipped.includes(path) || (await date(path)))) cached += 1;
      if (pace.isDue()) await nextTurn();
    }
    const isForCaches = folder !== root && cached > 0 && cached === entries.length;
    if (isForCaches) dateAsCached(folder);
    return isForCaches;
  }
  await date(root);
  const leftMs = time - (time % 1000) + 1000 + CLOCK_TICK_MS - Date.now();
  // The limit applies if the clock was set back meanwhile.
  if (leftMs > 0) await sleep(Math.min(leftMs, 1000 + CLOCK_TICK_MS));
}
