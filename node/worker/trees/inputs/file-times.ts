import { lutimesSync, readdirSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { sleep } from '../../../../src/async/sleep.ts';
import { Pace } from './folder-record.ts';
import { folderDater } from './folder-times.ts';

/** The clock of a file system can be behind that of the machine by this much. */
const CLOCK_TICK_MS = 10;

/**
 * Gives all files below a folder a time just before `start`. They must be copies, which no job uses yet. The time is in
 * an earlier second, because Python compares whole seconds, and would miss an edit that the job makes at once.
 * @throws a system error
 */
export async function dateFiles(root: string, start: number): Promise<void> {
  await walk(root, { onFile: fileDater(start - 1000), onFolder: () => {}, skipped: new Set() });
}

/**
 * Gives the files and folders below a folder the present time, and waits for the next second. So a tool that compares
 * whole seconds sees each edit of this job, and each input of a job that restores its caches.
 * @param caches the paths of folders that keep their times, relative to the root
 * @throws a system error
 */
export async function dateBesideCaches(root: string, caches: readonly string[]): Promise<void> {
  const time = Date.now();
  const skipped = new Set(caches.map((path) => `${root}/${path}`));
  await walk(root, { onFile: fileDater(time), onFolder: folderDater(), skipped });
  const leftMs = time - (time % 1000) + 1000 + CLOCK_TICK_MS - Date.now();
  // The limit applies if the clock was set back meanwhile.
  if (leftMs > 0) await sleep(Math.min(leftMs, 1000 + CLOCK_TICK_MS));
}

interface Visitor {
  readonly onFile: (path: string) => void;
  readonly onFolder: (path: string) => void;
  readonly skipped: ReadonlySet<string>;
}

/** Visits the entries in the order of their paths. */
async function walk(folder: string, visitor: Visitor, pace = new Pace()): Promise<void> {
  visitor.onFolder(folder);
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = `${folder}/${entry.name}`;
    if (entry.isFile()) visitor.onFile(path);
    else if (entry.isDirectory() && !visitor.skipped.has(path)) await walk(path, visitor, pace);
    if (pace.isDue()) await nextTurn();
  }
}

function fileDater(time: number): (path: string) => void {
  return (path) => lutimesSync(path, time / 1000, time / 1000);
}
