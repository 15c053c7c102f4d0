import { isJobId, type JobId } from '../../src/base/ids.ts';
import type { QuorateClient } from '../../src/client/client.ts';
import { ApiError } from '../../src/client/http/client-error.ts';

/**
 * Returns the fields to add to the spec of a job that this program is going to wait for. Inside a job, they name that
 * job, which then lends its processors whichever token is used. They are empty if that job belongs to another cluster,
 * if the token cannot see it, or if the cluster does not support lending yet.
 */
export async function awaitedHere(
  { jobs }: Pick<QuorateClient, 'jobs'>,
  env: Readonly<Record<string, string | undefined>>,
): Promise<{ readonly awaitedBy?: JobId }> {
  const id = env['QUORATE_JOB_ID'];
  if (id === undefined || !isJobId(id)) return {};
  try {
    return 'lendsTo' in (await jobs.explain(id)) ? { awaitedBy: id } : {};
  } catch (error) {
    if (error instanceof ApiError && error.status < 500) return {};
    throw error;
  }
}
