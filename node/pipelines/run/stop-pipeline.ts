import type { PipelineView } from '../../../src/api/views/pipeline-view.ts';
import { ApiError } from '../../../src/client/http/client-error.ts';
import { nullIfNeedsUpgrade } from './needs-upgrade.ts';
import type { StoredRun } from './stored-run.ts';

/** Cancels a pipeline, whichever version has started it. Its jobs may take their grace period to end. */
export async function stopPipeline(run: StoredRun): Promise<void> {
  if ((await findSummary(run)) === null) await run.end('cancel');
  else await run.client.pipelines.cancel(run.group.id);
}

/** What the cluster says about a pipeline. Null: a command has started it, and the cluster has not taken it over. */
export async function findSummary({ client, group }: StoredRun): Promise<PipelineView | null> {
  return await client.pipelines.get(group.id).catch((error: unknown) => {
    return error instanceof ApiError && error.code === 'notFound' ? null : nullIfNeedsUpgrade(error);
  });
}
