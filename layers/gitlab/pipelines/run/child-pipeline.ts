import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { ConfigRoot } from '../config/config.ts';
import { planPipeline } from '../plan/plan-pipeline.ts';
import type { PipelinePlan, PlannedJob, PlanningResult, PlanRequest, TriggerJob } from '../plan/plan.ts';
import type { GivenVariables } from '../../rules/job/variables.ts';
import { type KnownValues, type Trigger, variablesForRules, variablesOfChild } from './forwarded-variables.ts';

/** Where the configuration of a child pipeline comes from. */
export interface ChildConfigSources
  extends KnownValues, Pick<PlanRequest, 'repository' | 'others' | 'changes' | 'onUnknownValue'> {
  readonly readArtifact: Extract<ConfigRoot, { readonly kind: 'trigger' }>['readArtifact'];
}

/**
 * Plans the child pipeline of a trigger job.
 * @throws Rejection or InvalidConfig if there can be no child, which fails the trigger job
 */
export async function planChild(
  trigger: Trigger,
  { readArtifact, known, refusesUnknownParts = false, ...sources }: ChildConfigSources,
): Promise<PlanningResult & { readonly plan: PipelinePlan; readonly variables: GivenVariables }> {
  const { target } = trigger.job;
  if (target.kind === 'unsupported') throw new Rejection('invalidRequest', target.reason);
  if (trigger.path.length > LIMITS.pipelineChildDepth) {
    const limit = `${LIMITS.pipelineChildDepth} levels (pipelineChildDepth)`;
    throw new Rejection('childLimit', `child pipelines are nested in more than ${limit}`);
  }
  const variables = variablesOfChild(trigger);
  const root = { kind: 'trigger', include: target.include, position: target.position, readArtifact } as const;
  const withValues = variablesForRules(variables, { known, refusesUnknownParts });
  const { plan, ...planned } = await planPipeline({ ...sources, root, inputs: {}, variables: withValues });
  if (plan === null) throw new Rejection('invalidRequest', `the child pipeline would be empty: ${planned.reason}`);
  return { ...planned, plan, variables };
}

/** Returns whether a job of the parent pipeline generates the configuration of the child. */
export function isGenerated(target: TriggerJob['target']): boolean {
  return (
    target.kind === 'child' &&
    [target.include].flat().some((include) => typeof include === 'object' && include !== null && 'artifact' in include)
  );
}

/** Returns the names of the jobs whose artifacts have the configuration of a trigger job's child. */
export function generatorsOf(job: PlannedJob): readonly string[] {
  if (job.kind !== 'trigger' || job.target.kind !== 'child') return [];
  return [job.target.include].flat().flatMap((include) => {
    const name: unknown = typeof include === 'object' && include !== null && 'job' in include && include['job'];
    return typeof name === 'string' ? [name] : [];
  });
}
