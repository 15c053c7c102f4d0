import { backoffMs } from '../../../src/base/backoff.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import type { PoolProblem } from '../../../src/pools/pool.ts';
import type { WatchedMachine } from './compare-machines.ts';
import { MANAGER_TIMES, PAUSES } from './limits.ts';

export type Failure = Pick<PoolProblem, 'kind' | 'message'>;

/** Failures during a pause began before it, so ten machines that fail together count once. */
export function afterFailure(problem: PoolProblem | null, { kind, message }: Failure, now: Timestamp): PoolProblem {
  if (problem !== null && now < problem.retryAt) return problem;
  const before = problem?.failures ?? 0;
  const retryAt = now + backoffMs(before, PAUSES[kind]);
  return { kind, message, since: problem?.since ?? now, failures: before + 1, retryAt };
}

export interface Evidence {
  readonly now: Timestamp;
  readonly machines: readonly WatchedMachine[];
  readonly jobsPerMachine: number | undefined;
  /** When the engine was last asked for a list, if it answered. */
  readonly listedAt: Timestamp | null;
}

/** Whether the pool has shown since its last failure that it works, or has had no reason to fail for a long time. */
export function isSolved(
  problem: PoolProblem,
  { now, machines, listedAt, jobsPerMachine = Infinity }: Evidence,
): boolean {
  if (listedAt === null) return false;
  const failedAt = problem.retryAt - backoffMs(problem.failures - 1, PAUSES[problem.kind]);
  const states = new Set(machines.map(({ machine }) => machine.state));
  if (problem.kind === 'unreachable' && listedAt >= problem.retryAt && !states.has('requested')) return true;
  if (now - problem.retryAt >= MANAGER_TIMES.problemKeptMs && !states.has('requested') && !states.has('starting')) {
    return true;
  }
  return machines.some(({ machine, runner, notes }) => {
    const { requestedAt, joinedAt, lostAt, lacks, hasWorked, attempts = 0 } = machine;
    if (requestedAt < failedAt || joinedAt === undefined) return false;
    if (problem.kind !== 'machine') return true;
    if (lostAt !== undefined || lacks !== undefined || notes.pauses !== undefined) return false;
    if (hasWorked === true || attempts >= jobsPerMachine) return true;
    return runner !== undefined && now - joinedAt >= MANAGER_TIMES.provenMs;
  });
}
