import type { Timestamp } from '../base/time.ts';
import type { SettingsEdit, MachineInput, GrowthObstacle } from './decision.ts';
import { isStarting } from './machine.ts';
import type { Pool } from './pool.ts';

/** The share of a pool's machines that may be out of service for their replacement. */
const REPLACED_SHARE = 0.25;
/** The pause between a stop and the next drain, so that a short lull does not take all machines away. */
const STEP_MS = 10_000;
/** The least time for which an outdated machine drains, even if jobs wait for its room. */
const LEAST_DRAIN_MS = 5 * 60_000;
/**
 * This long after an edit, at least one machine at a time is replaced even if many are starting. Otherwise a pool that
 * is always starting machines would never replace any.
 */
const OVERDUE_MS = 30 * 60_000;

export interface ReplacementInput {
  readonly pool: Pool;
  readonly edit: SettingsEdit;
  /** All machines of the pool. */
  readonly machines: readonly MachineInput[];
  /** The outdated machines that would otherwise go on taking jobs, the most valuable first. */
  readonly serving: readonly MachineInput[];
  /** The number of machines that are about to be requested. */
  readonly planned: number;
  readonly obstacle: GrowthObstacle | null;
  readonly hasPassed: (time: Timestamp) => boolean;
}

/**
 * Decides the next step in replacing outdated machines. Until a machine has proved that the new settings work, the pool
 * only tries one, and gives up an old machine only if it has no other room for that trial.
 * @returns the machines to drain, or `try` for a new one
 */
export function nextReplacement(input: ReplacementInput): readonly MachineInput[] | 'try' {
  const { pool, edit, machines, serving, planned, obstacle, hasPassed } = input;
  // Skip machines with a job that began before the edit or their last change of state. Draining a machine during a long
  // job would only leave the rest of it unused.
  const due = serving
    .filter(({ runner, changedAt = 0 }) => (runner?.busySince ?? Infinity) > Math.max(edit.at, changedAt))
    .toReversed();
  if (due.length === 0 || (obstacle !== null && obstacle.kind !== 'atMax')) return [];
  const outdated = machines.filter(({ revision }) => revision !== pool.revision);
  if (!edit.isProven) {
    const isTrying = machines.some(({ revision, state }) => revision === pool.revision && state !== 'stopping');
    if (isTrying || planned > 0) return [];
    if (obstacle === null) return 'try';
    return serving.length === machines.length ? due.slice(0, 1) : [];
  }
  if ((pool.problem?.failures ?? 0) > 0 || !hasPassed((edit.stoppedAt ?? 0) + STEP_MS)) return [];
  const coming = planned + machines.filter(isStarting).length;
  const leaving = outdated.filter(
    (one) => one.state === 'stopping' || (one.state === 'draining' && !hasPassed(drainedUntil(one, edit))),
  );
  const allowed = Math.max(1, Math.floor(REPLACED_SHARE * machines.length)) - coming;
  const least = hasPassed(edit.at + OVERDUE_MS) ? 1 : 0;
  return due.slice(0, Math.max(0, Math.max(allowed, least) - leaving.length));
}

/**
 * Returns the time from which waiting jobs can cancel the drain of an outdated machine. Each drain may last at least
 * twice as long as the previous one, so some drain eventually outlasts the jobs.
 */
export function drainedUntil({ changedAt = 0 }: MachineInput, edit: SettingsEdit): Timestamp {
  return changedAt + Math.max(LEAST_DRAIN_MS, changedAt - edit.at);
}
