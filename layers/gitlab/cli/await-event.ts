import { nullOn, retryRequest } from '../../../node/client/retry-request.ts';
import { sleep } from '../../../src/async/sleep.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import type { PipelineView } from '../api/pipeline-view.ts';
import type { RepositoryEventView } from '../api/repository-view.ts';
import { waitsForRoom } from '../rules/pipelines/pipeline.ts';

const POLL_MS = 250;
const PIPELINE_POLL_MS = 2000;

/**
 * Waits until an event has its pipeline or has ended. It returns one that is still `received` if the forge cannot be
 * read for too long, because a schedule would otherwise skip its later runs without ever failing.
 * @param signal cancels the event, or else its pipeline
 * @throws the reason of the signal
 */
export async function awaitEvent(
  client: Pick<QuorateClient, 'call' | 'pipelines'>,
  first: RepositoryEventView,
  signal: AbortSignal,
): Promise<RepositoryEventView> {
  const giveUpAt = performance.now() + LIMITS.repositoryRunWaitMs;
  let event = first;
  while (event.state === 'preparing' || (event.state === 'received' && performance.now() < giveUpAt)) {
    const params = { id: first.id };
    if (signal.aborted)
      await retryRequest(() => client.call('POST /v1/repository-events/:id/cancel', { params })).catch(
        nullOn('wrongState'),
      );
    await sleep(POLL_MS);
    event = await retryRequest(() => client.call('GET /v1/repository-events/:id', { params }));
  }
  // An event that is still received will run, so the caller must not report it as cancelled.
  if (!signal.aborted || event.state === 'received') return event;
  const { pipeline } = event;
  if (pipeline !== null) await retryRequest(() => client.pipelines.cancel(pipeline));
  throw signal.reason;
}

/** Waits until a pipeline has ended, waits for a manual job, or is stuck. */
export async function awaitPipeline(client: QuorateClient, id: string): Promise<PipelineView> {
  for (;;) {
    const pipeline = await retryRequest(() => client.pipelines.get(id));
    const { status, problem } = pipeline;
    if (status !== 'running' || (problem !== null && !waitsForRoom(problem))) return pipeline;
    await sleep(PIPELINE_POLL_MS);
  }
}
