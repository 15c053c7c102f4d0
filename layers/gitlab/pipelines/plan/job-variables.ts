import {
  slugOf,
  Variables,
  type GivenVariables,
  type JobVariables,
  type CiVariable,
} from '../../rules/job/variables.ts';
import type { JobInstance } from './definitions.ts';
import { environmentSlug, guessTier } from './environment.ts';
import { environmentOf, inherits, type Rule, variablesOfKeyword } from './keywords.ts';

export interface VariableContext {
  readonly given: GivenVariables;
  /** The global variables, then those of the rule of the workflow. */
  readonly inherited: readonly CiVariable[];
  readonly pipelineName: string | null;
}

/** Matches the suffix that GitLab removes from a name to group jobs, including jobs that are numbered manually. */
const GROUP_SUFFIX = /(?:[\s:]+(?:\[.*\]|\d+[\s:/\\]+\d+)){1,3}\s*$/;

/**
 * Returns the variables that the conditions of a job can use. The slug of the environment is left out, because it is
 * only known once the job exists.
 */
export function variablesForRules(context: VariableContext, instance: JobInstance): Variables {
  const job = jobVariables(context, instance, {});
  const predefined = job.predefined.filter(({ key }) => key !== 'CI_ENVIRONMENT_SLUG');
  return Variables.ofJob(context.given, { ...job, predefined });
}

/**
 * Returns the variables and the environment that belong to one job.
 * @param rule the rule that matched
 */
export function jobVariables(context: VariableContext, instance: JobInstance, rule: Rule): JobVariables {
  const { keywords } = instance.definition;
  const inherited = context.inherited.filter(({ key }) => inherits(keywords.inherit?.variables, key));
  const written = [
    ...inherited,
    ...variablesOfKeyword(keywords.variables),
    ...instance.matrix,
    ...variablesOfKeyword(rule.variables),
  ];
  const job = {
    predefined: predefinedOf(context, instance, rule),
    variables: [...new Variables(written)],
    environment: null,
  };
  const environment = environmentOf(keywords);
  if (environment === undefined) return job;
  const unscoped = Variables.ofJob(context.given, job);
  const name = unscoped.expand(environment.name);
  const { action = 'start', url = null, deployment_tier: tier = '' } = environment;
  const ofEnvironment = literals({
    CI_ENVIRONMENT_NAME: name,
    CI_ENVIRONMENT_SLUG: environmentSlug(name),
    CI_ENVIRONMENT_ACTION: action,
    CI_ENVIRONMENT_TIER: unscoped.expand(tier) || guessTier(name),
  });
  return { ...job, predefined: [...job.predefined, ...ofEnvironment], environment: { name, action, url } };
}

function predefinedOf(
  { pipelineName }: VariableContext,
  { name, node, definition }: JobInstance,
  rule: Rule,
): readonly CiVariable[] {
  const when = rule.when ?? definition.keywords.when;
  return literals({
    CI_JOB_NAME: name,
    CI_JOB_NAME_SLUG: slugOf(name),
    CI_JOB_GROUP_NAME: name.replace(GROUP_SUFFIX, '').trim(),
    CI_JOB_STAGE: definition.stage,
    CI_JOB_MANUAL: when === 'manual' ? 'true' : null,
    CI_NODE_INDEX: node?.index ?? null,
    CI_NODE_TOTAL: node?.total ?? 1,
    CI_PIPELINE_NAME: pipelineName,
  });
}

function literals(values: Readonly<Record<string, string | number | null>>): readonly CiVariable[] {
  return Object.entries(values)
    .filter(([, value]) => value !== null)
    .map(([key, value]) => ({ key, value: String(value), raw: true }));
}
