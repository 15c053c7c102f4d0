import type { Timestamp } from '../base/time.ts';
import type { PoolMachine } from './machine.ts';
import type { Pool, PoolProblem } from './pool.ts';

/** After these times a machine is late. */
const LATE = {
  /** A machine must join within this many usual start times of its pool, bounded by the next two values. */
  starts: 2,
  leastStartMs: 3 * 60_000,
  mostStartMs: 15 * 60_000,
  /** A stopping machine must be gone within this time, or within `failedStopMs` if its stop has failed. */
  stopMs: 5 * 60_000,
  failedStopMs: 60_000,
} as const;

/** The beginning of the message of a machine whose stop has failed. */
export const NOT_STOPPED = 'not stopped yet';

/**
 * Returns the last failure that the manager has recorded, or else a problem for the machine that has been late for
 * longest. Lateness follows from the time alone, so it covers every cause, even a manager that does nothing.
 * @param machines all machines of the pool
 */
export function currentPoolProblem(pool: Pool, machines: readonly PoolMachine[], now: Timestamp): PoolProblem | null {
  if (pool.problem !== null && pool.problem.failures > 0) return pool.problem;
  const [late] = machines.filter((one) => lateAt(pool, one) <= now).sort((a, b) => lateAt(pool, a) - lateAt(pool, b));
  if (late === undefined) return pool.problem;
  const since = lateAt(pool, late);
  return { ...describeLate(late), since, failures: 0, retryAt: since };
}

/**
 * Returns the kind of problem for monitoring. That includes a missing manager and a mismatch, which have fields of
 * their own in the API.
 */
export function alertOf(pool: Pool, machines: readonly PoolMachine[], now: Timestamp): PoolProblem['kind'] | null {
  if (pool.manager === null && pool.state !== 'paused' && pool.isHeld !== true) return 'unreachable';
  return currentPoolProblem(pool, machines, now)?.kind ?? (pool.mismatch === undefined ? null : 'machine');
}

/**
 * Returns the time from which a machine is late to join. While the engine has a problem, a request that it has not
 * answered, or is holding back, is late at once.
 */
export function lateToJoinAt(
  { startMs, problem }: Pool,
  { state, requestedAt, message }: Pick<PoolMachine, 'state' | 'requestedAt' | 'message'>,
): Timestamp {
  const kind = problem?.kind;
  const isStalled = state === 'requested' ? kind === 'unreachable' : kind === 'shortage' && message !== undefined;
  if (isStalled) return requestedAt;
  return requestedAt + Math.min(Math.max(LATE.starts * (startMs ?? 0), LATE.leastStartMs), LATE.mostStartMs);
}

function lateAt(pool: Pool, machine: PoolMachine): Timestamp {
  const { state, changedAt, message } = machine;
  if (state === 'running' || state === 'draining') return Infinity;
  if (state !== 'stopping') return lateToJoinAt(pool, machine);
  return changedAt + (message?.startsWith(NOT_STOPPED) === true ? LATE.failedStopMs : LATE.stopMs);
}

export function describeLate({ name, state, id, worker, message }: PoolMachine): Pick<PoolProblem, 'kind' | 'message'> {
  const said = message === undefined ? '' : `: ${message}`;
  if (state === 'requested')
    return { kind: 'unreachable', message: `the engine has not answered the request for ${name}${said}` };
  if (id === undefined && worker === undefined)
    return {
      kind: 'shortage',
      message: `the engine has no machine yet for the request ${name}, and may still start one`,
    };
  if (state !== 'stopping') return { kind: 'shortage', message: `the machine ${name} is slow to start${said}` };
  const why = message?.startsWith(NOT_STOPPED) === true ? message : `${NOT_STOPPED}: the engine still lists it`;
  return { kind: 'machine', message: `the machine ${name} is ${why}` };
}
