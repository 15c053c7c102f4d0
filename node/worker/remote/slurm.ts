import type { Logger } from 'pino';
import { readTool } from '../../platform/run-tool.ts';
import type { ProcessLimits } from '../../runner/index.ts';

type Environment = Readonly<Record<string, string | undefined>>;

const MIB = 1024 * 1024;
const SQUEUE_MS = 10_000;

/** Returns what Slurm has allocated on this machine. Not every site enforces that with control groups. */
export function slurmLimits(env: Environment): ProcessLimits {
  const cpus = amountOf(env['SLURM_CPUS_ON_NODE']);
  const perCpu = amountOf(env['SLURM_MEM_PER_CPU']) * cpus;
  return { cpus, memoryBytes: Math.min(amountOf(env['SLURM_MEM_PER_NODE']), perCpu) * MIB };
}

/**
 * Parses an amount of Slurm. Zero means all that the machine has, so it yields Infinity, as does a missing or invalid
 * value.
 */
function amountOf(text = ''): number {
  return /^[1-9]\d*$/.test(text) ? Number(text) : Infinity;
}

/** Returns the milliseconds until Slurm ends this allocation, or null outside of one or without a known limit. */
export async function slurmTimeLeft(env: Environment, logger: Logger): Promise<number | null> {
  const id = env['SLURM_JOB_ID'] ?? '';
  if (!/^\d+$/.test(id)) return null;
  try {
    // `squeue` is asked first, because only some versions set SLURM_JOB_END_TIME, and that variable stays as it is when
    // the limit is changed.
    const stdout = await readTool(['squeue', '-h', '-j', id, '-o', '%L'], { env, timeoutMs: SQUEUE_MS });
    const left = timeLeftOf(stdout.trim());
    if (left === null && stdout.trim() !== 'UNLIMITED') throw new Error(`squeue printed "${stdout.slice(0, 80)}"`);
    return left;
  } catch (err) {
    const end = amountOf(env['SLURM_JOB_END_TIME']);
    if (end < Infinity) return end * 1000 - Date.now();
    logger.warn({ err }, 'the time limit of the Slurm job is unknown; set --deadline');
    return null;
  }
}

/** Converts `[[DAYS-]HOURS:]MINUTES:SECONDS` to milliseconds. Returns null for any other text. */
function timeLeftOf(text: string): number | null {
  const match = /^(?:(?:(\d{1,5})-)?(\d{1,2}):)?(\d{1,2}):(\d\d)$/.exec(text);
  if (match === null) return null;
  const [days = 0, hours = 0, minutes = 0, seconds = 0] = match.slice(1).map((part?: string) => Number(part ?? 0));
  return (((days * 24 + hours) * 60 + minutes) * 60 + seconds) * 1000;
}
