import { jobPrincipalId } from '../access/auth.ts';
import type { CacheSection } from '../access/cache-section.ts';
import type { JobId } from '../base/ids.ts';
import { LIMITS } from '../base/limits.ts';
import { parseDuration } from '../base/units.ts';
import {
  type EndedAttempt,
  type FinalJob,
  IGNORED_FAILURE,
  INCOMPLETE_OUTPUT,
  isFinal,
  type Job,
  MISSING_SERVICE,
  UNENFORCED_LIMITS,
} from './job.ts';
import { wasCancelledBy } from './lifecycle.ts';
import { ranOutOfMemory } from './more-memory.ts';
import { type ResultKey, SYSTEM_LABEL } from './reuse.ts';
import type { JobSpec } from './spec.ts';

/** This file answers questions about a job that asks for reuse. `reuse.ts` has an overview. */

export function maxAgeMsOf({ reuse }: JobSpec): number {
  return reuse?.maxAge === undefined ? LIMITS.reuseMaxAgeMs : parseDuration(reuse.maxAge);
}

/** Returns the key with which a job runs or ran, if it has one. */
export function resultKeyOf({ reuse }: Pick<Job, 'reuse'>): ResultKey | undefined {
  return reuse?.kind === 'miss' ? reuse.key : undefined;
}

/** Returns the section of the results that a job reads. */
export function sectionOf({ hasProtectedResults }: Job): CacheSection {
  return hasProtectedResults ? 'protected' : 'unprotected';
}

/** Returns the sections whose jobs may reuse the result of this one. */
export function readersOf({ hasProtectedResults }: Job): readonly CacheSection[] {
  return hasProtectedResults ? ['protected', 'unprotected'] : ['unprotected'];
}

/** Whether a job has to run although an equal one has succeeded. A user who retries a job wants that too. */
export function wantsFreshResult({ spec, revivals = 0 }: Job): boolean {
  return spec.reuse?.fresh === true || revivals > 0;
}

/** Whether a job asked for reuse or descends from one that did. Its token then reaches only what the job has. */
export function isWithinReusableJob({ spec, belowReusableJob }: Job): boolean {
  return spec.reuse !== undefined || belowReusableJob === true;
}

/**
 * Returns why the result of a job that has a key cannot be reused, or null if it can be once the job has succeeded. A
 * success after a failure does not count, because the job's result depends on more than its key. Neither does any
 * other later attempt, because it sees its number, and may have used the children that an earlier one has started.
 */
export function whyNotReusable(job: Job): 'tainted' | 'unsuccessful' | null {
  const { past, reuse } = job;
  if (past.length > (isFinal(job) ? 1 : 0)) return 'unsuccessful';
  if (past.some(hasFailed)) return 'unsuccessful';
  if (reuse?.kind === 'miss' && reuse.miss.cause === 'fresh' && reuse.miss.earlier !== undefined) return 'unsuccessful';
  if (endedWithoutVerdict(job)) return 'unsuccessful';
  if (past.some(hasFlaw)) return 'tainted';
  return reuse?.kind === 'miss' && reuse.isTainted === true ? 'tainted' : null;
}

/** Returns the job with a mark that keeps other jobs from reusing its result. A job without a key needs none. */
export function tainted<Marked extends Job>(job: Marked): Marked {
  const { reuse } = job;
  if (reuse?.kind !== 'miss' || reuse.key === undefined || reuse.isTainted) return job;
  return { ...job, reuse: { ...reuse, isTainted: true } };
}

/**
 * Whether the end of a job taints its parent. A child must succeed as a reusable job must, because its parent may go on
 * without its result. A parent that cancels its own child has decided that by itself.
 */
export function taintsParent(child: FinalJob, parent: JobId): boolean {
  if (child.past.length > 1 || child.past.some((attempt) => hasFailed(attempt) || hasFlaw(attempt))) return true;
  if (child.state === 'succeeded') return false;
  // A cancelled attempt does not say whether it has had its services.
  const mayLackService = child.spec.services !== undefined && child.past.length > 0;
  return mayLackService || !wasCancelledBy(child, jobPrincipalId(parent));
}

/** An attempt that has lost a process for lack of memory counts too, even if its command has not noticed that. */
function hasFailed(attempt: EndedAttempt): boolean {
  return attempt.outcome === 'failed' || attempt.outcome === 'timedOut' || ranOutOfMemory(attempt);
}

/** Whether an attempt has lacked its limits, its services or some of its log, or has ignored a failure of its script. */
function hasFlaw({ reason, cut }: EndedAttempt): boolean {
  const flaws = [UNENFORCED_LIMITS, INCOMPLETE_OUTPUT, MISSING_SERVICE, IGNORED_FAILURE];
  return cut !== undefined || flaws.some((words) => reason?.includes(words));
}

function endedWithoutVerdict({ state }: Job): boolean {
  return state === 'cancelled' || state === 'lost' || state === 'expired';
}

/** Whether the files of the machine's system are a part of what the job sees, and its spec does not name them. */
export function dependsOnMachine({ image, reuse }: JobSpec): boolean {
  return image === undefined && reuse?.system === undefined;
}

/**
 * Returns what a job depends on at a runner: the platform, and in a sandbox also the system files. Returns null if the
 * runner does not report that.
 */
export function systemAt(
  { labels, hosted }: { readonly labels: Readonly<Record<string, string>>; readonly hosted?: object },
  spec: JobSpec,
): string | null {
  if (hosted !== undefined) return null;
  const platform = `${labels['os']}/${labels['arch']}`;
  if (!dependsOnMachine(spec)) return platform;
  const system = labels[SYSTEM_LABEL];
  return system === undefined ? null : `${platform} ${system}`;
}

/** Returns the part of a result of `systemAt` that a job with an image depends on. */
export function platformIn(system: string): string {
  return system.replace(/ .*/s, '');
}
