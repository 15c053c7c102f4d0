import type { Logger } from 'pino';
import { isOfProtectedRef } from '../../../src/jobs/caches.ts';
import { type Isolation, isPrivileged } from '../../../src/jobs/isolation.ts';
import type { Job } from '../../../src/jobs/job.ts';
import type { JobTreeStore, LoanTerms, TreePart } from '../../blobs/index.ts';
import { type AttemptKey, attemptLayout, attemptName } from '../../platform/attempts/attempt-layout.ts';
import { findSandboxAccount } from '../../runner/index.ts';

export interface KeptInputsDependencies {
  readonly trees: Pick<JobTreeStore, 'lendInputs' | 'takeBackInputs'>;
  readonly logger: Logger;
}

/** `vacated`: the job has run, and all its processes have ended. Only then is its folder kept. */
export type LoanEnd = 'vacated' | 'abandoned';

export type LoanPlan = Pick<LoanTerms, 'borrowers' | 'owner'>;

/**
 * Returns the terms on which a job borrows a kept folder, or null if something could change that folder after the job's
 * end: a daemon of a plain process, a privileged service, or a plain process that has the same user as an image.
 * @param jobUser the user as which this machine runs plain processes, or null for that of this process
 */
export function planLoan(
  { spec, plan, trust }: Pick<Job, 'spec' | 'plan' | 'trust'>,
  isolation: Isolation,
  jobUser: string | null,
): LoanPlan | null {
  if (spec.inputs === undefined || isolation === 'process' || isPrivileged(spec)) return null;
  const borrowers = JSON.stringify([
    plan.project,
    isOfProtectedRef(spec),
    isolation,
    ...(trust === 'fork' ? [trust] : []),
  ]);
  if (isolation === 'image') return jobUser === null ? { borrowers, owner: null } : null;
  try {
    return { borrowers, owner: findSandboxAccount(jobUser) };
  } catch {
    // The user is invalid. The runner process reports that when it refuses the job.
    return null;
  }
}

/**
 * Tracks the attempts of this machine whose work folder is a kept one. It is returned when the attempt's end is
 * committed.
 */
export class KeptInputs {
  readonly #dependencies: KeptInputsDependencies;
  readonly #attempts: string;
  /**
   * The names of the attempts that have borrowed a folder. After a restart of the node, the runner process removes
   * these folders.
   */
  readonly #borrowing = new Set<string>();

  /** @param attempts the folder in which attempts run */
  constructor(dependencies: KeptInputsDependencies, attempts: string) {
    this.#dependencies = dependencies;
    this.#attempts = attempts;
  }

  /**
   * Creates the work folder with the inputs in it.
   * @throws as `JobTreeStore.materialise`
   */
  async borrow(
    attempt: AttemptKey,
    parts: readonly TreePart[],
    work: string,
    terms: Omit<LoanTerms, 'loan'>,
    signal: AbortSignal,
  ): Promise<void> {
    const loan = attemptName(attempt);
    if (await this.#dependencies.trees.lendInputs(parts, work, signal, { ...terms, loan })) this.#borrowing.add(loan);
  }

  has(attempt: AttemptKey): boolean {
    return this.#borrowing.has(attemptName(attempt));
  }

  /**
   * Ends the loan of an attempt that will not start, or whose end is committed. Before the commit, its outputs may be
   * collected again. Never rejects.
   * @returns null if the attempt has no loan
   */
  giveBack(attempt: AttemptKey, end: LoanEnd): Promise<void> | null {
    const { trees, logger } = this.#dependencies;
    const loan = attemptName(attempt);
    if (!this.#borrowing.delete(loan)) return null;
    const { work } = attemptLayout(this.#attempts, attempt);
    return trees
      .takeBackInputs(loan, end === 'vacated' ? work : null)
      .catch((err: unknown) => logger.info({ err, ...attempt }, 'the inputs of a job do not stay on this machine'));
  }
}
