import { isRefusal, type Refusal, refuse } from '../../../src/base/refusal.ts';
import type { Group } from '../../../src/jobs/group.ts';
import { type Caller, type ChangeSet, identify } from '../../../src/state/index.ts';
import type { RepositoryEvent } from '../rules/forges/repository-event.ts';
import type { Pipeline } from '../rules/pipelines/pipeline.ts';
import { findEvent } from './repository-events.ts';
import { findRepository } from './repository-commands.ts';
import { authorOfPipeline } from './repository-rights.ts';

/** What a pipeline gets from the event that it is created for. */
export type PipelineOrigin =
  | { readonly kind: 'new'; readonly event: RepositoryEvent; readonly group: Pick<Group, 'rights' | 'trust'> }
  /** An earlier attempt of the job has created the pipeline. */
  | { readonly kind: 'existing'; readonly pipeline: Pipeline['id'] };

/** Checks that the caller is the job that prepares an event, and that the pipeline is for the event's commit. */
export function findPipelineOrigin(
  { state, now }: ChangeSet,
  caller: Caller,
  id: string,
  { project, commit }: Pick<Pipeline, 'project' | 'commit'>,
): PipelineOrigin | Refusal {
  const event = findEvent(state, id);
  if (isRefusal(event)) return event;
  const { stage } = event;
  if (caller.kind !== 'job' || caller.job.id !== event.job || commit !== event.commit || project !== event.project)
    return refuse('forbidden', 'event: only the job that prepares it can create its pipeline', 'event');
  if (stage.kind === 'started') return { kind: 'existing', pipeline: stage.pipeline };
  if (stage.kind !== 'preparing') return refuse('wrongState', 'the event has ended');
  const repository = findRepository(state, event.repository);
  if (isRefusal(repository)) return repository;
  const owner = identify(state, repository.owner, now.at);
  if (isRefusal(owner)) return owner;
  if (owner.kind === 'system') return refuse('forbidden', 'only a client can own work');
  return {
    kind: 'new',
    event,
    group: { rights: authorOfPipeline(repository, owner, stage.trust), trust: stage.trust },
  };
}
