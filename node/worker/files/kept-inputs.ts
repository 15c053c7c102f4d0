import { existsSync, lstatSync, mkdirSync, renameSync } from 'node:fs';
import type { Logger } from 'pino';
import { namesOfPath } from '../../../src/jobs/caches.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import type { FileOwner, InputSharing, JobTreeStore, OverlayFolders, TreePart } from '../../blobs/index.ts';
import { ifExists } from '../../blobs/job-files.ts';
import {
  type AttemptKey,
  attemptLayout,
  attemptName,
  OPEN_FOLDER_MODE,
} from '../../platform/attempts/attempt-layout.ts';

export interface KeptInputsDependencies {
  readonly trees: Pick<JobTreeStore, 'lendInputs' | 'takeBackInputs' | 'detachFolders'>;
  readonly logger: Logger;
}

export interface KeptInputsOptions {
  /** The folder in which inputs are prepared. */
  readonly staging: string;
  /** The folder in which attempts run. */
  readonly attempts: string;
}

/** How the inputs are provided to a job whose isolation can mount them as an overlay. */
export interface OverlayPlan {
  /** The owner that the files must have, as in `LoanTerms`. */
  readonly owner: FileOwner | null;
  /** Whether the job runs as that owner, which is known only when its image is here. */
  readonly isOwnerRight: Promise<boolean>;
}

/**
 * Tracks the kept inputs that the attempts of this machine borrow as the lower layer of their work folder. A borrowed
 * folder moves from the staging folder into the attempt's folder, and is returned when the attempt's end is committed.
 */
export class KeptInputs {
  readonly #dependencies: KeptInputsDependencies;
  readonly #options: KeptInputsOptions;
  /**
   * The names of the attempts that have borrowed a folder. After a restart of the node, the runner process removes
   * these folders.
   */
  readonly #borrowing = new Set<string>();

  constructor(dependencies: KeptInputsDependencies, options: KeptInputsOptions) {
    this.#dependencies = dependencies;
    this.#options = options;
  }

  /**
   * Creates the work folder with the inputs in it.
   * @throws as `JobTreeStore.materialise`
   */
  async borrow(
    attempt: AttemptKey,
    parts: readonly TreePart[],
    {
      work,
      sharing,
      owner,
    }: { readonly work: string; readonly sharing: InputSharing; readonly owner: FileOwner | null },
    signal: AbortSignal,
  ): Promise<void> {
    const loan = attemptName(attempt);
    if (await this.#dependencies.trees.lendInputs(parts, work, signal, { loan, sharing, owner }))
      this.#borrowing.add(loan);
  }

  /**
   * Moves borrowed inputs out of the work folder, so that they can be mounted below it. If they cannot be mounted, the
   * job keeps them permanently, as if they were copies.
   * @returns their path; null if they stay in the work folder
   * @throws a system error
   */
  async separate(attempt: AttemptKey, spec: JobSpec, work: string, plan: OverlayPlan): Promise<string | null> {
    const isOwnerRight = await plan.isOwnerRight;
    if (!this.#borrowing.has(attemptName(attempt))) return null;
    if (!isOwnerRight || !leavesRoomFor(spec, work)) {
      await this.giveBack(attempt);
      return null;
    }
    const inputs = this.#stagedPath(attempt);
    renameSync(work, inputs);
    mkdirSync(work, OPEN_FOLDER_MODE);
    return inputs;
  }

  /** Returns the layers of an ended attempt's work folder, or null if that was no overlay. */
  layersOf(attempt: AttemptKey): OverlayFolders | null {
    const { work, overlay, keptInputs } = attemptLayout(this.#options.attempts, attempt);
    return existsSync(overlay) ? { work, inputs: keptInputs } : null;
  }

  /**
   * Makes the caches of an ended attempt independent of its overlay. When the node runs as root, inputs that the job
   * has moved into a cache still refer to the lower layer.
   * @throws as `JobTreeStore.detachFolders`
   */
  async completeCaches(attempt: AttemptKey, { caches = [] }: JobSpec): Promise<void> {
    const layers = caches.length > 0 && process.getuid?.() === 0 ? this.layersOf(attempt) : null;
    if (layers === null) return;
    const paths = caches.map(({ path }) => namesOfPath(path).join('/'));
    await this.#dependencies.trees.detachFolders(attemptName(attempt), layers, paths);
  }

  /**
   * Ends the loan of an attempt that will not start, or whose end is committed. Before the commit, its outputs may be
   * collected again. Never rejects.
   * @returns null if the attempt has no loan
   */
  giveBack(attempt: AttemptKey): Promise<void> | null {
    const { trees, logger } = this.#dependencies;
    const loan = attemptName(attempt);
    if (!this.#borrowing.delete(loan)) return null;
    const places = [attemptLayout(this.#options.attempts, attempt).keptInputs, this.#stagedPath(attempt)];
    return trees
      .takeBackInputs(loan, places)
      .catch((err: unknown) => logger.info({ err, ...attempt }, 'the inputs of a job do not stay on this machine'));
  }

  #stagedPath(attempt: AttemptKey): string {
    return `${this.#options.staging}/${attemptName(attempt)}.inputs`;
  }
}

/**
 * Whether no input occupies the path of a cache or blocks the working directory. Caches and the working directory are
 * created in the upper layer, where they would hide an input instead of reporting a conflict. A cache cannot even share
 * its path with a folder of the inputs.
 */
function leavesRoomFor({ caches = [], workdir = '' }: JobSpec, inputs: string): boolean {
  return caches.every(({ path }) => findIn(inputs, path) === 'nothing') && findIn(inputs, workdir) !== 'obstacle';
}

/** Returns what is at a path. `obstacle` means that the path leads to or through something other than a folder. */
function findIn(root: string, path: string): 'nothing' | 'folder' | 'obstacle' {
  let reached = root;
  for (const name of namesOfPath(path)) {
    reached = `${reached}/${name}`;
    const stats = ifExists(() => lstatSync(reached));
    if (stats === null) return 'nothing';
    if (!stats.isDirectory()) return 'obstacle';
  }
  return 'folder';
}
