import { areLimitsWithin } from '../../../src/access/grants.ts';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { JobId } from '../../../src/base/ids.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import { parseName } from '../../../src/content/cas/digest.ts';
import { type EndedAttempt, type FinalJob, isFinal, type Job, keptUntil } from '../../../src/jobs/job.ts';
import { depthOf } from '../../../src/jobs/nesting.ts';
import { keepOutputsUntil } from '../../../src/jobs/outputs-retention.ts';
import { planOf } from '../../../src/jobs/plan.ts';
import {
  dependsOnMachine,
  maxAgeMsOf,
  platformIn,
  systemAt,
  wantsFreshResult,
  whyNotReusable,
} from '../../../src/jobs/reusable-job.ts';
import type { Miss, ResultKey } from '../../../src/jobs/reuse.ts';
import { poolsFor } from '../../../src/matching/pool-fit.ts';
import {
  type ClusterState,
  isLive,
  isReplaced,
  type RunnerRecord,
  someRunnerCouldRun,
} from '../../../src/state/index.ts';
import type { LogLocationRecord } from '../../../src/state/member.ts';
import type { ReuseContent } from '../../blobs/index.ts';
import type { LastRuns } from './last-runs.ts';

export interface ResultSearchDependencies {
  readonly replica: { readonly state: ClusterState };
  readonly runs: Pick<LastRuns, 'withKey'>;
  readonly jobs: { findWholeLog(id: JobId, attempt: number): Promise<LogLocationRecord | null> };
  readonly content: Pick<ReuseContent, 'keepResult'>;
  /** When this member has started, by its system clock. */
  readonly startedAt: Timestamp;
  /** Returns the time of the cluster. */
  readonly now: () => Timestamp;
  readonly sleep: (ms: number) => Promise<void>;
}

export type SearchOutcome =
  | {
      readonly kind: 'hit';
      readonly source: JobId;
      readonly attempt: EndedAttempt;
      readonly log: LogLocationRecord | null;
    }
  | { readonly kind: 'underWay'; readonly equal: JobId }
  | { readonly kind: 'miss'; readonly miss: Miss };

/** A machine archives a log shortly after the end of its attempt. A hit waits for that until this long after the end. */
const LOG_WAIT_MS = 5_000;
/** How long a machine may take to register again after a restart of the cluster. */
const SYSTEM_WAIT_MS = 20_000;
const POLL_MS = 100;
/** Extending a retention asks all members, so a hit accepts content that ends too early by less than both of these. */
const SHORTFALL_MS_MAX = 60 * 60 * 1000;
const SHORTFALL_PART_MAX = 1 / 20;

/** Decides whether an earlier job has a result that a job with the same key may reuse. */
export class ResultSearch {
  readonly #dependencies: ResultSearchDependencies;
  #doubtsUntil: Timestamp | undefined;

  constructor(dependencies: ResultSearchDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * The latest run decides, so that a failure hides the successes before it. So does a run that was cancelled or
   * lost, because it may have replaced the entry of a failure.
   * @throws Fault if the store of results or the state cannot be read
   */
  async find(job: Job, key: ResultKey): Promise<SearchOutcome> {
    if (wantsFreshResult(job)) return { kind: 'miss', miss: await this.#freshMiss(job, key) };
    const { runs, replica } = this.#dependencies;
    const run = await runs.withKey(job, key);
    if (run === null) return { kind: 'miss', miss: { cause: 'new' } };
    const { job: earlier } = run;
    const judged = whyNotReusable(earlier) ?? (await this.#judge(job, earlier));
    // This check comes last, because an equal job may have failed while the content was examined.
    const found = typeof judged !== 'string' && isReplaced(replica.state, job, run.key) ? 'replaced' : judged;
    return typeof found === 'string' ? { kind: 'miss', miss: { cause: found, earlier: earlier.id } } : found;
  }

  /** Names the equal job if that has failed, as it has before a retry in a pipeline. */
  async #freshMiss(job: Job, key: ResultKey): Promise<Miss> {
    // A fresh job must replace the earlier result even if that cannot be read.
    const last = (await this.#dependencies.runs.withKey(job, key).catch(() => null))?.job;
    const hasFailed = last?.state === 'failed' || last?.state === 'timedOut';
    return { cause: 'fresh', ...(hasFailed && { earlier: last.id }) };
  }

  async #judge(job: Job, earlier: Job): Promise<SearchOutcome | Miss['cause']> {
    if (!isFinal(earlier)) return isWorthWaiting(job, earlier) ? { kind: 'underWay', equal: earlier.id } : 'unfinished';
    const attempt = earlier.past.at(-1);
    if (earlier.state !== 'succeeded' || attempt === undefined) return 'unsuccessful';
    if (this.#dependencies.now() - earlier.finalAt > maxAgeMsOf(job.spec)) return 'tooOld';
    const children = childrenOf(job, earlier);
    if (!admitsSameChildren(job, earlier, children.length > 0)) return 'otherLimits';
    for (const one of [job, ...children]) await this.#untilSystemsAreKnown(one, attempt.system);
    const isSame = [job, ...children].every((one) => this.#couldRunOn(one, attempt.system));
    if (!isSame || !children.every(({ plan }) => this.#hasMachineFor(plan))) return 'otherSystem';
    const log = attempt.silent ? null : await this.#findLog(earlier, attempt);
    const isComplete = (attempt.silent === true || log !== null) && !attempt.outputsLost && !attempt.logLost;
    if (!isComplete || !(await this.#keepContent(job, earlier, attempt, log))) return 'evicted';
    return { kind: 'hit', source: earlier.id, attempt, log };
  }

  /**
   * Waits after a start of this member until a runner has confirmed the system, or has had the time to report another.
   * The machines may have been upgraded while the cluster was down.
   */
  async #untilSystemsAreKnown({ spec, plan }: Pick<Job, 'spec' | 'plan'>, system: string | undefined): Promise<void> {
    const { replica, startedAt, now, sleep } = this.#dependencies;
    // No machine can register without a leader, and only a leader searches.
    this.#doubtsUntil ??= now() + SYSTEM_WAIT_MS;
    const hasSystem = (runner: RunnerRecord): boolean => runner.state !== 'lost' && systemAt(runner, spec) === system;
    const hasConfirmed = (runner: RunnerRecord): boolean => hasSystem(runner) && runner.registeredAt >= startedAt;
    const isInDoubt = (): boolean =>
      someRunnerCouldRun(replica.state, plan, hasSystem) && !someRunnerCouldRun(replica.state, plan, hasConfirmed);
    let leftMs = dependsOnMachine(spec) ? Math.min(SYSTEM_WAIT_MS, this.#doubtsUntil - now()) : 0;
    for (; leftMs > 0 && isInDoubt(); leftMs -= POLL_MS) await sleep(POLL_MS);
  }

  /**
   * Whether the job could run on this system now. While no runner suits the job, as when its pool is empty, the
   * platform is taken to be the same unless the active pools, or else the absent machines, have another. The files of a future machine are not known.
   */
  #couldRunOn({ spec, plan }: Pick<Job, 'spec' | 'plan'>, ofResult: string | undefined): boolean {
    if (ofResult === undefined) return false;
    const system = dependsOnMachine(spec) ? ofResult : platformIn(ofResult);
    const { state } = this.#dependencies.replica;
    // A drained machine gets no job, so its system says nothing about the result.
    const isReady = (runner: RunnerRecord): boolean => runner.state === 'ready';
    if (someRunnerCouldRun(state, plan, (one) => isReady(one) && systemAt(one, spec) === system)) return true;
    if (dependsOnMachine(spec) || someRunnerCouldRun(state, plan, isReady)) return false;
    const [os = '', arch = ''] = system.split('/');
    const pools = poolsFor(state.pools.values(), plan).filter((pool) => pool.state === 'active');
    if (pools.length === 0) return !someRunnerCouldRun(state, plan, (one) => systemAt(one, spec) !== system);
    return pools.some(
      ({ settings }) => systemAt({ labels: { os, arch, ...settings.machine.labels } }, spec) === system,
    );
  }

  #hasMachineFor(plan: Job['plan']): boolean {
    const { state } = this.#dependencies.replica;
    const hasPool = poolsFor(state.pools.values(), plan).some((pool) => pool.state === 'active');
    return hasPool || someRunnerCouldRun(state, plan, (runner) => runner.state === 'ready');
  }

  async #findLog({ id, finalAt }: FinalJob, { attempt }: EndedAttempt): Promise<LogLocationRecord | null> {
    const { jobs, now, sleep } = this.#dependencies;
    for (let leftMs = Math.min(LOG_WAIT_MS, finalAt + LOG_WAIT_MS - now()); ; leftMs -= POLL_MS) {
      const log = await jobs.findWholeLog(id, attempt);
      if (log !== null || leftMs <= 0) return log;
      await sleep(POLL_MS);
    }
  }

  /** Returns whether the outputs and the log still exist, and keeps them as long as those of the job would be kept. */
  async #keepContent(
    job: Job,
    earlier: FinalJob,
    attempt: EndedAttempt,
    log: LogLocationRecord | null,
  ): Promise<boolean> {
    const { content, now } = this.#dependencies;
    const outputs = attempt.outputs === undefined ? null : parseName(attempt.outputs.rootDigest);
    const archive = log !== null && 'blob' in log ? parseName(log.blob) : null;
    if (outputs === null && archive === null) return true;
    const wanted = { outputs: keepOutputsUntil(job, now()), log: now() + job.plan.retentionMs };
    const isEnough = (kept: Timestamp, until: Timestamp): boolean =>
      until - kept < Math.min(SHORTFALL_MS_MAX, (until - now()) * SHORTFALL_PART_MAX);
    const lasts =
      isEnough(keepOutputsUntil(earlier, earlier.finalAt), wanted.outputs) && isEnough(keptUntil(earlier), wanted.log);
    const keepUntil = lasts ? null : wanted;
    try {
      return await content.keepResult({ project: job.plan.project, outputs, log: archive, keepUntil });
    } catch (error) {
      // Content that cannot be read counts as evicted, because the job can produce it again.
      if (error instanceof Rejection || error instanceof Fault) return false;
      throw error;
    }
  }
}

/**
 * Whether the limits of a job's token give the same answers to its children as those of an earlier job did. A refusal leaves
 * no record, so wider limits never do.
 */
function admitsSameChildren(job: Job, earlier: Job, hasChildren: boolean): boolean {
  const isWithin = ({ limits: wide }: Job, { limits: narrow }: Job): boolean =>
    wide === undefined || (narrow !== undefined && areLimitsWithin(wide, narrow));
  return isWithin(earlier, job) && (!hasChildren || isWithin(job, earlier));
}

/** Returns the children that a job would start, as far as their machines are concerned. */
function childrenOf({ spec: { command, project, reuse } }: Job, earlier: Job): readonly Pick<Job, 'spec' | 'plan'>[] {
  const all = earlier.reuse?.kind === 'miss' ? (earlier.reuse.children ?? []) : [];
  return all.map((needs) => {
    const spec = { command, ...(project && { project }), ...(reuse && { reuse }), ...needs };
    return { spec, plan: planOf(spec) };
  });
}

/**
 * Whether waiting for an equal job ends no later than running would, and cannot cause a deadlock. A nested job waits
 * only for a running job that cannot be its ancestor, because a queued one may need what that ancestor holds.
 */
export function isWorthWaiting(job: Job, equal: Job): boolean {
  if (whyNotReusable(equal) !== null || !admitsSameChildren(job, equal, false)) return false;
  if (isLive(equal)) return equal.cancel === null && depthOf(equal) >= depthOf(job);
  // The queued job may need the processors of a parent whose child needs this resource group.
  if (job.plan.resourceGroup !== null) return false;
  // A job that waits here is not queued, so it would not expire.
  if (equal.state !== 'queued' || depthOf(job) > 0 || job.spec.queueTimeout !== undefined) return false;
  return equal.plan.queue === job.plan.queue && equal.plan.priority >= job.plan.priority;
}
