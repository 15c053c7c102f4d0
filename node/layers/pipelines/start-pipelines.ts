import { LIMITS } from '../../../src/base/limits.ts';
import type { PipelineContext, PipelineLayer } from '../../server/layer-port.ts';
import { PipelineDrivers } from './pipeline-drivers.ts';
import { PipelineRequests } from './pipeline-requests.ts';
import { PipelineThreads } from './pipeline-threads.ts';

/** A thread without work ends after this time. */
const IDLE_MS = 60_000;

/** Makes a node advance pipelines while it leads, and answer requests about their jobs. It starts no thread yet. */
export function startPipelines(context: PipelineContext): PipelineLayer {
  const threads: PipelineThreads = new PipelineThreads(
    { node: () => drivers.calls, logger: context.logger },
    {
      entry: new URL('./thread/main.ts', import.meta.url),
      url: context.url,
      memoryBytes: LIMITS.pipelineMemoryBytes,
      stallMs: LIMITS.pipelineStallMs,
      idleMs: IDLE_MS,
    },
  );
  const drivers = new PipelineDrivers({ ...context, threads });
  return {
    evaluation: new PipelineRequests(context, threads),
    changed: (changes, index) => drivers.changed(changes, index),
    roleChanged: () => drivers.roleChanged(),
    stop() {
      drivers.stop();
      threads.stop();
    },
  };
}
