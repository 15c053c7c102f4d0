import { isFinalView } from '../../../src/api/views/views.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { describeExplanation } from '../../cli/commands/jobs/explain.ts';
import { HINT_AFTER_MS } from '../../cli/commands/jobs/waiting-hint.ts';
import type { SiteRequest } from './site-request.ts';

/** While none of the jobs of a group runs, shows once why one of them waits. */
export function explainWaits(
  { groups, jobs }: QuorateClient,
  group: string,
  { notice, signal }: Pick<SiteRequest, 'notice' | 'signal'>,
): Disposable {
  const explained = new Set<string>();
  const look = async (): Promise<void> => {
    if ((await groups.get(group, { signal })).counts.running > 0) return;
    const job = (await jobs.list({ group }, { signal })).items.findLast((one) => !isFinalView(one));
    if (job === undefined || explained.has(job.id)) return;
    explained.add(job.id);
    notice(`no job runs at the moment; ${describeExplanation(await jobs.explain(job.id, { signal })).join('; ')}`);
  };
  // This is only a hint. The run itself reports the errors.
  return setInterval(() => void look().catch(() => undefined), HINT_AFTER_MS);
}
