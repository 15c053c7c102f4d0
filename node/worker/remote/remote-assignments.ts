import type { JobAttempt } from '../../../src/access/auth.ts';
import type { Secret } from '../../../src/access/secret.ts';
import { assert } from '../../../src/base/errors.ts';
import type { JobId } from '../../../src/base/ids.ts';
import type { LiveJob } from '../../../src/jobs/job.ts';
import type { ChangeEvent } from '../../../src/state/index.ts';
import type { AttemptKey } from '../../platform/attempts/attempt-layout.ts';
import { type Assignments, attemptOf, type RevealedSecret } from '../control/control.ts';
import type { AssignedJob, AssignmentUpdate } from '../protocol/core.ts';

export interface AssignmentListener {
  /**
   * Receives the changes as a member's replica reports them. It is also called if only the worker's own state has
   * changed.
   */
  changed(events: readonly ChangeEvent[]): void;
  /** Called before `changed` for each attempt that has ended while the worker had no connection. */
  dropped(attempt: AttemptKey): void;
}

/** The jobs of a worker, as its members have sent them. */
export class RemoteAssignments implements Assignments {
  readonly catchUp: () => Promise<void>;
  /** The jobs by id, in the order of their last change. */
  readonly #jobs = new Map<JobId, AssignedJob>();
  readonly #successors = new Map<JobId, JobId>();
  readonly #listeners: AssignmentListener[] = [];
  #runner: Omit<AssignmentUpdate, 'scope' | 'changes'> = { index: 0, level: 0, pauseReason: null, draining: false };

  constructor({ catchUp }: Pick<Assignments, 'catchUp'>) {
    this.catchUp = catchUp;
  }

  get index(): number {
    return this.#runner.index;
  }

  get isDraining(): boolean {
    return this.#runner.draining;
  }

  get jobsLeft(): number | undefined {
    return this.#runner.jobsLeft;
  }

  listen(listener: AssignmentListener): void {
    this.#listeners.push(listener);
  }

  list(): readonly LiveJob[] {
    return Array.from(this.#jobs.values(), ({ job }) => job);
  }

  count(): number {
    return this.#jobs.size;
  }

  job(id: JobId): LiveJob | undefined {
    return this.#jobs.get(id)?.job;
  }

  assigned(id: JobId): AssignedJob | undefined {
    return this.#jobs.get(id);
  }

  successorOf(id: JobId): JobId | undefined {
    return this.#successors.get(id);
  }

  pauseReason(): string | null {
    return this.#runner.pauseReason;
  }

  readonly level = (): number => this.#runner.level;

  memoryRule(queue: string): AssignedJob['memoryRule'] {
    const found = [...this.#jobs.values()].findLast(({ job }) => job.plan.queue === queue);
    assert(found !== undefined, 'only an assigned job is started');
    return found.memoryRule;
  }

  /** Returns the value of a secret that a member has sent last. */
  secret({ project, name }: Pick<Secret, 'project' | 'name'>): RevealedSecret {
    const found = [...this.#jobs.values()].findLast(
      ({ job, secrets }) => job.plan.project === project && Object.hasOwn(secrets, name),
    );
    return found?.secrets[name] ?? { kind: 'missing', reason: `no job of this worker may use the secret ${name}` };
  }

  token({ id, attempt }: JobAttempt): string {
    const found = this.#jobs.get(id);
    assert(found?.job.current.attempt === attempt, 'only an assigned job is started');
    return found.token;
  }

  /** Applies an update of a member. Like a replica, it changes everything before it reports anything. */
  update({ scope, changes, ...runner }: AssignmentUpdate): void {
    const known = scope === 'whole' ? this.list() : [];
    const events: Extract<ChangeEvent, { kind: 'job' }>[] = [];
    const sent = new Set<JobId>();
    for (const change of changes) {
      const { job } = change;
      const before = this.job(job.id);
      sent.add(job.id);
      this.#remove(job.id);
      if (change.kind === 'assigned') this.#add(change);
      // An unchanged successor may be on its way back to the queue, and must not count as assigned again.
      const isSame = before?.index === job.index && before.current.takesOverFrom !== undefined;
      if (scope === 'changes' || !isSame) events.push({ kind: 'job', job, before: before?.state ?? null });
    }
    for (const { id } of known) if (!sent.has(id)) this.#remove(id);
    this.#runner = runner;
    const dropped = known.filter(({ id, current }) => this.job(id)?.current.attempt !== current.attempt);
    const current = events.filter(({ job }) => !('current' in job) || this.job(job.id) === job);
    for (const listener of this.#listeners) {
      for (const job of dropped) listener.dropped(attemptOf(job));
      listener.changed(current);
    }
  }

  #add(assigned: AssignedJob): void {
    const { id, current } = assigned.job;
    this.#jobs.set(id, assigned);
    if (current.takesOverFrom !== undefined) this.#successors.set(current.takesOverFrom.job, id);
  }

  #remove(id: JobId): void {
    const predecessor = this.job(id)?.current.takesOverFrom?.job;
    if (predecessor !== undefined && this.#successors.get(predecessor) === id) this.#successors.delete(predecessor);
    this.#jobs.delete(id);
  }
}
