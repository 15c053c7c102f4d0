import { isDeepStrictEqual } from 'node:util';
import { type JobAttempt, SYSTEM } from '../../../src/access/auth.ts';
import { secretKey } from '../../../src/access/secret.ts';
import { ConditionVariable } from '../../../src/async/wait.ts';
import { withTimeout } from '../../../src/async/with-timeout.ts';
import { Rejection } from '../../../src/base/errors.ts';
import type { Incarnation, JobId } from '../../../src/base/ids.ts';
import { NO_PROJECT } from '../../../src/base/shares.ts';
import type { AttemptEnd, LiveJob, AttemptOutputTree, Placement } from '../../../src/jobs/job.ts';
import type { HostedRunner } from '../../../src/matching/hosted-runner.ts';
import type { Resources } from '../../../src/resources/resources.ts';
import { type ChangeEvent, isLive } from '../../../src/state/index.ts';
import { type RevealedSecrets, revealSecrets } from '../../worker/index.ts';
import type { JobTokens } from '../identity/job-tokens.ts';
import { hasTokenEnded, isRunnerToken } from '../identity/token-service.ts';
import type { LeaseBatcher } from '../leader/lease-batcher.ts';
import { affectsPlacement } from '../leader/placer.ts';
import type { DurableEnds } from '../logs/durable-ends.ts';
import { type TruncatedOutputs, type PushedLogs, withCuts } from '../logs/pushed-logs.ts';
import type { Member } from '../member/member.ts';
import { AttemptReports, proposeDirectly } from '../replica/attempt-reports.ts';
import { throwIfRefused } from '../replica/state-access.ts';
import { revealSecret, type SecretSealer } from '../secrets/sealer.ts';
import { AssignmentRounds } from './assignment-rounds.ts';
import type { HostedFiles } from './hosted-files.ts';
import { HostedJobSearch } from './hosted-job-search.ts';
import { type LogMask, LogMasks, type LogPiecesAt } from './log-masks.ts';
import { RunnerLeases } from './runner-leases.ts';

export interface HostedRunnersDependencies {
  readonly renewals: Pick<LeaseBatcher, 'renew'>;
  readonly logs: Pick<PushedLogs, 'begin' | 'append' | 'sizes' | 'cuts'>;
  readonly ends: Pick<DurableEnds, 'withLogs'>;
  readonly files: HostedFiles;
  readonly tokens: Pick<JobTokens, 'format' | 'parse'>;
  readonly sealer: Pick<SecretSealer, 'open'>;
}

/** The methods with which layers give jobs to hosted runners. */
export type Hosting = Pick<
  HostedRunners,
  | 'register'
  | 'nextJob'
  | 'heard'
  | 'isEnding'
  | 'started'
  | 'appendLog'
  | 'maskText'
  | 'files'
  | 'noteOutputs'
  | 'ended'
  | 'leave'
  | 'formatToken'
  | 'parseToken'
  | 'holderOfToken'
  | 'revealSecrets'
>;

/** The holder that `holderOfToken` returns for all final jobs, whose projects are no longer in memory. */
const ENDED_JOBS = '*ended';

export interface HostedRegistration extends Placement {
  readonly total: Resources;
  readonly labels: Readonly<Record<string, string>>;
  readonly hosted: Omit<HostedRunner, 'lostAt'>;
}

/** Identifies an attempt in the requests of its runner. */
export interface HostedAttempt {
  readonly job: JobId;
  readonly attempt: number;
  readonly incarnation: Incarnation;
}

const UNKNOWN_VALUES =
  'because a secret of the job was changed while it ran, and this node could not mask the old value';
const WITHHELD: TruncatedOutputs = new Map([
  ['stdout', UNKNOWN_VALUES],
  ['stderr', UNKNOWN_VALUES],
]);

/** The delay between a change and the next search of waiting runners, because changes come in bursts. */
const GATHER_MS = 20;

/**
 * Serves hosted runners at any node. It keeps nothing that another node would need, so if this node fails, the runner
 * continues at another one.
 */
export class HostedRunners {
  readonly files: HostedFiles;
  readonly #member: Member;
  readonly #dependencies: HostedRunnersDependencies;
  readonly #rounds: AssignmentRounds;
  readonly #reports: AttemptReports;
  readonly #leases: RunnerLeases;
  readonly #search = new HostedJobSearch();
  readonly #masks = new LogMasks();
  readonly #change = new ConditionVariable();
  #pollers = 0;
  #isWakeScheduled = false;

  constructor(member: Member, dependencies: HostedRunnersDependencies) {
    this.#member = member;
    this.#dependencies = dependencies;
    const { replica } = member;
    const { files, ends, renewals } = dependencies;
    this.files = files;
    this.#reports = new AttemptReports({ replica, ends, propose: proposeDirectly(replica) });
    this.#leases = new RunnerLeases(member, renewals);
    this.#rounds = new AssignmentRounds(member, this.#search);
  }

  /**
   * Registers a runner. Writes to the log only if something about the runner is new.
   * @throws Rejection `tooManyRequests`, `conflict`
   */
  async register(registration: HostedRegistration): Promise<void> {
    const { replica } = this.#member;
    const { runner: id, incarnation, total, labels, hosted } = registration;
    const known = replica.state.runners.get(id);
    const isKnown =
      known !== undefined &&
      known.state !== 'lost' &&
      isDeepStrictEqual(
        [known.incarnation, known.total, known.labels, known.hosted],
        [incarnation, total, labels, hosted],
      );
    if (!isKnown) throwIfRefused(await replica.propose(SYSTEM, [{ kind: 'registerRunner', ...registration }]));
    this.heard({ runner: id, incarnation }, []);
  }

  /**
   * Assigns the next job to the runner. A job comes with secrets, so none is assigned once the runner's token has
   * expired or been revoked.
   * @param waitMs how long to wait for a job
   * @returns the job, or null if there is none
   */
  async nextJob(at: HostedRegistration, waitMs: number, signal: AbortSignal): Promise<LiveJob | null> {
    const until = performance.now() + waitMs;
    this.#pollers += 1;
    try {
      for (;;) {
        const change = this.#change.next();
        const job = await this.#rounds.assign(at, () => this.#isOver(at, signal));
        const leftMs = until - performance.now();
        if (job !== null || leftMs <= 0 || this.#isOver(at, signal)) return job;
        await withTimeout(change, leftMs, signal);
      }
    } finally {
      this.#pollers -= 1;
    }
  }

  /**
   * Records that the attempt runs, and that this node has its log from now on.
   * @throws Rejection `staleAttempt`
   */
  async started(attempt: HostedAttempt): Promise<void> {
    const { self: via, replica, now } = this.#member;
    const { logs } = this.#dependencies;
    const job = replica.state.jobs.get(attempt.job);
    const isKnown = job?.state === 'running' && job.current.attempt === attempt.attempt && job.current.via === via;
    if (isKnown) return;
    // Create the log first, because readers ask this node for it as soon as the state names this node.
    await logs.begin(attempt);
    throwIfRefused(await this.#reports.started([{ ...attempt, at: now(), via }]));
  }

  /**
   * Stores the rest of an attempt's log, and commits its end.
   * @param cutByRunner the output streams that the runner did not send completely
   * @throws Rejection `staleAttempt` or `alreadyFinal` if the cluster has ended the attempt itself, or already has this
   * end
   */
  async ended(attempt: HostedAttempt, end: AttemptEnd, cutByRunner: TruncatedOutputs = new Map()): Promise<void> {
    const { replica } = this.#member;
    const { logs } = this.#dependencies;
    const job = replica.state.jobs.get(attempt.job);
    const startedAt =
      job !== undefined && isLive(job) && job.current.state === 'running' ? job.current.startedAt : null;
    const endedAt = this.#member.now();
    const mask = this.#masks.get(attempt);
    const rest = mask === 'unknownValues' ? null : (mask?.end(new Date(endedAt).toISOString()) ?? null);
    if (rest !== null) await logs.append(attempt, ...rest);
    const { stdout, stderr } = logs.sizes(attempt);
    const cuts = mask === 'unknownValues' ? WITHHELD : new Map([...cutByRunner, ...logs.cuts(attempt)]);
    const isSilent = stdout + stderr === 0 && cuts.size === 0;
    const log = isSilent ? { silent: true as const } : stdout + stderr > 0 && { logBytes: stdout + stderr };
    const reported = { ...withCuts(end, cuts), ...log };
    throwIfRefused(await this.#reports.ended([{ ...attempt, startedAt, endedAt, end: reported }]));
  }

  /**
   * Records the outputs of an attempt in the state, so that any node can accept its end.
   * @throws Rejection `staleAttempt`
   */
  async noteOutputs(attempt: HostedAttempt, outputs: AttemptOutputTree): Promise<void> {
    throwIfRefused(await this.#reports.started([{ ...attempt, at: this.#member.now(), outputs }]));
  }

  /**
   * Masks and stores output of an attempt that has started at this node, as `PushedLogs.append`. Calls for one attempt
   * must not overlap. Output that this node cannot mask is dropped, and the end of the attempt says so.
   * @throws Rejection `staleAttempt`
   */
  async appendLog(attempt: HostedAttempt, ...output: LogPiecesAt): ReturnType<PushedLogs['append']> {
    const mask = this.#masks.get(attempt) ?? this.#recoverMask(attempt);
    if (mask === 'unknownValues') return 'stored';
    const masked = await mask.push(...output);
    return masked === null ? 'gap' : await this.#dependencies.logs.append(attempt, ...masked);
  }

  /**
   * Masks what a runner says about an attempt. The result is empty if this node cannot mask it.
   * @throws Rejection `staleAttempt`
   */
  async maskText(attempt: HostedAttempt, text: string): Promise<string> {
    const mask = this.#masks.get(attempt) ?? this.#recoverMask(attempt);
    return mask === 'unknownValues' ? '' : await mask.maskText(text);
  }

  /** Records the planned end of a runner, whose jobs are queued again at once. */
  async leave({ runner, incarnation }: Placement): Promise<void> {
    throwIfRefused(await this.#member.replica.propose(SYSTEM, [{ kind: 'leaveRunner', runner, incarnation }]));
  }

  /** Returns the token of an attempt, with which its runner reports about it and the job itself uses the API. */
  formatToken({ id, current }: LiveJob): string {
    return this.#dependencies.tokens.format({ id, attempt: current.attempt });
  }

  /**
   * Returns the attempt that a token was made for, whether or not it still runs, or null if the text is no job token.
   */
  parseToken(text: string): JobAttempt | null {
    return this.#dependencies.tokens.parse(text);
  }

  /**
   * Returns whose share of `hostedRequests` the token of a runner or of a job uses, as far as this node knows. Returns
   * null for any other text.
   */
  holderOfToken(text: string): string | null {
    const { state } = this.#member.replica;
    const attempt = this.parseToken(text);
    if (attempt !== null) return state.jobs.get(attempt.id)?.plan.project ?? ENDED_JOBS;
    return isRunnerToken(state, text) ? NO_PROJECT : null;
  }

  /** Returns the values of a job's secrets for its runner. This node masks them in the log from now on. */
  revealSecrets(job: LiveJob): RevealedSecrets {
    const revealed = this.#reveal(job);
    if (revealed.kind === 'ready') this.#addMask(job, revealed);
    return revealed;
  }

  /**
   * Keeps the leases of a runner and its jobs alive. Call it for each request of a runner, with the jobs that it is
   * about.
   */
  heard(at: Placement, jobs: readonly JobId[]): void {
    this.#leases.heard(at, jobs);
  }

  /** Whether the runner must stop a job, because this node is cut off and the others are about to start it again. */
  isEnding(job: JobId): boolean {
    return this.#leases.isEnding(job);
  }

  /** Updates the leases and masks, and wakes the waiting runners. Call it with everything that this node applies. */
  changed(events: readonly ChangeEvent[]): void {
    for (const event of events) {
      if (event.kind === 'job' && !isLive(event.job)) this.#leases.forget(event.job.id);
      if (event.kind === 'job') this.#masks.changed(event.job);
      if (event.kind === 'runner' && event.runner === null) this.#leases.forget(event.id);
    }
    if (this.#isWakeScheduled || !events.some(affectsPlacement)) return;
    if (this.#pollers === 0) return this.#search.forget();
    this.#isWakeScheduled = true;
    const wake = (): void => {
      this.#isWakeScheduled = false;
      this.#search.forget();
      this.#change.notify();
    };
    setTimeout(wake, Math.max(GATHER_MS, this.#search.pauseMs)).unref();
  }

  #isOver({ hosted }: HostedRegistration, signal: AbortSignal): boolean {
    return signal.aborted || hasTokenEnded(this.#member.replica.state, hosted.token);
  }

  #reveal(job: LiveJob): RevealedSecrets {
    const { replica } = this.#member;
    const { sealer } = this.#dependencies;
    return revealSecrets((secret) => revealSecret({ state: replica.state, sealer }, secret), job);
  }

  /**
   * Creates the mask of an attempt that was assigned by another node, or by this node before a restart. The state has
   * only the current values of secrets, so the result is `unknownValues` if a secret has changed since the assignment.
   */
  #recoverMask(attempt: HostedAttempt): LogMask | 'unknownValues' {
    const { state } = this.#member.replica;
    const job = state.jobs.get(attempt.job);
    if (job === undefined || !isLive(job) || job.current.attempt !== attempt.attempt) {
      throw new Rejection('staleAttempt', 'the attempt has ended');
    }
    const isUnchanged = (name: string): boolean =>
      (state.secrets.get(secretKey({ project: job.plan.project, name }))?.changedAt ?? Infinity) <
      job.current.assignedAt;
    return this.#addMask(job, (job.spec.secrets ?? []).every(isUnchanged) ? this.#reveal(job) : null);
  }

  #addMask(job: LiveJob, revealed: RevealedSecrets | null): LogMask | 'unknownValues' {
    const values = revealed?.kind === 'ready' ? [...Object.values(revealed.values), this.formatToken(job)] : null;
    return this.#masks.add({ job: job.id, attempt: job.current.attempt }, values);
  }
}
