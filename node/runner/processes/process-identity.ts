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
 * A zombie counts as dead, whether or not its parent has reaped it. A process that cannot be examined now counts as
 * alive: others end the jobs of a dead runner process.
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
    return null;
  }
}

/** Fields 3 to 6 and 22 of proc(5). */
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
