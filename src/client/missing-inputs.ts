import type { ScheduleView } from '../api/views/schedule-view.ts';
import type { QuorateClient } from './client.ts';
import { isClientError } from './http/client-error.ts';

/**
 * Returns a warning if the cluster lacks the root of a schedule's inputs. Returns null if it has the root, or if the
 * caller cannot find out.
 */
export async function missingInputsWarning({ blobs }: QuorateClient, { spec }: ScheduleView): Promise<string | null> {
  const root = spec.inputs?.rootDigest;
  if (root === undefined) return null;
  try {
    if ((await blobs.missing([root])).length === 0) return null;
    return `the inputs ${root} do not exist in the cluster, so the jobs of this schedule fail until they are uploaded`;
  } catch (error) {
    if (isClientError(error)) return null;
    throw error;
  }
}
