import { FINAL_STATES, type FinalState, isFinal, type Job } from '../../jobs/job.ts';
import { projectAbove } from '../../projects/project-settings.ts';
import { NOTHING_STORED, addStoredBytes, storedBy, type ProjectStoredBytes } from '../../projects/stored-bytes.ts';

/** Counts of jobs since the cluster was created, including purged ones. */
export interface JobTotals {
  /** Attempts that got room at a runner. */
  readonly started: number;
  /** How often a job became final. A job that a client retried counts again. */
  readonly ended: Readonly<Record<FinalState, number>>;
}

export const NO_TOTALS: JobTotals = {
  started: 0,
  ended: Object.fromEntries(FINAL_STATES.map((state) => [state, 0])) as Record<FinalState, number>,
};

/** What one entry of the log adds to the totals. */
export class JobTally {
  #started = 0;
  readonly #ended = new Map<FinalState, number>();

  /** Counts the change of a job. `before` is null for a new job. */
  count(before: Job | null, after: Job): void {
    if (isFinal(after)) this.#ended.set(after.state, (this.#ended.get(after.state) ?? 0) + 1);
    if (countStartedAttempts(after) > (before === null ? 0 : countStartedAttempts(before))) this.#started += 1;
  }

  /** Returns the totals with this entry's counts added, or the same object if nothing was counted. */
  addTo(totals: JobTotals): JobTotals {
    if (this.#started === 0 && this.#ended.size === 0) return totals;
    const ended = { ...totals.ended };
    for (const [state, count] of this.#ended) ended[state] += count;
    return { started: totals.started + this.#started, ended };
  }
}

/**
 * Returns the number of a job's attempts that have started. A successor counts once it has resources or has ended,
 * because until then it may be handed back.
 */
function countStartedAttempts(job: Job): number {
  if (job.reuse?.kind === 'hit') return 0;
  const hasRoom = (job.state === 'assigned' || job.state === 'running') && job.current.takesOverFrom === undefined;
  return job.past.length + (hasRoom ? 1 : 0);
}

/** What one entry of the log adds to the stored bytes of projects, and takes from them. */
export class StorageTally {
  readonly #changes = new Map<string, ProjectStoredBytes>();

  /** Counts what the newly ended attempts of a job have stored. `before` is null for a new job. */
  count(before: Job | null, { past, plan }: Job): void {
    const known = before?.past.length ?? 0;
    if (past.length > known) this.#add(plan.project, storedBy(past.slice(known)));
  }

  subtract(project: string, { files, logs }: ProjectStoredBytes): void {
    this.#add(project, { files: -files, logs: -logs });
  }

  /** Yields the new sum of each changed project, or null if the project stores nothing any more. */
  *addTo(stored: ReadonlyMap<string, ProjectStoredBytes>): Generator<readonly [string, ProjectStoredBytes | null]> {
    for (const [project, change] of this.#changes) {
      const { files, logs } = addStoredBytes(stored.get(project) ?? NOTHING_STORED, change);
      const now = { files: Math.max(0, files), logs: Math.max(0, logs) };
      yield [project, now.files === 0 && now.logs === 0 ? null : now];
    }
  }

  #add(project: string, change: ProjectStoredBytes): void {
    if (change.files === 0 && change.logs === 0) return;
    for (let name: string | null = project; name !== null; name = projectAbove(name)) {
      this.#changes.set(name, addStoredBytes(this.#changes.get(name) ?? NOTHING_STORED, change));
    }
  }
}
