import type { VNode } from 'preact';
import type { PipelineView } from '../../../src/api/views/generated-layer-types.ts';
import { shortId } from '../../../src/base/object-names.ts';
import { pipelineLabel } from '../../../src/api/wording/pipeline-number.ts';
import { StateCounts } from '../../shared/state-counts.tsx';
import { State } from '../../ui/state.tsx';

interface Props {
  readonly pipeline: PipelineView;
}

export function pipelinePageTitle(pipeline: PipelineView): string {
  return pipelineLabel(pipeline) || `Pipeline ${shortId(pipeline.id)}`;
}

export function describeRefOfPipeline({ ref, fromFork }: PipelineView): string | null {
  return fromFork ? `${ref} of a fork` : ref;
}

export function PipelineState({ pipeline: { status, problem, finishedAt } }: Props): VNode {
  return problem !== null && finishedAt === null ? <State state="stuck" tone="warn" /> : <State state={status} />;
}

export function PipelineCounts({ pipeline: { counts, allowedFailures: allowedToFail = 0 } }: Props): VNode {
  const { success, failed, running, manual, blocked, ready, canceled, skipped } = counts;
  return (
    <StateCounts
      counts={{
        succeeded: success,
        failed: failed - allowedToFail,
        allowedToFail,
        running,
        manual,
        waiting: blocked + ready,
        canceled,
        skipped,
      }}
    />
  );
}
