import { type AttemptKey, attemptName } from '../../../node/platform/attempts/attempt-layout.ts';
import type { Incarnation, JobId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { isFinal, type Job } from '../../../src/jobs/job.ts';
import type { ChangeEvent } from '../../../src/state/apply.ts';
import type { Tally } from '../support/tally.ts';
import { ensure } from '../support/violation.ts';

export type Outcome = 'succeeded' | 'failed' | 'cancelled' | 'lost';

interface Process {
  readonly incarnation: Incarnation;
  readonly hasLease: boolean;
}

const ONE_RESULT = 'only one attempt counts';

/** Compares what workers really did with what the cluster has committed about it. */
export class AttemptLedger {
  readonly #tally: Tally;
  readonly #processes = new Map<Incarnation, Process>();
  readonly #runs = new Map<string, { readonly by: Incarnation; outcome: Outcome | null }>();
  readonly #committed = new Map<JobId, Job>();

  constructor(tally: Tally) {
    this.#tally = tally;
  }

  add(process: Process): void {
    this.#processes.set(process.incarnation, process);
  }

  began(key: AttemptKey, { incarnation }: Process): void {
    const name = attemptName(key);
    ensure(!this.#runs.has(name), 'an attempt runs once', () => `${name} is started again by ${incarnation}`);
    this.#runs.set(name, { by: incarnation, outcome: null });
  }

  ended(key: AttemptKey, outcome: Outcome): void {
    const run = this.#runs.get(attemptName(key));
    if (run !== undefined) run.outcome = outcome;
  }

  /** The cluster has accepted the report of this end. */
  acknowledged(key: AttemptKey, outcome: Outcome): void {
    const known = this.#committed.get(key.job)?.past[key.attempt - 1]?.outcome;
    const isSame = known === outcome || (known === 'preempted' && outcome === 'cancelled');
    ensure(
      isSame || outcome === 'lost',
      ONE_RESULT,
      () => `${attemptName(key)}: ${outcome} was accepted, but is ${known}`,
    );
  }

  committed(events: readonly ChangeEvent[]): void {
    for (const event of events) {
      if (event.kind === 'job') this.#checkJob(event.job);
      if (event.kind !== 'runner' || event.runner?.state !== 'lost' || event.runner.worker === undefined) continue;
      const { id, incarnation } = event.runner;
      const hasLease = this.#processes.get(incarnation)?.hasLease === true;
      ensure(!hasLease, 'a lost worker has stopped its jobs', () => `${id} (${incarnation}) still has a lease`);
      this.#tally.add('workers declared lost');
    }
  }

  #checkJob(job: Job): void {
    const before = this.#committed.get(job.id);
    const isSettled = before !== undefined && isFinal(before);
    ensure(!isSettled || before.state === job.state, ONE_RESULT, () => `${job.id} is ${job.state} after its result`);
    this.#committed.set(job.id, job);
    for (const { attempt, incarnation, outcome } of job.past) {
      if (outcome !== 'succeeded' && outcome !== 'failed') continue;
      const name = attemptName({ job: job.id, attempt });
      const run = this.#runs.get(name);
      const isTrue = run?.by === incarnation && run.outcome === outcome;
      ensure(isTrue, ONE_RESULT, () => `${name} counts as ${outcome}, but its run is ${JSON.stringify(run)}`);
      ensure(outcome === 'failed' || job.past.length === attempt, ONE_RESULT, () => `${name} is not the last one`);
    }
    if (isSettled || !isFinal(job)) return;
    this.#tally.add(`jobs of workers ${job.state}`);
    const losses = job.past.filter(({ outcome }) => outcome === 'lost').length;
    const isGivenUp = losses >= Math.min(job.plan.retry.lostMax + 1, LIMITS.runnersLost);
    ensure(job.state !== 'lost' || isGivenUp, 'no job is lost', () => `${job.id} ends after ${losses} lost attempts`);
  }
}
