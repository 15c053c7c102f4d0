import type { Config } from '../config/config.ts';
import { Variables } from '../../rules/job/variables.ts';
import type { CacheKeys } from './cache-keys.ts';
import type { Definition, JobInstance } from './definitions.ts';
import { withDependencyProxy } from './dependency-proxy.ts';
import { durationMs } from './duration.ts';
import { jobVariables, type VariableContext, variablesForRules } from './job-variables.ts';
import { type JobKeywords, listOf, type Rule, triggerOf } from './keywords.ts';
import type { UnlinkedJob } from './link-jobs.ts';
import { type GraphContext, type ResolvedNeed, resolveNeeds } from './needs.ts';
import type { PlannedJob, TriggerJob } from './plan.ts';
import { decideByPolicy, type PolicyContext } from './policy.ts';
import { type InclusionDecision, decideByRules, type Inclusion } from './rules.ts';
import { scriptFieldsOf } from './script-job.ts';
import { unsupportedTrigger } from './support.ts';

export interface JobPlanningContext extends GraphContext, PolicyContext, VariableContext {
  readonly cacheKeys: CacheKeys;
}

type TriggerFields = Pick<TriggerJob, 'kind' | 'target' | 'strategy' | 'forward'>;
type Behaviour = Pick<PlannedJob, 'when' | 'startInMs' | 'allowFailure' | 'interruptible' | 'confirmation'>;

/**
 * Decides whether the job is in the pipeline.
 * @throws Rejection
 */
export async function decideJob(context: JobPlanningContext, instance: JobInstance): Promise<InclusionDecision> {
  const { name, keywords } = instance.definition;
  const variables = variablesForRules(context, instance);
  if (keywords.rules === undefined) return decideByPolicy(context, instance.definition, variables);
  return decideByRules(context, keywords.rules, [name, 'rules'], variables);
}

/**
 * Plans a job that is in the pipeline, except for its links to other jobs.
 * @throws Rejection
 */
export async function planJob(
  context: JobPlanningContext,
  instance: JobInstance,
  inclusion: Inclusion,
): Promise<UnlinkedJob> {
  const { definition } = instance;
  const own = withDependencyProxy(context.given, jobVariables(context, instance, inclusion.rule), definition.keywords);
  const variables = Variables.ofJob(context.given, own);
  checkVariables(context, definition, variables);
  const specific =
    definition.kind === 'trigger'
      ? triggerFieldsOf(context.config, definition)
      : await scriptFieldsOf(definition, context.cacheKeys, variables);
  const job = {
    name: instance.name,
    definition: definition.name,
    stage: definition.stage,
    reason: inclusion.reason,
    resourceGroup: variables.expand(definition.keywords.resource_group ?? '') || null,
    ...behaviourOf(definition.keywords, inclusion.rule),
    ...own,
    ...specific,
  };
  return { job, needs: effectiveNeeds(context, instance, inclusion) };
}

export function triggerFieldsOf(config: Config, definition: Definition): TriggerFields {
  const { include, strategy = null, forward = {} } = triggerOf(definition.keywords);
  return {
    kind: 'trigger',
    target:
      include === undefined
        ? { kind: 'unsupported', reason: unsupportedTrigger(definition) }
        : { kind: 'child', include, position: config.positionOf([definition.name, 'trigger', 'include']) },
    strategy,
    forward: { yamlVariables: forward.yaml_variables ?? true, pipelineVariables: forward.pipeline_variables ?? false },
  };
}

function behaviourOf(keywords: JobKeywords, rule: Rule): Behaviour {
  // The cast is safe: a rule with `never` has excluded its job, and a job with `never` has failed validation.
  const when = (rule.when ?? keywords.when ?? 'on_success') as PlannedJob['when'];
  // The default depends only on the job's own `when`, not on that of the rule.
  const allowFailure = rule.allow_failure ?? keywords.allow_failure ?? keywords.when === 'manual';
  return {
    when,
    startInMs: durationMs(rule.start_in ?? keywords.start_in ?? 0),
    allowFailure: typeof allowFailure === 'boolean' ? allowFailure : listOf(allowFailure.exit_codes),
    interruptible: rule.interruptible ?? keywords.interruptible ?? false,
    confirmation: keywords.manual_confirmation ?? null,
  };
}

function effectiveNeeds(
  context: JobPlanningContext,
  instance: JobInstance,
  { rule, path }: Inclusion,
): readonly ResolvedNeed[] | null {
  const { name, keywords } = instance.definition;
  if (rule.needs !== undefined) return resolveNeeds(context, instance, rule.needs, path);
  return keywords.needs === undefined ? null : resolveNeeds(context, instance, keywords.needs, [name]);
}

function checkVariables({ findings }: JobPlanningContext, { name, keywords }: Definition, variables: Variables): void {
  const cycle = variables.cycle();
  if (cycle === null) return;
  const own = cycle.find((key) => keywords.variables?.[key] !== undefined);
  const path = own === undefined ? ['variables', cycle[0]] : [name, 'variables', own];
  findings.add(path, `circular variable reference detected: ${cycle.join(' uses ')}`);
}
