import type { JobSpec } from '../../../../src/api/fields/job-spec.ts';
import { isFinalView } from '../../../../src/api/views/views.ts';
import { assert, Rejection } from '../../../../src/base/errors.ts';
import { FEATURES, levelHas } from '../../../../src/base/features.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import { parseName } from '../../../../src/content/cas/digest.ts';
import { deploymentOf } from '../../../../src/jobs/debug-copy.ts';
import { isolationLabel } from '../../../../src/jobs/isolation.ts';
import { FOLDERS } from '../../rules/job/ci-job.ts';
import { type GivenVariables, Variables, type CiVariable } from '../../rules/job/variables.ts';
import { StoredFolder } from '../../../../node/client/stored-folder.ts';
import type { RepositoryFiles } from '../config/config.ts';
import { formatProblem, InvalidConfig } from '../config/problem.ts';
import { isReleaseWarning } from '../plan/support.ts';
import { lookupIn, rootFor } from '../plan/job-checkout.ts';
import type { PlannedJob, ScriptJob, TriggerJob } from '../plan/plan.ts';
import { variablesOfSettings } from '../variables/project-variables.ts';
import { withRegistry } from '../variables/registry-variables.ts';
import { type ArtifactProducer, depthsOf } from './artifact-times.ts';
import { describesEvent } from '../project/event-variables.ts';
import { readCalledScripts } from './called-scripts.ts';
import { codeOf, listedFilesOf } from './job-inputs.ts';
import { generatorsOf, planChild } from './child-pipeline.ts';
import { DeploymentOrder, releasedGroupAbove } from './deployment-order.ts';
import { throwIfArtifactsGone, throwIfSourcesGone } from './gone-content.ts';
import { readDotenv, readGeneratedConfig } from './job-outputs.ts';
import {
  declaresSize,
  failureSpec,
  findProblemOfNames,
  type SubmissionChoices,
  scriptSpec,
  type PipelineJobStart,
  triggerSpec,
} from './job-spec.ts';
import { allJobs, allPipelines, fullName, type PipelineJobState, type PipelineState } from './pipeline-state.ts';
import { type RunRecord, storeRecord } from './record.ts';
import { type LocalSources, NotRecorded } from './recorded-sources.ts';
import type { StoredRun } from './stored-run.ts';

/** A pipeline whose jobs this process can start. */
export interface ActivePipeline {
  readonly run: StoredRun;
  readonly starter: JobStarter;
}

type Due<Job extends PlannedJob> = PipelineJobStart<Job> & Pick<PipelineJobState, 'generation'>;

/** Matches the variables that decide which sources a job gets. */
const SETTING_OF_SOURCES = /^GIT_(?:STRATEGY|DEPTH|CHECKOUT|LFS_SKIP_SMUDGE|SUBMODULE_\w+|\w+_FLAGS)$/;
const NO_RUNNER_ADVICE = 'see --no-images and --wait-for-runners';

/** Submits the jobs of a run. Submitting is idempotent. */
export class JobStarter {
  readonly #run: StoredRun;
  readonly #local: LocalSources;
  /**
   * The access that jobs ask for. It becomes undefined if the token does not allow jobs with access to their project,
   * so that they run without it.
   */
  #access: SubmissionChoices['access'] = 'project';
  readonly #extra: Pick<JobSpec, 'awaitedBy'>;
  #level: number;
  /** The variables of dotenv reports, by the id and the attempt of the job that has reported them. */
  readonly #dotenv = new Map<string, readonly CiVariable[]>();
  /** The trees of the sources by their digests, which remember the folders that they have read. */
  readonly #trees = new Map<string, StoredFolder>();

  /**
   * @param extra further fields for the jobs that run a script
   * @param level the level of the cluster, if it is known; otherwise refusals reveal it
   */
  constructor(
    run: StoredRun,
    local: LocalSources,
    extra: Pick<JobSpec, 'awaitedBy'> = {},
    level: number = FEATURES['spec.buildsFolder'],
  ) {
    this.#level = level;
    this.#extra = extra;
    this.#run = run;
    this.#local = local;
  }

  /**
   * Submits a job. If the job itself is the reason why it cannot start, submits a placeholder that fails instead.
   * @param manual the variables of the user who plays the job
   */
  async start(
    pipeline: PipelineState,
    { planned: job, path, generation, playedWith }: PipelineJobState,
    manual: readonly CiVariable[] = playedWith ?? [],
  ): Promise<void> {
    // The registry's variables are set again, because the plan may have been made before the project was known.
    const stored = withRegistry(pipeline.variables, this.#run.group.project);
    const project = await this.#projectVariables(stored);
    const given = { ...stored, project, pipeline: [...stored.pipeline, ...manual] };
    const { group } = this.#run;
    // A child can have local changes that its run lacks.
    const record = { ...this.#run.record, localChanges: pipeline.localChanges ?? this.#run.record.localChanges };
    const pipelineUrl = record.clusterUrl && `${record.clusterUrl}/ui/pipelines/${group.id}`;
    const trigger = path.length > 1 ? this.#run.submittedJob(path.slice(0, -1)) : null;
    const environmentAbove = trigger === null ? undefined : deploymentOf(trigger.spec);
    const releasedGroup = releasedGroupAbove(this.#run, path);
    const common = { run: record, job, path, generation, given, pipelineUrl, environmentAbove, releasedGroup };
    try {
      // Nobody reads the warnings of a connected repository.
      const problem = record.event === undefined ? null : findProblemOfNames(job);
      if (problem !== null) throw new Rejection('invalidRequest', problem);
      await DeploymentOrder.of(this.#run, { planned: job, path })?.expectLatest();
      const named = new Map(pipeline.jobs.map((state) => [state.planned.name, state]));
      const foreign = job.kind === 'script' ? this.#fromOtherPipelines(job, Variables.ofJob(given, job)) : [];
      const dependencies = [...job.dependencies.flatMap((name) => named.get(name) ?? []), ...foreign];
      const inputs = await this.#inputsFrom(dependencies);
      const root = path.length === 1 && foreign.length === 0 ? pipeline : this.#run.state();
      const earlierSecrets = secretsOf([...dependencies, ...dependenciesOfTriggers(root, path)]);
      const start = {
        ...common,
        ...inputs,
        earlierSecrets,
        producers: producersOf(root),
        repository: job.resourceGroup === null ? undefined : await this.#connectedName(),
        now: Date.now(),
      };
      if (job.kind === 'trigger') await this.#startChild({ ...start, job }, named);
      else {
        const variables = Variables.ofJob(given, job, inputs.dotenv);
        const run = recordFor(common.run, variables);
        const due = { ...start, job, run, calledScripts: await this.#calledScripts(job, variables, run) };
        await this.#startScript({ ...due, usesDeclaredSize: declaresSize(due) && (await this.#usesDeclaredSizes()) });
      }
    } catch (error) {
      const spec = failureSpec(common, `ERROR: the job cannot start: ${reasonOf(error, common.run)}`);
      await this.#run.submit(common, spec);
    }
  }

  async #calledScripts(job: ScriptJob, variables: Variables, { sources }: RunRecord): Promise<readonly string[]> {
    const listed = listedFilesOf(variables);
    if (listed === null) return [];
    const tree = this.#trees.getOrInsertComputed(sources, () => new StoredFolder(this.#run.client, parseName(sources)));
    return await readCalledScripts(codeOf(job), async (path) => {
      if (!listed.at(path, 'file').isSelected) return null;
      const bytes = await tree
        .read(`${FOLDERS.checkout}/${path}`, 'pipelineCalledScriptBytes')
        .catch((error: unknown) =>
          error instanceof Rejection && error.code === 'tooLarge' ? null : throwIfSourcesGone(error),
        );
      return bytes && new TextDecoder().decode(bytes);
    });
  }

  async #connectedName(): Promise<string | undefined> {
    const { client, group, record } = this.#run;
    return record.event === undefined ? undefined : (await client.pipelines.get(group.id)).repository;
  }

  /** Returns the variables of the project. As in GitLab, a job of a connected repository gets the present ones. */
  async #projectVariables({ predefined, project }: GivenVariables): Promise<readonly CiVariable[]> {
    const { client, group, record } = this.#run;
    if (record.event === undefined) return project;
    const isProtected = new Variables(predefined).expand('$CI_COMMIT_REF_PROTECTED') === 'true';
    const isOfFork = record.settings.template.access === 'own';
    const present = variablesOfSettings(await client.pipelines.settings({ project: group.project })).filter(
      (variable) =>
        (isProtected || !variable.protected) && !(isOfFork && variable.private) && !describesEvent(variable),
    );
    // The sources were uploaded for the settings of git at the start.
    const isOfGit = ({ key }: CiVariable): boolean => SETTING_OF_SOURCES.test(key);
    return [...present.filter((variable) => !isOfGit(variable)), ...project.filter(isOfGit)];
  }

  async #usesDeclaredSizes(): Promise<boolean> {
    const { client, group } = this.#run;
    try {
      return (await client.projects.get(group.project)).declaredSizes === 'use';
    } catch (error) {
      // A token that may not read the project's settings gets the default, and the job's log has a warning.
      if (error instanceof ApiError && error.status === 403) return false;
      throw error;
    }
  }

  /**
   * Submits a job with a script, and asks for less after each refusal. A token may not be allowed to read the level of
   * the cluster or its runners, so only refusals show what is possible.
   */
  async #startScript(
    start: Due<ScriptJob>,
    placement: SubmissionChoices = { tags: 'require', level: this.#level },
  ): Promise<void> {
    const access = this.#access;
    const spec = scriptSpec(start, { ...placement, access });
    const hasTags = start.job.tags.length > 0;
    // A size that the job has declared must not move it away from the machines that have its tags.
    const forTags = start.usesDeclaredSize === true ? { ...spec, resources: { cpu: 0 }, limits: undefined } : spec;
    // Nobody reads the warnings of a connected repository, so its job must not leave the machines that it has named.
    const withoutRunner = this.#run.record.event === undefined ? 'ignore' : 'await';
    if (hasTags && placement.tags === 'require' && (await this.#needsStoppedWorker(forTags)))
      return await this.#startScript(start, { ...placement, tags: withoutRunner });
    try {
      await this.#run.submit(start, { ...spec, ...this.#extra });
    } catch (error) {
      if (access !== undefined && forbids(error, 'access')) {
        this.#access = undefined;
        return await this.#startScript(start, placement);
      }
      // The cluster is below level 5. A refusal does not show whether it has level 4, so level 3 is assumed.
      if (needsUpgrade(error) && levelHas(placement.level, 'spec.buildsFolder')) {
        this.#level = FEATURES.pipelines;
        return await this.#startScript(start, { ...placement, level: this.#level });
      }
      if (refusesPatterns(error) && spec.inputs?.only !== undefined)
        return await this.#startScript(start, { ...placement, whyAllFiles: error.message });
      const needsSandbox = spec.reuse !== undefined && spec.image === undefined && spec.reuse.system === undefined;
      if (needsSandbox && (isInfeasible(error) || forbids(error, 'isolation')))
        return await this.#startScript(start, { ...placement, lacksSandbox: true });
      const mayBeCause = withoutRunner === 'await' ? refusesCombination(error) : start.usesDeclaredSize !== true;
      const mayLackTags = refusesConstraint(error) || mayBeCause;
      if (isInfeasible(error) && hasTags && placement.tags === 'require' && mayLackTags)
        return await this.#startScript(start, { ...placement, tags: withoutRunner, lacksSandbox: false });
      const isPrivileged = spec.services?.some(({ privileged }) => privileged) === true;
      // Retry without privileges, because many configurations give the service docker:dind to jobs that do not use it.
      if (isPrivileged && (forbids(error, 'services') || isInfeasible(error) || needsUpgrade(error)))
        return await this.#startScript(start, { ...placement, tags: 'require', whyUnprivileged: error.message });
      if (needsUpgrade(error) && levelHas(placement.level, 'pipelines'))
        return await this.#startScript(start, { ...placement, level: FEATURES.pipelines - 1 });
      if (!isInfeasible(error) || !hasTags) throw error;
      throw new Rejection(
        'infeasible',
        `with the tags ${start.job.tags.join(', ')}: ${error.message}; ${NO_RUNNER_ADVICE}`,
      );
    }
  }

  /**
   * Returns whether the cluster would accept a job only for a worker that has just stopped. That worker may never
   * return, so it does not count for tags. A privileged one does, as at every level.
   */
  async #needsStoppedWorker(spec: JobSpec): Promise<boolean> {
    if (spec.infeasible !== 'refuse') return false;
    const { client, group } = this.#run;
    try {
      const body = { ...spec, project: group.project };
      const { needsRestart, restarting = [] } = await client.call('POST /v1/capacity', { body, repeat: 'always' });
      const offersPrivileges = restarting.some(({ labels }) => isolationLabel('privileged') in labels);
      return needsRestart === true && !offersPrivileges;
    } catch (error) {
      // The submission gets the same refusal, unless the node is only too old for this question.
      if (error instanceof ApiError) return false;
      throw error;
    }
  }

  async #startChild(start: Due<TriggerJob>, jobs: ReadonlyMap<string, PipelineJobState>): Promise<void> {
    const { client, record, group } = this.#run;
    const { plan, variables, warnings } = await planChild(start, {
      repository: await uploadedRepository(this.#run),
      others: this.#local.others,
      known: this.#local.variables,
      refusesUnknownParts: record.event !== undefined,
      onUnknownValue: this.#local.onUnknownValue,
      changes: async (ref) => (ref === null ? record.changes : this.#local.changesSince(ref)),
      readArtifact(job, path) {
        const view = jobs.get(job)?.view ?? null;
        return readGeneratedConfig(client, view, path).catch(throwIfArtifactsGone(view));
      },
    });
    // The children that are known at the start were checked then, but a generated one was not.
    const release = record.event === undefined ? undefined : warnings.map(formatProblem).find(isReleaseWarning);
    if (release !== undefined) throw new Rejection('invalidRequest', release);
    const localChanges = this.#local.hasLocalProjects ? true : start.run.localChanges;
    // The child inherits `skipsEarly`, because its run may have begun below cluster level 5, which lacks that rule.
    const child = { plan: { ...plan, skipsEarly: record.plan.skipsEarly }, variables, localChanges };
    await this.#run.submit(start, triggerSpec(start, await storeRecord(client, group.project, child)));
  }

  #fromOtherPipelines({ pipelineNeeds }: ScriptJob, variables: Variables): readonly PipelineJobState[] {
    return pipelineNeeds.flatMap((need) => {
      const id = variables.expand(need.pipeline);
      const name = variables.expand(need.job);
      const found = allPipelines(this.#run.state())
        .find((pipeline) => new Variables(pipeline.variables.predefined).expand('$CI_PIPELINE_ID') === id)
        ?.jobs.find(({ planned, status }) => planned.name === name && status === 'success');
      if (found !== undefined) return [found];
      if (need.optional) return [];
      throw new Rejection('notFound', `needs: the pipeline ${id} has no job ${name} that has succeeded`);
    });
  }

  async #inputsFrom(
    dependencies: readonly PipelineJobState[],
  ): Promise<Pick<PipelineJobStart, 'artifactsFrom' | 'dotenv'>> {
    const artifactsFrom = new Set<string>();
    const dotenv: CiVariable[] = [];
    for (const { planned, view } of dependencies) {
      if (planned.kind !== 'script' || view === null || !isFinalView(view)) continue;
      if (planned.artifacts !== null) artifactsFrom.add(view.id);
      if (planned.reports['dotenv'] === undefined) continue;
      const key = `${view.id} ${view.attempts.length}`;
      const reported =
        this.#dotenv.get(key) ?? (await readDotenv(this.#run.client, view).catch(throwIfArtifactsGone(view)));
      this.#dotenv.set(key, reported);
      dotenv.push(...reported);
    }
    return { artifactsFrom: [...artifactsFrom], dotenv };
  }
}

/** Returns the secrets of those jobs that pass on artifacts or variables, and thereby perhaps their values. */
function secretsOf(jobs: readonly PipelineJobState[]): ReadonlySet<string> {
  const passesOn = ({ planned }: PipelineJobState): boolean =>
    planned.kind === 'script' && (planned.artifacts !== null || planned.reports['dotenv'] !== undefined);
  return new Set(jobs.filter(passesOn).flatMap(({ view }) => view?.spec.secrets ?? []));
}

/** Returns the jobs whose variables or generated configuration reach a job through the trigger jobs above it. */
function dependenciesOfTriggers({ jobs }: PipelineState, [name, ...below]: readonly string[]): PipelineJobState[] {
  const trigger = jobs.find(({ planned }) => planned.name === name);
  if (!trigger?.child || below.length === 0) return [];
  const names = [...trigger.planned.dependencies, ...generatorsOf(trigger.planned)];
  const own = jobs.filter(({ planned }) => names.includes(planned.name));
  return [...own, ...dependenciesOfTriggers(trigger.child, below)];
}

/** Returns the jobs of a run that have ended and have artifacts or caches, by their ids. */
function producersOf(root: PipelineState): ReadonlyMap<string, ArtifactProducer> {
  const producers = new Map<string, ArtifactProducer>();
  let depths: ReadonlyMap<string, number> | undefined;
  const jobs = allJobs(root);
  const manual = jobs.filter(({ planned }) => planned.when === 'manual');
  for (const job of jobs) {
    const { view, planned } = job;
    if (planned.kind !== 'script' || view === null || view.finalAt === null) continue;
    if (planned.artifacts === null && planned.caches.length === 0) continue;
    const isSelfOrTrigger = ({ path }: PipelineJobState): boolean => path.every((name, at) => name === job.path[at]);
    // The depths know nothing of what a job needs from another pipeline.
    const isOutOfTurn = job.generation > 0 || planned.pipelineNeeds.length > 0 || manual.some(isSelfOrTrigger);
    depths ??= depthsOf(root);
    producers.set(view.id, {
      depth: depths.get(fullName(job)) ?? 0,
      endedAt: Date.parse(view.finalAt),
      outOfTurnAt: isOutOfTurn ? Date.parse(view.submittedAt) + planned.startInMs : null,
      isReused: view.reuse?.state === 'hit',
      listsModes: view.spec.outputs?.includes(FOLDERS.modes) === true,
    });
  }
  return producers;
}

/** Returns the files of the project as they were uploaded. The working copy may have changed since. */
export async function uploadedRepository({ client, record }: StoredRun): Promise<RepositoryFiles> {
  const folder = await StoredFolder.open(client, parseName(record.sources), FOLDERS.checkout).catch(throwIfSourcesGone);
  assert(folder !== null, 'the sources have the folder of the project');
  let paths: readonly string[] | undefined;
  return {
    paths: async () =>
      (paths ??= (await folder.paths().catch(throwIfSourcesGone)).filter((path) => !path.startsWith('.git/'))),
    read: (path) => folder.read(path, 'blobBytes').catch(throwIfSourcesGone),
  };
}

/**
 * Returns the record with the sources that a job with these variables gets.
 * @throws Rejection
 */
function recordFor(record: RunRecord, variables: Variables): RunRecord {
  const root = record.checkouts && rootFor(record.checkouts, lookupIn(variables));
  return { ...record, sources: root ?? record.sources };
}

/** Returns whether the cluster is too old for a spec. A node of version 0.2 refuses newer fields as unknown. */
function needsUpgrade(error: unknown): error is Error {
  return error instanceof ApiError && (error.code === 'needsUpgrade' || error.code === 'unknownField');
}

function forbids(error: unknown, field: keyof JobSpec): error is ApiError {
  return error instanceof ApiError && error.code === 'forbidden' && error.problem.field === field;
}

function forbidsSecret(error: unknown): error is ApiError {
  return (
    error instanceof ApiError && error.code === 'forbidden' && error.problem.field?.startsWith('secrets[') === true
  );
}

function refusesPatterns(error: unknown): error is ApiError {
  return error instanceof ApiError && error.code === 'invalidRequest' && error.problem.field === 'inputs.only';
}

function refusesConstraint(error: unknown): boolean {
  return error instanceof ApiError && error.problem.field?.startsWith('constraints[') === true;
}

/** Whether each demand of a job is met by some runner, but all of them by none. */
function refusesCombination(error: unknown): boolean {
  return isInfeasible(error) && !error.problem.field;
}

function isInfeasible(error: unknown): error is ApiError {
  return error instanceof ApiError && error.code === 'infeasible';
}

/**
 * Returns the reason why a job cannot start.
 * @throws the error if the job is not its cause, so that a retry or another token may succeed
 */
function reasonOf(error: unknown, { secrets, event }: RunRecord): string {
  // The pipeline of a connected repository has no working copy from which a user could resume it.
  if (error instanceof NotRecorded && event !== undefined) return error.message;
  // The pipeline's own secrets can be gone: below cluster level 3 they are deleted when it ends, and a cluster that was
  // restored from a backup cannot decrypt them.
  if (
    error instanceof ApiError &&
    error.code === 'unknownSecret' &&
    secrets.some((name) => error.message.includes(name))
  )
    return 'the private variables of the pipeline are no longer stored; start a new pipeline';
  if (isInfeasible(error)) return `${error.message}; ${NO_RUNNER_ADVICE}`;
  if (error instanceof Rejection || error instanceof InvalidConfig) return error.message;
  if (needsUpgrade(error)) return error.message;
  // The field `secrets` means that the job that started the pipeline may not use a stored variable, which is final.
  // A refusal by a token's limits names `secrets[N]` instead.
  if (forbids(error, 'secrets')) return error.message;
  // The ref of the pipeline has lost its protection.
  if (forbids(error, 'labels')) return error.message;
  // Resuming cannot lift the limits of a repository's connection, so the job fails and can be retried.
  if (event !== undefined && (forbids(error, 'image') || forbidsSecret(error))) return error.message;
  if (error instanceof ApiError && [400, 404, 410, 413, 422].includes(error.status)) return error.message;
  throw error;
}
