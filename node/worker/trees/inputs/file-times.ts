import { lutimesSync, readdirSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Pace } from './folder-record.ts';

/**
 * Gives all files below a folder one modification time. They must be copies, which no job uses yet.
 * @param time in milliseconds since the epoch
 * @throws a system error
 */
export async function dateFiles(folder: string, time: number, pace = new Pace()): Promise<void> {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) await dateFiles(path, time, pace);
    else if (entry.isFile()) lutimesSync(path, time / 1000, time / 1000);
    if (pace.isDue()) await nextTurn();
  }
}
