import type { BatchOutcome } from '../../../../src/testing/batch-outcome.ts';
import type { Attachment, CaseResult } from '../../../../src/testing/test.ts';
import type { Recording } from '../frameworks/common/framework.ts';

/** Returns whether the screen recording of a batch must be kept. */
export function needsVideo({ results, end, unfinished }: BatchOutcome, { keeps }: Recording): boolean {
  if (end === 'timedOut' || unfinished !== undefined) return true;
  return results.values().some(({ cases }) => cases.some((one) => getsVideo(one, keeps)));
}

/**
 * Attaches the videos to the failed cases, and also to the passed ones if `keeps` is `all`. The videos are also added
 * to the diagnostics of the batch, for a test that has not ended and so has no case yet.
 */
export function attachVideos(outcome: BatchOutcome, videos: readonly Attachment[], { keeps }: Recording): BatchOutcome {
  if (videos.length === 0) return outcome;
  const attach = (one: CaseResult): CaseResult =>
    getsVideo(one, keeps) ? { ...one, attachments: [...(one.attachments ?? []), ...videos] } : one;
  return {
    ...outcome,
    results: new Map(outcome.results.entries().map(([id, one]) => [id, { ...one, cases: one.cases.map(attach) }])),
    diagnostics: [...(outcome.diagnostics ?? []), ...videos],
  };
}

function getsVideo({ status }: CaseResult, keeps: Recording['keeps']): boolean {
  return status === 'failed' || (status === 'passed' && keeps === 'all');
}
