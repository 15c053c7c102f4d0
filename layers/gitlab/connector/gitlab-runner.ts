import { type Duty, throwIfRefused } from '../../../node/server/index.ts';
import { SYSTEM } from '../../../src/access/auth.ts';
import { sleep } from '../../../src/async/sleep.ts';
import { TIMED_OUT, withTimeout } from '../../../src/async/with-timeout.ts';
import { backoffMs } from '../../../src/base/backoff.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { JobId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { parseJsonOrNull } from '../../../src/base/parse-json.ts';
import { shorten } from '../../../src/base/text.ts';
import { isRefusal } from '../../../src/base/refusal.ts';
import { type GitlabConnection, gitlabJobKey, jobFactsName } from '../rules/connection.ts';
import { whyInfeasible } from '../../../src/matching/infeasible.ts';
import { demandOverLimit, identify } from '../../../src/state/index.ts';
import type { ReceiveGitlabJobCommand } from '../state/connection-commands.ts';
import { every, type Repeating } from '../../../node/platform/every.ts';
import { newId } from '../../../node/platform/new-id.ts';
import { VERSION } from '../../../node/platform/version.ts';
import { LeaderTasks } from '../controller/leader-tasks.ts';
import { GitlabTables } from '../state/tables.ts';
import type { ConnectorContext } from './connector-context.ts';
import { GitlabClient, GitlabUnavailable } from './gitlab-client.ts';
import { JobCalls, JobGone } from './job-calls.ts';
import { JobReport } from './job-report.ts';
import { hasRoomForJob, usualPlanOf } from './room-for-job.ts';
import { openToken, systemIdOf } from './runner-token.ts';
import { GITLAB_TIMES, type GitlabTimes } from './times.ts';
import { TokenRenewal } from './token-renewal.ts';
import { jobHandle } from './translation/received-job.ts';

/**
 * The features that the cluster announces as a runner. GitLab fails a job that needs a feature which its runner does
 * not name, instead of running it wrongly.
 *
 * `two_phase_job_commit` is absent because it would not save a job whose answer is lost: GitLab's `RegisterJobService`
 * ignores that feature, and marks the job as running before it answers.
 */
const FEATURES = {
  variables: true,
  raw_variables: true,
  image: true,
  image_executor_opts: true,
  services: true,
  service_variables: true,
  service_multiple_aliases: true,
  service_executor_opts: true,
  cache: true,
  fallback_cache_keys: true,
  artifacts: true,
  artifacts_exclude: true,
  upload_multiple_artifacts: true,
  upload_raw_artifacts: true,
  refspecs: true,
  masking: true,
  multi_build_steps: true,
  return_exit_code: true,
  trace_checksum: true,
  trace_size: true,
  cancelable: true,
  cancel_gracefully: true,
};

/**
 * The size limit of a response that describes a job. It exceeds `gitlabJobBytes`, because the cluster must read the
 * token of an oversized job in order to fail that job at GitLab.
 */
const DESCRIPTION_MAX_BYTES = 16 * 1024 * 1024;

/** How long the storing of a received job is retried. GitLab fails jobs of which it hears nothing for an hour. */
const STORE_MS = 30 * 60_000;
/** How long a node that stops waits for the jobs and tokens that it has requested. */
const STOP_MS = 5_000;

/**
 * Makes the cluster a runner of the GitLab servers in its state. The leader asks them for jobs and reports on the jobs
 * that run. All that the leader needs for this is replicated, so the next leader continues.
 */
export class GitlabRunner implements Duty {
  readonly #context: ConnectorContext;
  readonly #times: GitlabTimes;
  /** One task polls each server, and one reports on each job. */
  readonly #tasks: LeaderTasks;
  /** The requests for a job that are under way, with their connections. */
  readonly #requests = new Map<Promise<boolean>, GitlabConnection>();
  readonly #renewals = new Set<Promise<void>>();
  readonly #stopped = new AbortController();
  #timer: Repeating | null = null;

  constructor(context: ConnectorContext, times: GitlabTimes = GITLAB_TIMES) {
    this.#context = context;
    this.#times = times;
    this.#tasks = new LeaderTasks(context, times);
  }

  start(): void {
    this.#timer = every(this.#times.reviewMs, () => this.#review());
  }

  async stop(): Promise<void> {
    this.#timer?.stop();
    this.#timer = null;
    this.#tasks.stop();
    const requests = Promise.allSettled([...this.#requests.keys(), ...this.#renewals]);
    if ((await withTimeout(requests, STOP_MS)) === TIMED_OUT)
      this.#context.logger.warn('stopping during a request to a GitLab server; a job or token in its answer is lost');
    this.#stopped.abort();
  }

  #review(): void {
    if (this.#tasks.leadership() === null) return;
    const { gitlab } = this.#context.replica.state.of(GitlabTables);
    for (const name of gitlab.connections.keys()) this.#tasks.start(name, (signal) => this.#poll(name, signal));
    for (const key of gitlab.jobs.keys()) this.#tasks.start(`job ${key}`, (signal) => this.#report(key, signal));
  }

  async #report(key: string, signal: AbortSignal): Promise<void> {
    const { gitlab } = this.#context.replica.state.of(GitlabTables);
    const job = gitlab.jobs.get(key);
    const connection = gitlab.connections.get(job?.connection ?? '');
    if (job === undefined || connection === undefined) return;
    await new JobReport(this.#context, { connection, job }, { times: this.#times, signal }).run();
  }

  /** Asks a server for jobs, until it is disconnected. */
  async #poll(name: string, signal: AbortSignal): Promise<void> {
    const { replica } = this.#context;
    const renewal = new TokenRenewal(this.#context, { times: this.#times, stopped: this.#stopped.signal });
    for (let failures = 0; ;) {
      signal.throwIfAborted();
      // Requests for jobs wait during a renewal, because the server would refuse the old token.
      await this.#renewIfDue(name, renewal);
      const connection = replica.state.of(GitlabTables).gitlab.connections.get(name);
      if (connection === undefined || connection.closing === true) {
        return await sleep(this.#times.intervalMs, { signal });
      }
      let pauseMs = this.#times.intervalMs;
      try {
        // Confirm the leadership before asking for a job, because a partitioned leader could not store the job.
        await replica.barrier();
        signal.throwIfAborted();
        const room = this.#roomFor(connection);
        const hasReceived = room === 'free' && (await this.#receive(connection));
        // While jobs keep arriving, the next one is requested as soon as there is room.
        if (hasReceived || room === 'full') pauseMs = Math.min(pauseMs, this.#times.reviewMs);
        if (room === 'free') await this.#noteProblem(connection, null);
        failures = 0;
      } catch (error) {
        if (!(error instanceof GitlabUnavailable)) throw error;
        failures += 1;
        await this.#noteProblem(connection, error.message);
        pauseMs = Math.max(
          error.pauseMs,
          backoffMs(failures, { minMs: this.#times.intervalMs, maxMs: this.#times.retryMaxMs }),
        );
      }
      await sleep(pauseMs, { signal });
    }
  }

  async #renewIfDue(name: string, renewal: TokenRenewal): Promise<void> {
    const connection = this.#context.replica.state.of(GitlabTables).gitlab.connections.get(name);
    if (connection === undefined || connection.closing === true) return;
    const step = renewal.advance(connection).finally(() => this.#renewals.delete(step));
    this.#renewals.add(step);
    await step;
  }

  /**
   * Returns whether the cluster has room for another job of a server.
   * @throws GitlabUnavailable if the cluster could never run a job of the server, or may not submit it.
   */
  #roomFor(connection: GitlabConnection): 'free' | 'full' {
    const { name, maxJobs, owner } = connection;
    const { state } = this.#context.replica;
    // The state's clock stands still in an idle cluster, so the wall clock is needed to notice an expired token.
    const now = Math.max(state.cluster?.clock ?? 0, Date.now());
    const identity = identify(state, owner, now);
    if (isRefusal(identity)) {
      throw new GitlabUnavailable(
        `the token that connected it is not valid any more: connect it again (${identity.message})`,
      );
    }
    if (state.of(GitlabTables).gitlab.jobsOf(name).length >= maxJobs) return 'full';
    const plan = usualPlanOf(connection);
    const infeasible =
      whyInfeasible(state.runners.values(), plan, state.pools.values()) ?? demandOverLimit(state, plan);
    if (infeasible !== null) throw new GitlabUnavailable(`no runner could run its jobs: ${infeasible.message}`);
    return hasRoomForJob(state, connection, { now, asking: [...this.#requests.values()] }) ? 'free' : 'full';
  }

  /**
   * Requests a job and tracks the request. The request continues if this node stops leading, because GitLab may already
   * have assigned a job to it.
   */
  #receive(connection: GitlabConnection): Promise<boolean> {
    const request = this.#request(connection).finally(() => this.#requests.delete(request));
    this.#requests.set(request, connection);
    return request;
  }

  /**
   * Asks a server for one job, and stores or refuses it. The request omits `last_update` so that GitLab answers at
   * once. A long poll would reserve capacity that jobs of other servers could use.
   * @returns Whether there was a new job.
   */
  async #request(connection: GitlabConnection): Promise<boolean> {
    const { signal } = this.#stopped;
    const { self, sealer, replica } = this.#context;
    const { name } = connection;
    const token = this.#tokenOf(connection);
    const client = new GitlabClient(connection, this.#times.stallMs);
    const answer = await client.sendJson(
      {
        method: 'POST',
        path: 'jobs/request',
        headers: { 'runner-token': token },
        signal,
        maxBytes: DESCRIPTION_MAX_BYTES,
      },
      {
        token,
        system_id: systemIdOf(self),
        info: {
          name: 'quorate',
          version: VERSION,
          platform: process.platform,
          architecture: process.arch,
          executor: 'quorate',
          shell: 'bash',
          features: FEATURES,
        },
      },
    );
    if (answer.status === 204) return false;
    if (answer.status === 403) {
      const problem = 'it refuses the token of the runner: connect it again with a new one';
      throw new GitlabUnavailable(problem, this.#times.retryMaxMs);
    }
    if (answer.status !== 201) throw new GitlabUnavailable(`it answers with ${answer.status}`);
    const content = answer.body.toString('utf8');
    const handle = jobHandle.safeParse(parseJsonOrNull(content));
    if (!handle.success) throw new GitlabUnavailable('its answer describes no job');
    const { id } = handle.data;
    // GitLab resends a job if it thinks that the job was lost, so ignore a job that is already stored.
    if (replica.state.of(GitlabTables).gitlab.jobs.has(gitlabJobKey({ connection: name, id }))) return false;
    try {
      if (answer.body.length > LIMITS.gitlabJobBytes) {
        const limit = `${LIMITS.gitlabJobBytes} bytes (gitlabJobBytes)`;
        throw new Rejection('tooLarge', `the server describes the job with more than ${limit}`);
      }
      const job = newId() as JobId;
      const sealed = sealer.seal(jobFactsName(job), content);
      const command = { kind: 'receiveGitlabJob', connection: name, id, job, sealed } as const;
      await this.#store(command);
    } catch (error) {
      if (!(error instanceof Rejection)) throw error;
      const times = { ...this.#times, giveUpMs: this.#times.retryMaxMs };
      const calls = new JobCalls(client, handle.data, { times, signal, onCancel: async () => {} });
      await calls.refuse(error.message).catch((gone: unknown) => {
        if (!(gone instanceof JobGone)) throw gone;
      });
    }
    return true;
  }

  /**
   * Stores a received job. GitLab already considers it running, so this is retried while there is no leader, and also
   * works through another leader. Storing a job twice has the same effect as storing it once.
   */
  async #store(command: ReceiveGitlabJobCommand): Promise<void> {
    const deadline = performance.now() + STORE_MS;
    for (;;) {
      try {
        return throwIfRefused(await this.#context.replica.propose(SYSTEM, [command]));
      } catch (error) {
        if (!(error instanceof Fault) || error.code === 'stopping' || performance.now() > deadline) throw error;
        this.#context.logger.warn({ err: error, id: command.id }, 'a GitLab job could not be stored yet');
        await sleep(this.#times.reviewMs, { ref: false });
      }
    }
  }

  #tokenOf(connection: GitlabConnection): string {
    const token = openToken(this.#context.sealer, connection);
    if (token !== null) return token.value;
    throw new GitlabUnavailable('its token cannot be read since the cluster was restored: connect it again');
  }

  /** Records the current problem of a connection, or null for none, unless the state already has it. */
  async #noteProblem({ name, problem: known }: GitlabConnection, problem: string | null): Promise<void> {
    const text = problem === null ? null : shorten(problem);
    if (text === known) return;
    await this.#context.replica.propose(SYSTEM, [{ kind: 'noteGitlabProblem', name, problem: text }]);
  }
}
