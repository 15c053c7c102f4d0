import { z } from 'zod';
import type { Job } from '../../jobs/job.ts';
import { KEY_PART_KINDS, MISS_CAUSES } from '../../jobs/reuse.ts';
import type { Wire } from '../fields/wire.ts';

export const reuseView = z
  .object({
    state: z
      .enum(['waiting', 'hit', 'miss'])
      .describe('`waiting`: the job waits for an equal one. `hit`: it has the result of another job. `miss`: it runs.'),
    job: z
      .exactOptional(z.string())
      .describe('The id of the equal job, or for the cause `changed` that of the last job with the same name.'),
    savedMs: z.exactOptional(z.number()).describe('For a hit, how long the equal job ran.'),
    cause: z
      .exactOptional(z.enum(MISS_CAUSES))
      .describe(
        'Why a miss runs. `new`: no earlier job is known. `changed`: see `changes`. `fresh`: it asked to run. `noKey`: see `detail`. The other causes concern the equal job: it is `tooOld`, was `unsuccessful` in an attempt, is `tainted` by something outside its key, had its outputs or log `evicted`, ran on an `otherSystem`, had a token with `otherLimits`, or is `unfinished`.',
      ),
    changes: z
      .exactOptional(z.array(z.object({ kind: z.enum(KEY_PART_KINDS), name: z.string() })))
      .describe('The first differences to the earlier job.'),
    hasMoreChanges: z.exactOptional(z.literal(true)),
    detail: z.exactOptional(z.string()).describe('Why the job has no key.'),
  })
  .meta({ id: 'ReuseOutcome' });
export type ReuseView = Wire<typeof reuseView>;

/** The field `reuse` of the responses that describe a job. */
export const reuseField = z
  .exactOptional(reuseView)
  .describe('The outcome of the search for an earlier result. Absent unless the job asks for `reuse` and has one.');

export function reuseFieldOf(job: Job): { readonly reuse?: ReuseView } {
  if (job.state === 'waiting' && job.why === 'reuse')
    return job.equal === undefined ? {} : { reuse: { state: 'waiting', job: job.equal } };
  const { reuse } = job;
  if (reuse === undefined) return {};
  if (reuse.kind === 'hit') return { reuse: { state: 'hit', job: reuse.source, savedMs: reuse.ranMs } };
  const { earlier, ...miss } = reuse.miss;
  return { reuse: { state: 'miss', ...(earlier && { job: earlier }), ...miss } };
}
