import { Rejection } from '../../../src/base/errors.ts';
import type { Incarnation } from '../../../src/base/ids.ts';
import type { LiveJob } from '../../../src/jobs/job.ts';
import type { CallDeclaration } from '../../platform/messages/declarations.ts';
import type { AttemptStart, EndedEvent, Registration, ReportResult, ReportSink } from '../control/control.ts';
import * as core from '../protocol/core.ts';
import type { MemberSession } from './link/member-session.ts';

/** The limits on a worker's lifetime and its lease, sent when it registers. */
export interface WorkerLifetime {
  /** Returns the time until the worker ends its jobs. Absent if that is not known. */
  readonly remainingMs?: (() => number) | undefined;
  /** The number of attempts after which the cluster drains the worker. Absent if there is no limit. */
  readonly maxJobs?: number | undefined;
  /** How long the worker's jobs go on without a renewal. If absent, the member's setting applies. */
  readonly leaseMs?: number;
}

/** The refusals that repeating a registration cannot change. */
const FINAL_REFUSALS: ReadonlySet<string> = new Set(['forbidden', 'tooLarge', 'invalidRequest']);

/** Sends the reports of a worker to whichever member it is connected to. */
export class RemoteReports implements ReportSink {
  readonly #link: Pick<MemberSession, 'connection'>;
  readonly #limits: WorkerLifetime;
  readonly #refused = Promise.withResolvers<Rejection>();
  /** The registrations in progress. A stop or leave must not overtake one, which would undo it. */
  #registering: Promise<unknown> = Promise.resolve();
  #registered: Incarnation | null = null;
  #jobs: 'wanted' | 'unwanted' = 'wanted';

  constructor(link: Pick<MemberSession, 'connection'>, limits: WorkerLifetime) {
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

  /**
   * Asks the cluster to assign no further jobs, not even to a later runner process. It is safe to repeat.
   * @throws Fault
   */
  async takeNoMoreJobs(): Promise<void> {
    this.#jobs = 'unwanted';
    if (this.#registered !== null) await this.stop(this.#registered);
  }

  async stop(incarnation: Incarnation): Promise<void> {
    await this.#registering;
    await this.#call(core.stop, { incarnation });
  }

  started(starts: readonly AttemptStart[]): Promise<readonly ReportResult[]> {
    return sendInParts(starts, (part) => this.#call(core.started, part));
  }

  ended(ends: readonly EndedEvent[], ahead: 'some' | 'none'): Promise<readonly ReportResult[]> {
    return sendInParts(ends, (part) => this.#call(core.ended, { ends: part, ahead }));
  }

  async handBack(jobs: readonly LiveJob[]): Promise<void> {
    const items = jobs.map(({ id, index }) => ({ job: id, index }));
    await sendInParts(items, (part) => this.#call(core.handBack, part).then(() => []));
  }

  /**
   * Removes the worker's record and credential.
   * @throws Fault if the outcome is unknown
   */
  async leave(): Promise<void> {
    await this.#registering;
    await this.#call(core.leave, {});
  }

  async #call<Request, Answer>(call: CallDeclaration<Request, Answer>, body: NoInfer<Request>): Promise<Answer> {
    return (await this.#link.connection()).call(call, body);
  }
}

/** Sends a list in order, and halves it until each part fits into a message. */
async function sendInParts<Item>(
  items: readonly Item[],
  send: (part: readonly Item[]) => Promise<readonly ReportResult[]>,
): Promise<readonly ReportResult[]> {
  try {
    if (items.length <= core.REPORTS_MAX) return await send(items);
  } catch (error) {
    if (!(error instanceof Rejection) || error.code !== 'tooLarge' || items.length <= 1) throw error;
  }
  const half = Math.ceil(items.length / 2);
  return [...(await sendInParts(items.slice(0, half), send)), ...(await sendInParts(items.slice(half), send))];
}
