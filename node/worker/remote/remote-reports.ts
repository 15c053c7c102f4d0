import { Rejection } from '../../../src/base/errors.ts';
import type { Incarnation } from '../../../src/base/ids.ts';
import type { LiveJob } from '../../../src/jobs/job.ts';
import type { Call } from '../../platform/messages/declarations.ts';
import type { AttemptStart, EndedEvent, Registration, ReportResult, ReportSink } from '../control/control.ts';
import * as core from '../protocol/core.ts';
import type { MemberSession } from './link/member-session.ts';

/** What a worker reports to the cluster about its end. */
export interface WorkerLimits {
  /** The time until the worker ends its jobs. Absent: not known. */
  readonly remainingMs?: (() => number) | undefined;
  /** The attempts after which the cluster drains it. Absent: no limit. */
  readonly maxJobs?: number | undefined;
  /** How long its jobs go on without a renewal. Absent: as its member is configured. */
  readonly leaseMs?: number;
}

/** Repeating a registration cannot change these. */
const FINAL_REFUSALS: ReadonlySet<string> = new Set(['forbidden', 'tooLarge', 'invalidRequest']);

/** Sends the reports of a worker to whichever member it is connected to. */
export class RemoteReports implements ReportSink {
  readonly #link: Pick<MemberSession, 'connection'>;
  readonly #limits: WorkerLimits;
  readonly #refused = Promise.withResolvers<Rejection>();
  /** A stop or leave must not overtake a registration, which would undo it. */
  #registering: Promise<unknown> = Promise.resolve();
  #registered: Incarnation | null = null;
  #jobs: 'wanted' | 'unwanted' = 'wanted';

  constructor(link: Pick<MemberSession, 'connection'>, limits: WorkerLimits) {
    this.#link = link;
    this.#limits = limits;
  }

  /** Resolves if the cluster will never accept what this worker offers. */
  get refused(): Promise<Rejection> {
    return this.#refused.promise;
  }

  async register(registration: Registration): Promise<ReportResult> {
    const { remainingMs, maxJobs, leaseMs } = this.#limits;
    const connection = await this.#link.connection();
    const limits = {
      ...(remainingMs !== undefined && { remainingMs: Math.max(0, Math.floor(remainingMs())) }),
      ...(maxJobs !== undefined && { maxJobs }),
      ...(leaseMs !== undefined && { leaseMs }),
    };
    const answer = connection.call(core.register, { ...registration, ...limits });
    this.#registering = Promise.allSettled([this.#registering, answer]).then(() => undefined);
    const result = await answer.catch((error: unknown) => {
      if (!(error instanceof Rejection)) throw error;
      return { ok: false, code: error.code, message: error.message } as const;
    });
    if (!result.ok) {
      if (FINAL_REFUSALS.has(result.code)) this.#refused.resolve(new Rejection(result.code, result.message));
      return result;
    }
    this.#registered = registration.incarnation;
    if (this.#jobs === 'unwanted') await this.stop(registration.incarnation);
    return result;
  }

  /** The cluster assigns no further jobs, also not to a later runner process. @throws Fault; it is safe to repeat */
  async takeNoMoreJobs(): Promise<void> {
    this.#jobs = 'unwanted';
    if (this.#registered !== null) await this.stop(this.#registered);
  }

  async stop(incarnation: Incarnation): Promise<void> {
    await this.#registering;
    await this.#call(core.stop, { incarnation });
  }

  started(starts: readonly AttemptStart[]): Promise<readonly ReportResult[]> {
    return inParts(starts, (part) => this.#call(core.started, part));
  }

  ended(ends: readonly EndedEvent[], ahead: 'some' | 'none'): Promise<readonly ReportResult[]> {
    return inParts(ends, (part) => this.#call(core.ended, { ends: part, ahead }));
  }

  async handBack(jobs: readonly LiveJob[]): Promise<void> {
    const items = jobs.map(({ id, index }) => ({ job: id, index }));
    await inParts(items, (part) => this.#call(core.handBack, part).then(() => []));
  }

  /** Removes the worker's record and credential. @throws Fault if the outcome is unknown */
  async leave(): Promise<void> {
    await this.#registering;
    await this.#call(core.leave, {});
  }

  async #call<Request, Answer>(call: Call<Request, Answer>, body: NoInfer<Request>): Promise<Answer> {
    return (await this.#link.connection()).call(call, body);
  }
}

/** Keeps the order, and halves a list until it fits into a message. */
async function inParts<Item>(
  items: readonly Item[],
  send: (part: readonly Item[]) => Promise<readonly ReportResult[]>,
): Promise<readonly ReportResult[]> {
  try {
    if (items.length <= core.REPORTS_MAX) return await send(items);
  } catch (error) {
    if (!(error instanceof Rejection) || error.code !== 'tooLarge' || items.length <= 1) throw error;
  }
  const half = Math.ceil(items.length / 2);
  return [...(await inParts(items.slice(0, half), send)), ...(await inParts(items.slice(half), send))];
}
