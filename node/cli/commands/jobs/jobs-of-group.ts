import type { JobView } from '../../../../src/api/views/views.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { resolveGroupId } from '../../flags/resolve-id.ts';

/** Returns the jobs of a group in the order of their ids, which is roughly the order of their submission. */
export async function jobsOfGroup(client: QuorateClient, group: string): Promise<readonly JobView[]> {
  const { id } = await client.groups.get(await resolveGroupId(client, group));
  return (await Array.fromAsync(client.jobs.all({ group: id }))).reverse();
}

export async function startedJobsOfGroup(client: QuorateClient, group: string): Promise<readonly JobView[]> {
  return (await jobsOfGroup(client, group)).filter(({ attempts }) => attempts.length > 0);
}

/**
 * Checks that exactly one of a job and a group is given.
 * @throws UsageError
 */
export function expectJobOrGroup(command: string, id: string | undefined, group: string | undefined): void {
  if ((id === undefined) !== (group === undefined)) return;
  const what = id === undefined ? 'a job or --group is required' : 'a job and --group are mutually exclusive';
  throw new UsageError(what, `quorate ${command} ID, or quorate ${command} --group ID`);
}
