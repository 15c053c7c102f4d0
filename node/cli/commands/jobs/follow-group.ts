import { Readable } from 'node:stream';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { jobsOfGroup } from './jobs-of-group.ts';

export interface StartedJob {
  readonly id: string;
  readonly name: string | null;
}

/** The other jobs are followed when one of these has ended. Their output is kept, so nothing is lost. */
const FOLLOWED_AT_ONCE = 32;

/** Follows each job of a group from its start. Ends when the group is finished and `follow` has returned for all. */
export async function followGroup(
  client: QuorateClient,
  group: string,
  signal: AbortSignal,
  follow: (job: StartedJob) => Promise<void>,
): Promise<void> {
  const jobs = Readable.from(startedJobs(client, group, signal));
  await jobs.forEach(follow, { concurrency: FOLLOWED_AT_ONCE, signal });
}

/** Each job of the group once, in the order in which they start, until the group is finished. */
async function* startedJobs(
  client: QuorateClient,
  group: string,
  signal: AbortSignal,
): AsyncGenerator<StartedJob, void> {
  const seen = new Set<string>();
  let after: string | null = null;
  for (;;) {
    const { state, index } = await client.groups.get(group, { signal });
    for (const { id, spec } of await jobsOfGroup(client, group)) {
      if (seen.has(id)) continue;
      seen.add(id);
      yield { id, name: spec.name ?? null };
    }
    if (state === 'finished') return;
    const events = client.events.follow({ group, kinds: ['job', 'group'], after: after ?? String(index), signal });
    for await (const item of events) {
      // Jobs may have started in the gap, so the list is read again.
      if (item.kind === 'gap') {
        after = item.gap.resumed;
        break;
      }
      const { event } = item;
      if (event.kind === 'group' && (event.group === null || event.group.state === 'finished')) return;
      if (event.kind !== 'job' || event.job === null || event.job.attempt === 0 || seen.has(event.job.id)) continue;
      seen.add(event.job.id);
      yield event.job;
    }
    signal.throwIfAborted();
  }
}
