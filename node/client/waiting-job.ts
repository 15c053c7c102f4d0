import { isJobId, type JobId } from '../../src/base/ids.ts';
import type { QuorateClient } from '../../src/client/client.ts';
import { ApiError } from '../../src/client/http/client-error.ts';

/**
 * Returns the `awaitedBy` field for the spec of a job that this program is going to wait for. If this program runs
 * inside a job, the field names that outer job, so that the new job may borrow its processors whichever token is used.
 *
 * The result is empty outside a job, if the outer job belongs to another cluster, if the token cannot see it, or if the
 * cluster does not support lending processors yet.
 */
export async function awaitedByField(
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
