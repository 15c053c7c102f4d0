import { backoffMs } from '../../../src/base/backoff.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import { PROVEN_MS } from '../../../src/pools/machine.ts';
import type { PoolProblem } from '../../../src/pools/pool.ts';
import type { WatchedMachine, PoolFailure } from './compare-machines.ts';
import { MANAGER_TIMES, PROBLEM_BACKOFFS } from './limits.ts';

/** The observations from which `isProblemSolved` judges a pool. */
export interface PoolEvidence {
  readonly now: Timestamp;
  readonly machines: readonly WatchedMachine[];
  readonly jobsPerMachine: number | undefined;
  /** Whether machines have been dying while running jobs, so that an idle machine that survives proves nothing. */
  readonly needsJob: boolean;
  /** When the engine was last asked for a list, if it answered. */
  readonly listedAt: Timestamp | null;
}

/**
 * Returns the pool's problem after a failure. A failure during the backoff stems from an earlier request and changes
 * nothing, so ten machines that fail together count once.
 */
export function afterFailure(
  problem: PoolProblem | null,
  { kind, message, source }: PoolFailure,
  now: Timestamp,
): PoolProblem {
  if (problem !== null && now < problem.retryAt) return problem;
  const before = problem?.failures ?? 0;
  if (source === 'job') {
    if (problem !== null && before > 0) return problem;
    return { kind, message, since: problem?.since ?? now, failures: 0, retryAt: now };
  }
  const retryAt = now + backoffMs(before, PROBLEM_BACKOFFS[kind]);
  return { kind, message, since: problem?.since ?? now, failures: before + 1, retryAt };
}

/**
 * Whether the problem can be cleared: the pool has worked since its last failure, or has been quiet for a long time.
 */
export function isProblemSolved(
  problem: PoolProblem,
  { now, machines, listedAt, needsJob, jobsPerMachine = Infinity }: PoolEvidence,
): boolean {
  if (listedAt === null) return false;
  const failedAt =
    problem.retryAt - (problem.failures === 0 ? 0 : backoffMs(problem.failures - 1, PROBLEM_BACKOFFS[problem.kind]));
  const states = new Set(machines.map(({ machine }) => machine.state));
  if (problem.kind === 'unreachable' && listedAt >= problem.retryAt && !states.has('requested')) return true;
  const isSick = machines.some(
    ({ machine, runner }) => runner !== undefined && (runner.paused ?? machine.lacks) !== undefined,
  );
  const isQuiet = !isSick && !states.has('requested') && !states.has('starting');
  if (isQuiet && now - problem.retryAt >= MANAGER_TIMES.problemKeptMs) return true;
  return machines.some(({ machine, runner, notes }) => {
    const { requestedAt, joinedAt, lostAt, lacks, hasWorked, attempts = 0, lastEndedAt = 0 } = machine;
    if (joinedAt === undefined) return false;
    // Any machine can show that a job was at fault, but only a newly requested one can show that machines start.
    if ((problem.failures === 0 ? Math.max(joinedAt, lastEndedAt) : requestedAt) < failedAt) return false;
    if (problem.kind !== 'machine') return true;
    if (needsJob || lostAt !== undefined || lacks !== undefined || notes.pauses !== undefined) return false;
    if (hasWorked === true || attempts >= jobsPerMachine) return true;
    return runner !== undefined && now - joinedAt >= PROVEN_MS;
  });
}
