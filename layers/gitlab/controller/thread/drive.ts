import { addAbortListener } from 'node:events';
import { Rejection } from '../../../../src/base/errors.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import { levelHas } from '../../../../src/base/features.ts';
import { noRoomProblem } from '../../rules/pipelines/pipeline.ts';
import { secretLocationOf } from '../../rules/job/stored-values.ts';
import type { CiVariable } from '../../rules/job/variables.ts';
import { retryRequest } from '../../../../node/client/retry-request.ts';
import { download } from '../../pipelines/project/download.ts';
import { advance, observe } from '../../pipelines/run/advance.ts';
import { JobStarter } from '../../pipelines/run/job-starter.ts';
import { needsUserProblem } from '../../pipelines/run/pipeline-event.ts';
import {
  allJobs,
  fullName,
  isPlayable,
  type LocatedJob,
  type PipelineState,
} from '../../pipelines/run/pipeline-state.ts';
import type { RunRecord } from '../../pipelines/run/record.ts';
import { type LocalSources, NotRecorded, recordedSourcesOf } from '../../pipelines/run/recorded-sources.ts';
import type { Status } from '../../pipelines/run/status.ts';
import { StoredRun } from '../../pipelines/run/stored-run.ts';
import type { ChildSecretsAndHosts, DriveTask, NodeCalls, DriveProgress } from './calls.ts';
import { JUnitRecorder } from './junit-reports.ts';

/** The delay before a submission is retried while the project is over its quota. */
const QUOTA_PAUSE_MS = 2_000;

interface DriveDependencies {
  readonly node: NodeCalls;
  readonly client: QuorateClient;
  readonly env: NodeJS.ProcessEnv;
}

type DriveOptions = DriveTask & { readonly id: string; readonly signal: AbortSignal };

/** Advances one pipeline. It follows no event stream: the main thread names the jobs that have changed. */
export class Drive {
  readonly #dependencies: DriveDependencies;
  readonly #options: DriveOptions;
  readonly #reports: JUnitRecorder;
  /** The log index of the last change, by the id of the job. The key null stands for the group. */
  #changed = new Map<string | null, number>();
  #wake = Promise.withResolvers<void>();
  #asOf: number;
  /** Why the pipeline's project accepts no job, or null. It is cleared before the next try. */
  #overQuota: string | null = null;
  /** Why only the user's machine can start a trigger job, by the job's full name. */
  readonly #needsUser = new Map<string, string>();

  constructor(dependencies: DriveDependencies, options: DriveOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
    this.#asOf = options.index;
    this.#reports = new JUnitRecorder(dependencies.client, {
      signal: options.signal,
      secretsOf: (names, since) => dependencies.node.jobSecrets(options.number, names, since),
      onFailure: (job, reason) => void dependencies.node.warn(options.number, job, reason),
    });
  }

  changed(job: string | null, index: number): void {
    this.#changed.set(job, index);
    this.#wake.resolve();
  }

  async run(): Promise<DriveProgress> {
    const { id, signal } = this.#options;
    using _ = addAbortListener(signal, () => this.#wake.resolve());
    const run = await retryRequest(() => StoredRun.open(this.#dependencies.client, id), signal);
    if (this.#options.observes !== undefined)
      return this.#progressOf(await observe({ run, changes: (state) => this.#nextChanges(state) }));
    const starter = await this.#starterFor(run);
    const last = await advance({
      run,
      start: (due) => this.#start(starter, due),
      changes: (state) => this.#nextChanges(state),
    });
    this.#recordReports(last);
    await this.#reports.finished();
    return this.#progressOf(last);
  }

  async #starterFor(run: StoredRun): Promise<JobStarter> {
    const { node, env } = this.#dependencies;
    const { number, job, level, signal } = this.#options;
    const hasChildren = run.record.plan.jobs.some(({ kind }) => kind === 'trigger');
    const sources = hasChildren ? await node.childSources(number) : { secrets: new Map(), hosts: [] };
    return new JobStarter(
      run,
      clusterSources(run.record, sources, { env, signal }),
      job === null || run.record.detached === true ? {} : { awaitedBy: job },
      level,
    );
  }

  async #start(starter: JobStarter, { pipeline, job }: LocatedJob): Promise<'postponed' | void> {
    this.#options.signal.throwIfAborted();
    const name = fullName(job);
    if (this.#overQuota !== null || this.#needsUser.has(name)) return 'postponed';
    try {
      return await starter.start(pipeline, job);
    } catch (error) {
      if (error instanceof NotRecorded) this.#needsUser.set(name, needsUserProblem(this.#options.id, name, error.what));
      else if (isOverQuota(error)) this.#overQuota ??= noRoomProblem(error.message);
      else throw error;
      return 'postponed';
    }
  }

  async #nextChanges(state: PipelineState): Promise<readonly string[] | 'all'> {
    const { node } = this.#dependencies;
    const { number, observes, signal } = this.#options;
    // Reports are recorded only here, after the jobs that were due have been submitted.
    if (observes === undefined) this.#recordReports(state);
    void node.progress(number, { ...this.#progressOf(state), ...observes });
    const wake = this.#wake;
    // The task counts as waiting only once its reports are recorded, because parsing a report can end the thread too.
    void this.#reports.settled().then(() => (wake === this.#wake ? node.activity(number, 'waiting') : undefined));
    const timer = this.#overQuota === null ? undefined : setTimeout(this.#wake.resolve, QUOTA_PAUSE_MS);
    if (!signal.aborted) await this.#wake.promise;
    clearTimeout(timer);
    signal.throwIfAborted();
    void node.activity(number, 'working');
    const changed = this.#changed;
    this.#changed = new Map();
    this.#wake = Promise.withResolvers();
    this.#overQuota = null;
    for (const index of changed.values()) this.#asOf = Math.max(this.#asOf, index);
    if (changed.has(null)) return 'all';
    const known = new Map(
      allJobs(state).flatMap(({ view }) => (view === null ? [] : [[view.id, view.index] as const])),
    );
    return [...changed].flatMap(([id, index]) => (id !== null && index > (known.get(id) ?? 0) ? [id] : []));
  }

  /** Records the JUnit reports, unless they are those of a fork, which must not change the history of tests. */
  #recordReports(state: PipelineState): void {
    if (!this.#options.isOfFork) this.#reports.record(state);
  }

  #progressOf(state: PipelineState): DriveProgress {
    const jobs = allJobs(state);
    const counts: Partial<Record<Status, number>> = {};
    for (const { status } of jobs) counts[status] = (counts[status] ?? 0) + 1;
    const [needsUser = null] = jobs.flatMap((job) =>
      job.status === 'ready' || isPlayable(job) ? (this.#needsUser.get(fullName(job)) ?? []) : [],
    );
    const problem = this.#overQuota ?? needsUser;
    // Check the counts too, because `state.status` ignores child pipelines that no trigger job waits for.
    const isActive = problem !== null || counts.running !== undefined || counts.ready !== undefined;
    // A trigger job that may fail allows that for the jobs of its child too.
    const optional = jobs
      .filter((job) => job.optional)
      .flatMap((job) => [job, ...(job.child ? allJobs(job.child) : [])]);
    const allowedFailures = new Set(optional.filter(({ status }) => status === 'failed')).size;
    const isCounted = allowedFailures > 0 && levelHas(this.#options.level, 'repositories');
    const progress = { counts, ...(isCounted && { allowedFailures }), problem, asOf: this.#asOf };
    if (isActive || state.status === 'ready') return { status: 'running', ...progress };
    return { status: state.status === 'blocked' ? 'manual' : state.status, ...progress };
  }
}

function isOverQuota(error: unknown): error is ApiError {
  return error instanceof ApiError && (error.code === 'queueFull' || error.code === 'storageFull');
}

/**
 * Returns the sources that child pipelines get at a node: what was recorded with the pipeline, the values of its
 * private variables, and remote files from the hosts that its project allows. They never get a folder of the node, nor
 * git, which would use the node's credentials. Everything else throws `NotRecorded`.
 */
export function clusterSources(
  record: Pick<RunRecord, 'recorded' | 'secrets' | 'variables'>,
  { secrets, hosts }: ChildSecretsAndHosts,
  fetching: { readonly env: NodeJS.ProcessEnv; readonly signal: AbortSignal },
): LocalSources {
  const recorded = recordedSourcesOf(record);
  const allowed = new Set(hosts.map((host) => host.toLowerCase()));
  const fetchRemote = async (url: string, missing: NotRecorded): Promise<Uint8Array> => {
    const refusal = new Rejection('forbidden', 'the host is not allowed');
    const check = ({ host, hostname }: URL): void => {
      if (!allowed.has(host) && !allowed.has(hostname)) throw refusal;
    };
    return await download(url, { check, ...fetching }).catch((error: unknown) => {
      // An interrupted download must not fail the trigger job.
      throw error === refusal || fetching.signal.aborted ? missing : error;
    });
  };
  const remote = (url: string): Promise<Uint8Array> =>
    recorded.others.remote(url).catch((error: unknown) => {
      if (error instanceof NotRecorded) return fetchRemote(url, error);
      throw error;
    });
  const variables = record.variables.project.flatMap((variable) => revealed(variable, secrets));
  return { ...recorded, others: { ...recorded.others, remote }, variables };
}

function revealed(variable: CiVariable, secrets: ChildSecretsAndHosts['secrets']): readonly CiVariable[] {
  const { stored, ...rest } = variable;
  const { secret, lines } = secretLocationOf(variable);
  const text = secrets.get(secret);
  if (!stored || lines === null || text === undefined) return [];
  const own = text.split('\n').slice(lines.first, lines.first + lines.count);
  return [{ ...rest, value: own.join('\n') }];
}
