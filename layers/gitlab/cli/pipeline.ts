import type { Action } from '../../../node/cli/flags/define-command.ts';
import type { ConnectionFlagValues } from '../../../node/cli/flags/options.ts';
import { formatCount } from '../../../src/api/wording/format.ts';
import { isUuidEnd } from '../../../src/base/object-names.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { isGroupId } from '../../../src/base/ids.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { type ClientError, isClientError } from '../../../src/client/http/client-error.ts';
import { parsePipelineNumber, pipelineName } from '../../../src/api/wording/pipeline-number.ts';
import { claimResultsFolder } from '../../../node/client/results-folder.ts';
import { UsageError } from '../../../node/client/usage-error.ts';
import { awaitedByField } from '../../../node/client/waiting-job.ts';
import { distinctProblems, configProblems } from '../pipelines/config/problem.ts';
import {
  activatePipeline,
  cancelPipeline,
  findLastPipeline,
  handOver,
  playJobs,
  startDueChildren,
} from '../pipelines/existing-pipeline.ts';
import { checkProject, type PlannedRun, planRun } from '../pipelines/plan-run.ts';
import { openProject, type OpenProjectOptions, type Project } from '../pipelines/project/open-project.ts';
import { forecastRun } from '../pipelines/results/forecast.ts';
import { dueJobs } from '../pipelines/run/advance.ts';
import { readClusterLevel } from '../pipelines/run/cluster-level.ts';
import { decideRetry, playableJobs, resetJobs } from '../pipelines/run/decisions.ts';
import type { ActivePipeline } from '../pipelines/run/job-starter.ts';
import { needsUpgrade, nullIfNeedsUpgrade } from '../pipelines/run/needs-upgrade.ts';
import { allJobs, fullName, isNamed } from '../pipelines/run/pipeline-state.ts';
import { findSummary } from '../pipelines/run/stop-pipeline.ts';
import { StoredRun } from '../pipelines/run/stored-run.ts';
import { type PipelineAdvancer, startPipeline } from '../pipelines/start-pipeline.ts';
import {
  type ActionContext,
  connect,
  EXIT,
  plain,
  resolveJobId,
  resolvePipelineId,
  type Result,
  undoneByInterrupt,
  askUser,
  canAsk,
} from '../../../node/cli/index.ts';
import { checkDaemons } from './check-daemons.ts';
import { confirmPlay, warnIfOutdated } from './confirm-play.ts';
import { canStartJobs, eventPrinter, follow, ignoringHangups, NEEDS_LEVEL } from './follow.ts';
import type { PIPELINE } from './pipeline-commands.ts';
import {
  jobSettingsOf,
  parseVariables,
  readProjectSettings,
  readSourceSettings,
  type ResumeOptions,
  type PipelineRunOptions,
} from './read-settings.ts';
import { forecastResult, formatProblems, listOfPipelines, runResult } from './results.ts';
import {
  changeSettings,
  readStoredSettings,
  type StoredSettings,
  tryStoredSettings,
  unusedSettings,
} from './stored-settings.ts';

/** The stored settings for a run. `failure` is the error that kept them from being read. */
type RunSettings = StoredSettings & { readonly failure?: ClientError };

export const pipeline: Action<typeof PIPELINE> = {
  async run(given, _, options) {
    using context = ignoringHangups(given);
    const images = options.images === false ? 'ignore' : 'use';
    const settings = await (options.dryRun ? tryStoredSettings(context, options) : settingsForRun(context, options));
    const described = await readProjectSettings(context, options, settings.stored);
    const confirmProtected = canAsk(context) && !options.dryRun ? askingForProtection(context) : undefined;
    await using project = await openProject({ ...described, images, confirmProtected }, context.env);
    let planned: PlannedRun;
    try {
      planned = await planRun(project, { jobs: options.job, alone: options.alone, play: options.play });
    } catch (error) {
      const errors = configProblems(error);
      const note = formatProblems(errors, otherWarnings(project, settings));
      return { value: { pipeline: null, errors }, note, exitCode: EXIT.failed };
    }
    return await runPlanned(context, project, planned, settings, options);
  },
  async check(context, _, options) {
    const settings = await tryStoredSettings(context, options);
    await using project = await openProject(await readProjectSettings(context, options, settings.stored), context.env);
    const { jobs, errors, ...found } = await checkProject(project);
    const warnings = [...(await checkDaemons(context, options, found.warnings)), ...otherWarnings(project, settings)];
    const valid = errors.length === 0;
    await context.print({ note: formatProblems(errors, warnings) });
    return {
      value: { valid, errors, warnings },
      text: valid ? `the configuration is valid: ${formatCount(jobs, 'job')}` : undefined,
      exitCode: valid ? EXIT.done : EXIT.failed,
    };
  },
  async play(context, { job: name, id }, options) {
    const variables = parseVariables(options.variable);
    const run = await openRun(context, id, options);
    const jobs = playableJobs(run.state(), name);
    await warnIfOutdated(context, run, jobs);
    await confirmPlay(context, name, jobs, options);
    return await continueRun(context, run, [name], options, async (active) => {
      const body = { job: name, variables: Object.fromEntries(variables.map(({ key, value }) => [key, value])) };
      if ((await run.client.pipelines.play(run.group.id, body).catch(nullIfNeedsUpgrade)) !== null) return 'cluster';
      await playJobs(active, name, variables);
      return 'command';
    });
  },
  async retry(context, { job, id }, options) {
    const isOnlyOperand = id === undefined && job !== undefined;
    const namesPipeline = isOnlyOperand && (await meansPipeline(connect(context, options), job, options.directory));
    const name = namesPipeline ? undefined : job;
    const which = namesPipeline ? job : id;
    const run = await openRun(context, which, options);
    const jobs = name === undefined ? undefined : [name];
    // The request is checked here first, because the node's refusal is the same for a wrong name and a wrong state.
    const { decisions } = decideRetry(run, jobs ?? null, await readClusterLevel(run.client), Date.now());
    // The retry resets failed manual jobs, such as a deployment, so that they wait to be played again. They are still
    // required to succeed, because the command would otherwise exit with 0.
    const blocking = resetJobs(run.state(), run.state(decisions)).filter(({ optional }) => !optional);
    const due = dueJobs(run.state(decisions), run.record.played).map((located) => located.job);
    await warnIfOutdated(context, run, due);
    return await continueRun(context, run, jobs ?? blocking.map(fullName), options, async () => {
      await atLevel3('pipeline retry', run.client.pipelines.retry(run.group.id, { jobs }));
      return 'cluster';
    });
  },
  async resume(context, { id }, options) {
    const run = await openRun(context, id, options);
    return await continueRun(context, run, [], options, () => handOver(run));
  },
  async list(context, _, { project, repository, ref, commit, status, startedBy, limit, ...options }) {
    const client = connect(context, options);
    const job = startedBy === undefined ? undefined : await resolveJobId(client, startedBy);
    const query = { project, repository, ref, commit, status: status && [...status], job, limit };
    return listOfPipelines(await atLevel3('pipeline list', client.pipelines.list(query)));
  },
  async show(context, { id }, options) {
    return statusResult(await openRun(context, id, options));
  },
  async cancel(context, { id }, options) {
    const client = connect(context, options);
    const found = await pipelineIdOf(client, id, options.directory);
    const run = await cancelPipeline(client, found);
    if (run !== null) return statusResult(run);
    const { status } = await client.pipelines.get(found);
    return { value: { pipeline: { id: found, status } }, text: `pipeline ${found}: ${status}` };
  },
  settings(context, _, options) {
    const changed = changeSettings(context, options);
    // For the settings of later levels, the cluster's own message names the right one.
    const { allowHost, unsetHost, protectedBy, notify, unsetNotify } = options;
    return (allowHost ?? unsetHost ?? protectedBy ?? notify ?? unsetNotify)
      ? changed
      : atLevel3('pipeline settings', changed);
  },
};

/**
 * Reads the stored settings, and returns a failure instead of throwing it. An invalid configuration is thus reported
 * even if no cluster answers. If the configuration is valid, `runPlanned` throws the failure.
 */
async function settingsForRun(context: ActionContext, options: PipelineRunOptions): Promise<RunSettings> {
  try {
    return await readStoredSettings(connect(context, options), options);
  } catch (error) {
    if (!isClientError(error)) throw error;
    return { stored: null, warnings: [unusedSettings(error.message)], failure: error };
  }
}

function askingForProtection(context: ActionContext): OpenProjectOptions['confirmProtected'] {
  return (changes, keys) =>
    askUser(context, `This run has ${changes}. Give it the protected variables ${plain(keys.join(', '))}?`);
}

function adviceOnWithheld({ localChanges }: Project, { stored }: StoredSettings): string {
  if (stored?.protectedBy === 'forge') return 'to use them, push to a protected ref of a connected repository';
  // The variable would also skip the question about local changes.
  if (localChanges !== null) return 'to use them, run a pushed commit of a protected ref';
  return 'if it should, add --variable CI_COMMIT_REF_PROTECTED=true';
}

/** Returns the warnings that have no position in the configuration. */
function otherWarnings(project: Project, settings: StoredSettings): StoredSettings['warnings'] {
  return [...project.takeWarnings().map((message) => ({ message })), ...settings.warnings];
}

async function runPlanned(
  context: ActionContext,
  project: Project,
  planned: PlannedRun,
  settings: RunSettings,
  options: PipelineRunOptions,
): Promise<Result | number> {
  // The failure is thrown first, because without the stored variables even the result "no pipeline" may be wrong.
  if (settings.failure !== undefined) throw settings.failure;
  const { plan, played } = planned;
  const forecast = options.dryRun ? await forecastRun(project.request, planned) : null;
  const found = distinctProblems([...planned.warnings, ...(forecast?.warnings ?? [])]);
  const warnings = [...(await checkDaemons(context, options, found)), ...otherWarnings(project, settings)];
  await context.print({ note: formatProblems([], warnings) });
  if (project.withheld.length > 0) {
    const message = `this ref does not get the protected variables ${[...new Set(project.withheld)].join(', ')}`;
    warnings.push({ message });
    const next = adviceOnWithheld(project, settings);
    await context.print({ note: `quorate: ${plain(message)}\n  next: ${next}` });
  }
  if (forecast !== null || plan === null) {
    const result = forecastResult(forecast?.pipeline ?? null, planned, warnings);
    if (options.failIfEmpty) return { ...result, exitCode: EXIT.failed };
    // With --detach, scripts read standard output as the id of a pipeline, so the text goes into a note.
    return options.detach ? { value: result.value, note: plain(`no pipeline: ${planned.reason}`) } : result;
  }
  if (project.localChanges !== null && (await project.checkout.snapshot()) !== null)
    await context.print({ note: `quorate: this run has local changes: ${project.localChanges}` });
  const client = connect(context, options);
  const { awaitedBy: job } = options.detach ? {} : await awaitedByField(client, context.env);
  const request = {
    plan,
    played,
    settings: jobSettingsOf(options, settings.stored),
    job,
    detached: options.detach || undefined,
  };
  if (options.artifacts !== undefined) await claimResultsFolder(options.artifacts);
  const started = await undoneByInterrupt(context, 'the start of the pipeline was cancelled', (signal) =>
    startPipeline(client, project, request, { signal, onEvent: eventPrinter(context, warnings) }),
  );
  const { run } = started;
  const code = await follow(
    context,
    { ...started, before: run.state(), required: options.job ?? [], warnings },
    options,
  );
  const hasRunJob = allJobs(run.state()).some(({ planned, view }) => planned.kind === 'script' && view !== null);
  if (code !== EXIT.done || hasRunJob || !options.failIfEmpty) return code;
  return { note: 'quorate: no job has run', exitCode: EXIT.failed };
}

/**
 * Changes an existing pipeline and then follows it.
 * @param change plays, retries or resumes the pipeline, and returns who advances it from then on
 */
async function continueRun(
  given: ActionContext,
  run: StoredRun,
  required: readonly string[],
  options: ResumeOptions,
  change: (active: ActivePipeline) => Promise<PipelineAdvancer>,
): Promise<number> {
  using context = ignoringHangups(given);
  if (options.artifacts !== undefined) await claimResultsFolder(options.artifacts);
  const { stored } = await readStoredSettings(run.client, { project: run.group.project });
  const sources = await readSourceSettings(context, options, stored);
  await using active = await activatePipeline(run, { ...sources, directory: options.directory ?? '.' }, context.env);
  const before = run.state();
  const controller = await change(active);
  const hasSources = (options.variablesFile ?? options.allowInclude ?? options.includeProject) !== undefined;
  if (options.detach && hasSources && canStartJobs(context, options)) {
    await run.reload();
    await startDueChildren(active);
  }
  return await follow(context, { run, starter: active.starter, controller, before, required, warnings: [] }, options);
}

async function statusResult(run: StoredRun): Promise<Result> {
  const summary = await findSummary(run.client, run.group.id);
  return runResult(run, { controller: summary === null ? 'command' : 'cluster', problem: summary?.problem, summary });
}

/**
 * Awaits a request that needs level 3.
 * @throws Rejection `needsUpgrade`, with a message that names the command
 */
function atLevel3<Answer>(command: string, request: Promise<Answer>): Promise<Answer> {
  return request.catch((error: unknown) => {
    throw needsUpgrade(error) ? new Rejection('needsUpgrade', `${command} ${NEEDS_LEVEL}`) : error;
  });
}

async function openRun(
  context: ActionContext,
  id: string | undefined,
  options: ConnectionFlagValues & Pick<ResumeOptions, 'directory'>,
): Promise<StoredRun> {
  const client = connect(context, options);
  return StoredRun.open(client, await pipelineIdOf(client, id, options.directory));
}

/**
 * Returns whether the only operand of `retry` names a pipeline instead of a job. A number or short id does, unless the
 * last pipeline of the working copy has a job of that name.
 */
async function meansPipeline(client: QuorateClient, text: string, directory = '.'): Promise<boolean> {
  if (isGroupId(text)) return true;
  if (parsePipelineNumber(text) === null && !isUuidEnd(text)) return false;
  const last = await findLastPipeline(client, directory);
  return last === null || !allJobs((await StoredRun.open(client, last)).state()).some((job) => isNamed(job, text));
}

/**
 * Resolves the number or id of a pipeline. A number without a project is refused if its pipeline is not in the project
 * that this working copy last used, because the user is unlikely to mean a pipeline of another project.
 */
async function resolveInWorkingCopy(client: QuorateClient, text: string, directory: string): Promise<string> {
  const id = await resolvePipelineId(client, text);
  const typed = parsePipelineNumber(text);
  if (typed === null || typed.project !== undefined) return id;
  const [found, last] = await Promise.all([findSummary(client, id), findLastPipeline(client, directory)]);
  if (last === null || found?.number !== typed.number) return id;
  const { project } = await client.groups.get(last);
  if (project === found.project) return id;
  throw new UsageError(
    `this working copy last used the project ${project}, which has no pipeline ${typed.number}`,
    `if you mean ${pipelineName(found)}, write that`,
    'ambiguous',
  );
}

async function pipelineIdOf(client: QuorateClient, id: string | undefined, directory = '.'): Promise<string> {
  if (id !== undefined) return resolveInWorkingCopy(client, id, directory);
  const last = await findLastPipeline(client, directory);
  if (last !== null) return last;
  throw new UsageError(
    'no pipeline was started in this working copy recently',
    'specify its id, or its folder with -C; see quorate pipeline list',
  );
}
