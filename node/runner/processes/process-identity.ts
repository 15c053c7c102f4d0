import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { errorCode } from '../../../src/base/errors.ts';

/** Identifies a process even after its pid was reused. */
export interface ProcessIdentity {
  readonly pid: number;
  /** An opaque value of the kernel. */
  readonly startTime: string;
}

export interface ProcessStat {
  readonly state: string;
  readonly parent: number;
  readonly group: number;
  readonly session: number;
  readonly startTime: string;
}

export function identifyProcess(pid: number): ProcessIdentity | null {
  const startTime = process.platform === 'linux' ? (readProcessStat(pid)?.startTime ?? null) : startTimeFromPs(pid);
  return startTime === null ? null : { pid, startTime };
}

/** Errors that concern this process and say nothing about another one. */
const OWN_SHORTAGES = new Set(['EMFILE', 'ENFILE', 'ENOMEM', 'EIO']);

/**
 * Returns whether the process is alive. A zombie counts as dead. A process that cannot be examined now counts as alive,
 * because callers kill the jobs of a runner process that they consider dead.
 */
export function isAlive(identity: ProcessIdentity): boolean {
  if (process.platform !== 'linux') return startTimeFromPs(identity.pid) === identity.startTime;
  try {
    const { startTime, state } = parseStat(readFileSync(`/proc/${identity.pid}/stat`, 'latin1'));
    return startTime === identity.startTime && state !== 'Z' && state !== 'X';
  } catch (error) {
    return OWN_SHORTAGES.has(errorCode(error) ?? '');
  }
}

export function readProcessStat(pid: number): ProcessStat | null {
  try {
    return parseStat(readFileSync(`/proc/${pid}/stat`, 'latin1'));
  } catch {
    // The process may have ended, and other systems than Linux have no /proc.
    return null;
  }
}

/** Parses fields 3 to 6 and 22 of a stat file; see proc(5). */
function parseStat(text: string): ProcessStat {
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  return {
    state: fields[0] ?? '',
    parent: Number(fields[1]),
    group: Number(fields[2]),
    session: Number(fields[3]),
    startTime: fields[19] ?? '',
  };
}

function startTimeFromPs(pid: number): string | null {
  const { stdout } = spawnSync('ps', ['-o', 'lstart=', '-p', String(pid)], { encoding: 'utf8', env: { LC_ALL: 'C' } });
  return stdout?.trim() || null;
}

/**
 * Returns the pids of all processes, or none on systems other than Linux.
 * @throws a system error, for example when this process has too many open files
 */
export function allPids(): readonly number[] {
  if (process.platform !== 'linux') return [];
  return readdirSync('/proc').flatMap((name) => (/^[1-9]\d*$/.test(name) ? [Number(name)] : []));
}

/** Returns the pids of all processes like `allPids`, but none if they cannot be read. */
export function allPidsIfReadable(): readonly number[] {
  try {
    return allPids();
  } catch {
    // An exception in these callers would end the runner process, and with it all jobs.
    return [];
  }
}
