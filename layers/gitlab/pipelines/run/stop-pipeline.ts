import type { PipelineView } from '../../api/pipeline-view.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import { nullIfNeedsUpgrade } from './needs-upgrade.ts';
import { StoredRun } from './stored-run.ts';

/**
 * Cancels a pipeline, whichever version has started it. Its jobs may take their grace period to end. A pipeline that
 * the cluster advances is cancelled even if its plan cannot be read.
 */
export async function stopPipeline(client: QuorateClient, id: string): Promise<void> {
  if ((await findSummary(client, id)) === null) await (await StoredRun.open(client, id)).end('cancel');
  else await client.pipelines.cancel(id);
}

/**
 * Returns the cluster's summary of a pipeline, or null if a command has started it and the cluster has not taken it
 * over.
 */
export async function findSummary(client: QuorateClient, id: string): Promise<PipelineView | null> {
  return await client.pipelines.get(id).catch((error: unknown) => {
    return error instanceof ApiError && error.code === 'notFound' ? null : nullIfNeedsUpgrade(error);
  });
}
