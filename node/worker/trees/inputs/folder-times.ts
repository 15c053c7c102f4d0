import { utimesSync } from 'node:fs';

/** This is less than dating a folder takes, so no time is in the future. */
const STEP_MS = 0.002;

/**
 * Returns a function that gives a folder the present time, and each further one a later time. `make` compares folders
 * too, and neither earlier jobs nor the order of the writes must decide what it builds.
 */
export function folderDater(): (path: string) => void {
  let time = 0;
  return (path) => {
    time = Math.max(Date.now(), time + STEP_MS);
    utimesSync(path, time / 1000, time / 1000);
  };
}
