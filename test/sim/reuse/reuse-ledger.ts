import { hash } from 'node:crypto';
import { secretKey } from '../../../src/access/secret.ts';
import type { JobId } from '../../../src/base/ids.ts';
import { isOfProtectedRef } from '../../../src/jobs/caches.ts';
import { type FinalJob, isFinal, type Job } from '../../../src/jobs/job.ts';
import { maxAgeMsOf, readersOf, resultKeyOf, sectionOf } from '../../../src/jobs/reusable-job.ts';
import type { ChangeEvent } from '../../../src/state/apply.ts';
import type { Reference } from '../reference.ts';
import type { Tally } from '../support/tally.ts';
import { ensure } from '../support/violation.ts';

export const SECRET = 'TOKEN';

/** A sealed secret is its value, a colon and a nonce. */
export function valueOf(sealed: string): string {
  return sealed.replace(/:.*/, '');
}

/** Follows the committed jobs, and checks each hit against what the job would have produced. */
export class ReuseLedger {
  readonly jobs = new Map<JobId, Job>();
  /** The jobs that a client has entered. */
  readonly entered = new Set<JobId>();
  readonly #reference: Reference;
  readonly #tally: Tally;
  /** For each job, the log index of its submission and that of its miss. */
  readonly #submittedIn = new Map<JobId, number>();
  readonly #missedIn = new Map<JobId, number>();
  /** The jobs whose last attempt has failed, as they were then. */
  readonly #failures: Job[] = [];
  /** The outputs that are evicted, each with the last log index before that. */
  readonly evictedAfter = new Map<string, number>();

  constructor(reference: Reference, tally: Tally) {
    this.#reference = reference;
    this.#tally = tally;
    reference.observe((events) => events.forEach((event) => this.#committed(event)));
  }

  /** Returns the outputs that the job produces from its present inputs. */
  outputsOf({ spec, plan: { project } }: Job): string {
    const { sealed = '' } = this.#reference.state.secrets.get(secretKey({ project, name: SECRET })) ?? {};
    const received = spec.inputs?.outputsOf?.map(({ job }) => this.jobs.get(job)?.past.at(-1)?.outputs?.rootDigest);
    const inputs = [project, spec.command, spec.env, spec.secrets && valueOf(sealed ?? ''), received];
    return `sha256:${hash('sha256', JSON.stringify(inputs))}`;
  }

  #committed(event: ChangeEvent): void {
    if (event.kind !== 'job' || event.job.spec.reuse === undefined) return;
    const { job } = event;
    this.jobs.set(job.id, job);
    this.#submittedIn.getOrInsert(job.id, job.index);
    if (job.state === 'waiting' && job.why === 'reuse' && job.equal !== undefined) this.#tally.add('reuse: waits');
    if (job.reuse?.kind === 'miss' && !this.#missedIn.has(job.id)) {
      this.#missedIn.set(job.id, job.index);
      this.#tally.add(`reuse: miss, ${job.reuse.miss.cause}`);
    }
    if (job.state === 'failed' && job.past.at(-1)?.outcome === 'failed') this.#failures.push(job);
    if (job.reuse?.kind === 'hit' && isFinal(job)) this.#checkHit(job, this.jobs.get(job.reuse.source));
  }

  #checkHit(job: FinalJob, source: Job | undefined): void {
    const check = (holds: boolean, invariant: string): void =>
      ensure(holds, invariant, () => `${job.id}, ${source?.id}`);
    this.#tally.add('reuse: hits');
    if (source === undefined || !isFinal(source)) return check(false, 'a hit has a source');
    const outputs = job.past.at(-1)?.outputs?.rootDigest ?? '';
    const submittedIn = this.#submittedIn.get(job.id) ?? 0;
    const discardedIn = this.#reference.state.cacheDiscards.get(job.plan.project)?.index ?? 0;
    const isClean = source.past.every(({ outcome }) => outcome !== 'failed') && !this.entered.has(source.id);
    check(outputs === this.outputsOf(job), 'a hit has the outputs of its inputs');
    check(source.state === 'succeeded' && isClean, 'only a clean success is reused');
    check(isOfProtectedRef(source.spec) || !isOfProtectedRef(job.spec), 'protected refs trust only their own results');
    check(job.submittedAt - source.finalAt <= maxAgeMsOf(job.spec), 'no result is older than maxAge');
    check((this.evictedAfter.get(outputs) ?? Infinity) >= submittedIn, 'evicted outputs are a miss');
    check((this.#missedIn.get(source.id) ?? 0) > discardedIn, 'discarded results are a miss');
    const key = resultKeyOf(source);
    const isOverruling = (failure: Job): boolean =>
      failure.plan.project === job.plan.project &&
      resultKeyOf(failure)?.hash === key?.hash &&
      readersOf(failure).includes(sectionOf(job)) &&
      failure.index > (key?.readAt ?? 0) &&
      failure.index < submittedIn;
    check(!this.#failures.some(isOverruling), 'no success is reused after an equal job has failed');
    check(job.spec.reuse?.fresh !== true, 'a fresh job runs');
  }
}
