import { matchesAnyName } from '../access/grants.ts';
import type { TokenId } from '../base/ids.ts';
import type { Timestamp } from '../base/time.ts';
import type { Precaution } from '../jobs/plan.ts';

/** The label that names the pool of a worker. Grants can limit jobs to its values. */
export const POOL_LABEL = 'pool';

/** What the cluster knows of a runner that is not a member, and on which the leader places jobs. */
export interface WorkerRunner {
  /** The name that users see. */
  readonly name: string;
  readonly pool: string;
  /** The projects that the worker serves, as names and patterns such as `team-a/*`. If absent, it serves all. */
  readonly projects?: readonly string[];
  /** The pool's token with which the worker registered. Absent if it used the token of its machine. */
  readonly token?: TokenId;
  /** The name of the worker's machine. Absent if the cluster does not manage the machine. */
  readonly machine?: string;
  /**
   * Set if only the pool drains the worker. That drain may be cancelled, so the worker must not exit when it is idle.
   */
  readonly drainedByPool?: true;
  /** The time at which the worker's machine ends, if that is known. */
  readonly endsAt?: Timestamp;
  /**
   * The number of attempts that the worker may still hold, including its current ones. It drains at zero. If absent,
   * there is no limit.
   */
  readonly jobsLeft?: number;
  /** When it was declared lost. Its record is removed `lostWorkerKeptMs` later. */
  readonly lostAt?: Timestamp;
}

/** The settings that the token of a pool gives to every worker that registers with it. */
export interface WorkerTerms {
  readonly pool: string;
  /** The projects that the workers serve. If absent, they serve all. */
  readonly projects?: readonly string[];
  /** How many workers may ever register. If absent, there is no limit. */
  readonly uses?: number;
}

/** Whether a runner may get jobs of this project. */
export function servesProject(
  { worker }: { readonly worker?: Pick<WorkerRunner, 'projects'> | undefined },
  project: string,
): boolean {
  return worker?.projects === undefined || matchesAnyName(worker.projects, project);
}

/** The fraction of its lifetime during which a machine counts as new. */
const NEW_PART = 0.1;

/**
 * Whether the runner lives long enough for a job that starts at `now` and runs until its timeout. For a job with the
 * precaution `newMachine`, the machine of a pool must also be new (`NEW_PART`).
 */
export function hasTimeFor(
  { worker, registeredAt }: { readonly worker?: WorkerRunner; readonly registeredAt: Timestamp },
  { timeoutMs, precaution }: { readonly timeoutMs: number | null; readonly precaution?: Precaution | undefined },
  now: Timestamp,
): boolean {
  if (worker?.endsAt === undefined) return true;
  const needsNew = precaution?.kind === 'newMachine' && worker.machine !== undefined;
  if (needsNew && now - registeredAt > NEW_PART * (worker.endsAt - registeredAt)) return false;
  return now + (timeoutMs ?? 0) <= worker.endsAt;
}
