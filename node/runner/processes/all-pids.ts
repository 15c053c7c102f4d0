import { readdirSync } from 'node:fs';

/**
 * The pids of all processes; none on other systems than Linux.
 * @throws a system error, for example when this process has too many open files
 */
export function allPids(): readonly number[] {
  if (process.platform !== 'linux') return [];
  return readdirSync('/proc').flatMap((name) => (/^[1-9]\d*$/.test(name) ? [Number(name)] : []));
}

/** As `allPids`, but none if they cannot be read. For callers whose errors would end the runner process. */
export function allPidsIfReadable(): readonly number[] {
  try {
    return allPids();
  } catch {
    return [];
  }
}
