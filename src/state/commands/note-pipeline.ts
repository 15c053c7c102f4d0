import type { GroupId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { refuse } from '../../base/refusal.ts';
import { closeGroup } from '../../jobs/group.ts';
import {
  isFinished,
  PIPELINE_JOB_STATUSES,
  PIPELINE_STATUSES,
  type PipelineSummary,
} from '../../pipelines/pipeline.ts';
import { isCount, isId, oneOf, orNull, partialShape, textOf } from '../checks/checks.ts';
import { type CommandResult, DONE } from '../checks/command-result.ts';
import { findPipeline } from '../pipelines/pipelines.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/**
 * The summary of a running pipeline, from its controller. A final status also closes the group, unless a job can still be
 * played. The controller must not close the group itself, because a late request would cancel a pipeline that was retried.
 * Of a cancelled pipeline it replaces only the estimated counts, once; it must repeat the status.
 *
 * It is refused with `conflict` if it is outdated; the controller then reads the pipeline, its group and its jobs again, in
 * this order. To report only a problem, repeat the other fields of the stored pipeline.
 */
export interface NotePipelineCommand extends PipelineSummary {
  readonly kind: 'notePipeline';
  readonly id: GroupId;
  /** That of the pipeline, read before its group and its jobs. */
  readonly epoch: number;
  /**
   * The log index up to which the controller knows all changes of the jobs: the `index` of the group, if that was read before
   * them. It must not decrease. Any status but `running` needs the present `index` of the group or a later one.
   */
  readonly asOf: number;
}

export const notePipeline: CommandDefinition<NotePipelineCommand> = {
  kind: 'notePipeline',
  feature: 'pipelines',
  isValid: fieldsOf<NotePipelineCommand>({
    id: isId,
    epoch: isCount,
    asOf: isCount,
    status: oneOf(...PIPELINE_STATUSES),
    counts: partialShape(Object.fromEntries(PIPELINE_JOB_STATUSES.map((status) => [status, isCount]))),
    problem: orNull(textOf(LIMITS.pipelineProblemLength)),
  }),
  scope: null,
  system: 'may',
  apply: note,
};

function note(changes: ChangeSet, { id, epoch, asOf, status, counts, problem }: NotePipelineCommand): CommandResult {
  const { state, now } = changes;
  const found = findPipeline(state, id);
  if ('code' in found) return found;
  const {
    pipeline: { isEstimate, ...pipeline },
    group,
  } = found;
  const isExpected = isEstimate ? status === pipeline.status : pipeline.status === 'running';
  const isCurrent = isExpected && epoch === pipeline.epoch && asOf >= pipeline.asOf;
  if (!isCurrent || (status !== 'running' && asOf < group.index))
    return refuse('conflict', 'the pipeline has changed since this summary was computed');
  if (isEstimate) {
    changes.putPipeline({ ...pipeline, counts, asOf });
    return DONE;
  }
  const hasEnded = isFinished({ status });
  changes.putPipeline({ ...pipeline, status, counts, problem, asOf, finishedAt: hasEnded ? now.at : null });
  if (hasEnded && (counts.manual ?? 0) === 0 && group.state === 'open') changes.putGroup(closeGroup(group, now));
  return DONE;
}
