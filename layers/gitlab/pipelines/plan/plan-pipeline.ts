import { Variables, type CiVariable } from '../../rules/job/variables.ts';
import type { Config } from '../config/config.ts';
import { loadConfig } from '../config/load-config.ts';
import type { ConfigProblem } from '../config/problem.ts';
import { CacheKeys } from './cache-keys.ts';
import { checkKeywords } from './check-keywords.ts';
import { daemonWarnings } from './daemon-warnings.ts';
import { isEdgeStage, readDefinitions } from './definitions.ts';
import { Findings } from './findings.ts';
import { jobVariables } from './job-variables.ts';
import { type Rule, variablesOfKeyword } from './keywords.ts';
import { linkJobs, type UnlinkedJob } from './link-jobs.ts';
import { checkReferences, type GraphContext } from './needs.ts';
import { packageWarnings } from './package-warnings.ts';
import { decideJob, type JobPlanningContext, planJob, triggerFieldsOf } from './plan-job.ts';
import type { PipelinePlan, PlanningResult, PlannedJob, PlanRequest, TriggerJob } from './plan.ts';
import { eventOf } from './policy.ts';
import {
  allowsInclude,
  Conditions,
  decideByRules,
  type InclusionDecision,
  includedWithoutRule,
  type RuleContext,
} from './rules.ts';
import { warningsOf } from './support.ts';
import { imageUsersOf, imageWarnings } from './unset-in-images.ts';

interface Checked {
  readonly warnings: ConfigProblem[];
  /** The number of defined jobs, counting each instance of `parallel`. */
  readonly jobs: number;
  readonly children: TriggerJob['target'][];
}

type WorkflowContext = GraphContext & RuleContext;

/**
 * Determines the jobs that GitLab would create for an event.
 * @throws InvalidConfig
 */
export async function planPipeline(request: PlanRequest): Promise<PlanningResult> {
  const defined = { ...(await loadDefinitions(request)), conditions: new Conditions(request) };
  const workflow = await decideWorkflow(defined, request);
  if (workflow.kind === 'excluded') return { plan: null, reason: workflow.reason, excluded: [], warnings: [] };
  const context = jobContextOf(defined, request, workflow.rule);
  const { jobs, excluded } = await planJobs(context);
  if (jobs.every(({ stage }) => isEdgeStage(stage))) {
    const reason = jobs.length === 0 ? 'all jobs are excluded' : 'only the stages .pre and .post have jobs';
    return { plan: null, reason, excluded, warnings: [] };
  }
  const used = new Set(jobs.flatMap(({ definition }) => context.jobs.get(definition) ?? []));
  const warnings = [...warningsOf(context, used), ...containerWarnings(context, request, jobs)];
  return { plan: planOf(context, workflow.rule, jobs), reason: workflow.reason, excluded, warnings };
}

/**
 * Runs the checks that do not depend on the event, for all defined jobs.
 * @throws InvalidConfig
 */
export async function checkPipeline(request: PlanRequest): Promise<Checked> {
  const defined = await loadDefinitions(request);
  const triggers = [...defined.jobs.values()].filter(({ kind }) => kind === 'trigger');
  const context = {
    given: request.variables,
    inherited: variablesOfKeyword(defined.globals.variables),
    pipelineName: null,
  };
  const users = Array.from(defined.instances.values(), (instance) => ({
    definition: instance.definition.name,
    variables: Variables.ofJob(request.variables, jobVariables(context, instance, {})),
    known: 'some' as const,
  }));
  return {
    warnings: [
      ...warningsOf(defined, defined.jobs.values()),
      ...imageWarnings(defined, users),
      ...daemonWarnings(defined, users),
    ],
    jobs: defined.instances.size,
    children: triggers.map((definition) => triggerFieldsOf(defined.config, definition).target),
  };
}

function containerWarnings(
  context: JobPlanningContext,
  request: PlanRequest,
  jobs: readonly PlannedJob[],
): ConfigProblem[] {
  if (request.images === 'ignore') return packageWarnings(context, jobs);
  const users = imageUsersOf(jobs, request.variables).values().toArray();
  return [...imageWarnings(context, users), ...daemonWarnings(context, users)];
}

async function loadDefinitions(request: PlanRequest): Promise<GraphContext> {
  const config = await loadWithIncludes(request);
  const findings = new Findings(config);
  const context = { ...readDefinitions(config, findings), findings };
  checkKeywords(context);
  checkReferences(context);
  findings.throwIfAny();
  return context;
}

/** Loads the configuration. Its includes cannot use the variables that it defines, because it is not complete yet. */
function loadWithIncludes(request: PlanRequest): Promise<Config> {
  const variables = pipelineVariables(request, []);
  const visible = [...variables].filter((variable) => !variable.private && !variable.file);
  const usesPrivate = (variable: CiVariable): boolean =>
    variables.partsOf(variable).some((part) => typeof part !== 'string' && part.private);
  return loadConfig({
    ...request,
    variables: new Map(visible.map(({ key, value, raw }) => [key, raw ? value : variables.expandKnown(value)])),
    privateKeys: new Set([...variables].filter(usesPrivate).map(({ key }) => key)),
    allowsInclude: (rules, repository) => allowsInclude(new Conditions({ ...request, repository }), rules, variables),
  });
}

async function decideWorkflow(context: WorkflowContext, request: PlanRequest): Promise<InclusionDecision> {
  const { workflow, variables } = context.globals;
  if (workflow?.rules === undefined) return includedWithoutRule('there are no workflow:rules');
  const known = pipelineVariables(request, variablesOfKeyword(variables));
  const decision = await decideByRules(context, workflow.rules, ['workflow', 'rules'], known);
  context.findings.throwIfAny();
  return { ...decision, reason: `workflow: ${decision.reason}` };
}

function jobContextOf(context: WorkflowContext, request: PlanRequest, workflowRule: Rule): JobPlanningContext {
  const { globals, findings } = context;
  const inherited = [...variablesOfKeyword(globals.variables), ...variablesOfKeyword(workflowRule.variables)];
  const variables = pipelineVariables(request, inherited);
  const name = findings.attempt(['workflow', 'name'], () => variables.expand(globals.workflow?.name ?? ''));
  return {
    ...context,
    given: request.variables,
    inherited,
    pipelineName: name?.trim() || null,
    event: eventOf(pipelineVariables(request, [])),
    cacheKeys: new CacheKeys(request.repository),
  };
}

async function planJobs(
  context: JobPlanningContext,
): Promise<Pick<PipelinePlan, 'jobs'> & Pick<PlanningResult, 'excluded'>> {
  const included: UnlinkedJob[] = [];
  const excluded: PlanningResult['excluded'][number][] = [];
  const byStage = Map.groupBy(context.instances.values(), ({ definition }) => definition.stage);
  for (const instance of context.stages.flatMap((stage) => byStage.get(stage) ?? [])) {
    try {
      const decision = await decideJob(context, instance);
      if (decision.kind === 'included') included.push(await planJob(context, instance, decision));
      else excluded.push({ name: instance.name, stage: instance.definition.stage, reason: decision.reason });
    } catch (error) {
      context.findings.caught([instance.definition.name], error);
    }
  }
  // Fail before linking, because a job with a problem would otherwise also be reported as missing from `needs`.
  context.findings.throwIfAny();
  const jobs = linkJobs(context, included);
  context.findings.throwIfAny();
  return { jobs, excluded };
}

function planOf(
  { globals, pipelineName }: JobPlanningContext,
  workflowRule: Rule,
  jobs: readonly PlannedJob[],
): PipelinePlan {
  const autoCancel = { ...globals.workflow?.auto_cancel, ...workflowRule.auto_cancel };
  return {
    name: pipelineName,
    stages: [...new Set(jobs.map(({ stage }) => stage))],
    jobs,
    onNewCommit: autoCancel.on_new_commit ?? 'conservative',
    onJobFailure: autoCancel.on_job_failure ?? 'none',
    skipsEarly: true,
  };
}

function pipelineVariables(request: PlanRequest, configured: readonly CiVariable[]): Variables {
  return Variables.ofJob(request.variables, { predefined: [], variables: configured, environment: null });
}
