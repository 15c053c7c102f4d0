import type { ExplanationView } from '../views/views.ts';
import { describeExplanation, withoutState } from './describe-explanation.ts';
import { describeRemedy, remedyFor } from './remedy.ts';
import { isBlocked } from './wait-cause.ts';

/** The interval between two calls of `WaitNotices.check`. A job that starts sooner costs no request. */
export const CHECK_EVERY_MS = 5_000;
/** How long a delay must last before it is reported in a log, where ordinary queueing would be noise. */
export const LOG_PATIENCE_MS = 30_000;
/**
 * The maximum backoff between two requests to explain one job, counted in checks. The backoff limits the load, because
 * many clients may wait at once.
 */
const INTERVAL_MAX_CHECKS = 3;
/** The number of jobs that one check explains. The other jobs get their turn in later checks. */
const JOBS_PER_CHECK = 4;
/** The length of the chain of dependencies that is searched for a blocked job. */
const DEPENDENCY_DEPTH = 4;

/** Why a job has not started. */
export interface WaitNotice {
  /** `blocked`: it cannot start until something is changed. `delayed`: it may start by itself. */
  readonly kind: 'blocked' | 'delayed';
  readonly job: string;
  /** A summary, followed by indented details. */
  readonly lines: readonly string[];
  /** What the user can do next. */
  readonly next: string;
}

/** The jobs for which a user waits. */
export interface AwaitedJobs {
  /** The jobs that may not have started yet. */
  readonly jobs: readonly { readonly id: string; readonly name?: string }[];
  /** The number of running jobs of the same work. While there are any, only blocked jobs are reported. */
  readonly running?: number;
}

interface Watched {
  checks: number;
  dueAtCheck: number;
  reason: string | null;
  since: number;
}

/** Explains a job. Resolves to null if the job is unknown, is hidden from the caller, or cannot be explained now. */
type Explain = (id: string) => Promise<ExplanationView | null>;

/** Decides what to report to a user who waits for jobs. Each reason is reported once, however many jobs have it. */
export class WaitNotices {
  readonly #explain: Explain;
  readonly #patienceMs: number;
  readonly #reported = new Set<string>();
  #watched = new Map<string, Watched>();
  #checks = 0;

  /** @param patienceMs how long a job must have been delayed for the same reason before that is reported */
  constructor(explain: Explain, { patienceMs }: { readonly patienceMs: number }) {
    this.#explain = explain;
    this.#patienceMs = patienceMs;
  }

  /**
   * Returns the notices that are new since the last check. The caller calls this every `CHECK_EVERY_MS`.
   * @param now the time of a monotonic clock, in milliseconds
   */
  async check({ jobs, running = 0 }: AwaitedJobs, now: number): Promise<readonly WaitNotice[]> {
    const notices: WaitNotice[] = [];
    for (const { id, name = id, watched } of this.#takeDue(jobs)) {
      const own = await this.#explain(id);
      if (own === null) continue;
      const { job, explanation } = (await this.#blockedDependency(own)) ?? { job: id, explanation: own };
      const reason = reasonOf(explanation);
      if (reason !== watched.reason || running > 0) watched.since = now;
      watched.reason = reason;
      if (reason === null || this.#reported.has(reason)) continue;
      if (!isBlocked(explanation) && now - watched.since < this.#patienceMs) continue;
      this.#reported.add(reason);
      notices.push(noticeOf(job, job === id ? `job ${name}` : `job ${name} depends on job ${job}, which`, explanation));
    }
    return notices;
  }

  #takeDue(jobs: AwaitedJobs['jobs']) {
    this.#checks += 1;
    const check = this.#checks;
    const all = jobs.map((job) => ({
      ...job,
      watched: this.#watched.get(job.id) ?? { checks: 0, dueAtCheck: check, reason: null, since: 0 },
    }));
    this.#watched = new Map(all.map(({ id, watched }) => [id, watched]));
    const due = all.filter(({ watched }) => watched.dueAtCheck <= check);
    // The first job does not wait for its turn, so that a delay is also noticed among thousands of jobs.
    const rank = (job: (typeof all)[number]): number => (job === all[0] ? 0 : job.watched.dueAtCheck);
    const taken = due.sort((a, b) => rank(a) - rank(b)).slice(0, JOBS_PER_CHECK);
    for (const { watched } of taken) {
      watched.checks += 1;
      watched.dueAtCheck = check + Math.min(watched.checks, INTERVAL_MAX_CHECKS);
    }
    return taken;
  }

  async #blockedDependency(own: ExplanationView): Promise<{ job: string; explanation: ExplanationView } | null> {
    let explanation: ExplanationView | null = own;
    for (let depth = 0; depth < DEPENDENCY_DEPTH; depth += 1) {
      const job: string | undefined = explanation && 'missing' in explanation ? explanation.missing[0] : undefined;
      if (job === undefined) break;
      explanation = await this.#explain(job);
      if (explanation !== null && isBlocked(explanation)) return { job, explanation };
    }
    return null;
  }
}

export function describeNotice({ lines: [summary, ...details], next }: WaitNotice): readonly string[] {
  return [`quorate: ${summary}`, ...details, `  next: ${next}`];
}

/**
 * Returns a key for the reason why a job waits, or null if it does not wait. The key omits the amounts and plurals that
 * change while the reason lasts.
 */
function reasonOf(explanation: ExplanationView): string | null {
  if (isBlocked(explanation)) return remedyFor(explanation)?.text.replaceAll(/ \d\S*|s\b/g, '') ?? 'blocked';
  if (explanation.state === 'waiting') return explanation.why;
  // An assigned job starts within milliseconds, so it counts as waiting only if it needs something, such as its image.
  return explanation.state === 'queued' || 'waitsFor' in explanation ? explanation.state : null;
}

function noticeOf(job: string, subject: string, explanation: ExplanationView): WaitNotice {
  const kind = isBlocked(explanation) ? 'blocked' : 'delayed';
  const [summary = '', ...details] = describeExplanation(explanation);
  const remedy = remedyFor(explanation) ?? { text: 'wait' };
  return {
    kind,
    job,
    lines: [
      `${subject} ${kind === 'blocked' ? 'cannot start' : 'has not started yet'}: ${withoutState(summary)}`,
      ...details,
    ],
    next: `${describeRemedy(remedy)}; to check again: quorate explain ${job}`,
  };
}
