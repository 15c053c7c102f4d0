import { type GroupView, isFinalView } from '../../api/views/views.ts';
import type { BodyOf, CallOptions } from '../http/calls.ts';
import { createWithDefaultLease } from './group-lease.ts';
import type { JobsClient, SubmitOptions } from './jobs-client.ts';
import type { EndedJob } from './mapping.ts';

export interface MapGroupDependencies {
  readonly groups: {
    create(request: BodyOf<'POST /v1/groups'>, options: SubmitOptions): Promise<GroupView>;
    wait(id: string, options: CallOptions): Promise<GroupView>;
  };
  readonly jobs: JobsClient;
}

export interface KeyedGroup {
  readonly group: GroupView;
  /** The idempotency key of the group, from which those of its jobs are derived. */
  readonly key: string;
}

/** The group of an earlier start of the program, which was cancelled and therefore accepts no more jobs. */
export interface InterruptedGroup extends KeyedGroup {
  /** The jobs of the group that ended without being cancelled, by their ids. */
  readonly results: ReadonlyMap<string, EndedJob>;
}

export interface MapGroup extends KeyedGroup {
  readonly interrupted: readonly InterruptedGroup[];
  /** If the default lease expires, the map continues in a new group. The expiry of a chosen lease ends the map. */
  readonly leaseKind: 'default' | 'chosen';
}

/**
 * Returns the group that receives the jobs of a map. An exception in the caller's loop looks like a `break`, and so
 * cancels the group. A later start with the same key then continues in a new group.
 */
export async function openMapGroup(
  { groups, jobs }: MapGroupDependencies,
  request: BodyOf<'POST /v1/groups'>,
  firstKey: string,
  call: CallOptions,
): Promise<MapGroup> {
  const interrupted: InterruptedGroup[] = [];
  for (let key = firstKey; ;) {
    const group = await groups.create(request, { idempotencyKey: key, ...call });
    if (!wasInterrupted(group)) return { group, key, interrupted, leaseKind: 'chosen' };
    // An item must not run again while its earlier job is still stopping.
    await groups.wait(group.id, call);
    const results = new Map<string, EndedJob>();
    for await (const job of endedJobsOf(jobs, group.id, call)) if (job.state !== 'cancelled') results.set(job.id, job);
    interrupted.push({ group, key, results });
    // Derive the next key from the group's id. A key derived from the caller's key would expire later than the caller's
    // key, and return old results to a run on another day.
    key = `${group.id}.next`;
  }
}

/**
 * Creates the group of a map that no later start can continue, and whose jobs should therefore end with the program.
 */
export async function openLeasedMapGroup(
  { groups }: MapGroupDependencies,
  request: BodyOf<'POST /v1/groups'>,
  key: string,
  call: CallOptions,
): Promise<MapGroup> {
  const group = await createWithDefaultLease((body) => groups.create(body, { idempotencyKey: key, ...call }), request);
  return { group, key, interrupted: [], leaseKind: 'default' };
}

export async function* endedJobsOf(jobs: JobsClient, group: string, call: CallOptions): AsyncGenerator<EndedJob, void> {
  for await (const job of jobs.all({ group, limit: 500 }, call)) {
    if (!isFinalView(job)) continue;
    const { id, state, exitCode, signal, reason, attempts } = job;
    const runner = attempts.at(-1)?.runner ?? null;
    yield { id, state, exitCode, signal, reason, attempt: attempts.length, runner };
  }
}

/**
 * Returns whether a group was cancelled before its map was complete. A cancellation by `failFast` completes the map.
 */
function wasInterrupted(group: GroupView): boolean {
  return group.cancelledBy !== null && !hasFailedFast(group);
}

/** Returns whether the group has `failFast` and a job that failed. */
export function hasFailedFast({ failFast, counts }: GroupView): boolean {
  return failFast && counts.failed + counts.timedOut + counts.lost + counts.expired > 0;
}
