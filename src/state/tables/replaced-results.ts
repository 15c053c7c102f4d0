import type { CacheSection } from '../../access/cache-section.ts';
import { hash32 } from '../../base/hash.ts';
import { LIMITS } from '../../base/limits.ts';
import type { Moment } from '../../base/time.ts';
import { isOfProtectedRef } from '../../jobs/caches.ts';
import type { Job } from '../../jobs/job.ts';
import { readersOf, resultKeyOf, sectionOf } from '../../jobs/reusable-job.ts';
import type { ResultKey } from '../../jobs/reuse.ts';
import type { ClusterState } from './state.ts';
import type { TableChanges } from './table-changes.ts';

// The store of results is not replicated through the log, so it can return an entry that was replaced. The state
// therefore records, for each key that has failed or has run again, how new a result must be to count.
//
// The table has a fixed number of slots, so it refuses nothing. A slot remembers its last key, and applies what it knew
// of earlier ones to all other keys. So a collision can cause a miss, but never a hit.

/** Ends the reuse of the results that have the key of this job, and whose own keys were read before this log index. */
export function replaceResults(changes: TableChanges & { readonly now: Moment }, job: Job, before: number): void {
  const key = resultKeyOf(job);
  if (key === undefined) return;
  const { replacedResults } = changes.state;
  // A protected ref with local changes stores no protected result, but it may end one, which causes only a miss.
  const sections = isOfProtectedRef(job.spec) ? (['protected', 'unprotected'] as const) : readersOf(job);
  for (const section of sections) {
    const subject = subjectOf(job, section, key);
    const known = replacedResults.get(slotOf(subject));
    const ofOthers = Math.max(
      known?.ofOthers ?? 0,
      known === undefined || known.subject === subject ? 0 : known.before,
    );
    const own = Math.max(before, thresholdOf(changes.state, subject));
    changes.put(replacedResults, slotOf(subject), { subject, before: own, ofOthers, changedAt: changes.now.at });
  }
}

/** Whether the attempt that has ended between these two records of a job has failed. */
export function hasFailedAttempt(before: Job, after: Job): boolean {
  const outcome = after.past[before.past.length]?.outcome;
  return outcome === 'failed' || outcome === 'timedOut';
}

/** Whether a job must not reuse the result that has run with this key, because a later run has replaced it. */
export function isReplaced(state: ClusterState, reader: Job, key: ResultKey): boolean {
  return key.readAt < thresholdOf(state, subjectOf(reader, sectionOf(reader), key));
}

function thresholdOf({ replacedResults }: ClusterState, subject: string): number {
  const known = replacedResults.get(slotOf(subject));
  return (known?.subject === subject ? known.before : known?.ofOthers) ?? 0;
}

function subjectOf({ plan }: Job, section: CacheSection, { hash }: ResultKey): string {
  return `${plan.project} ${section} ${hash}`;
}

function slotOf(subject: string): string {
  return String(hash32(subject) % LIMITS.replacedResults);
}
