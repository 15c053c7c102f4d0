import type { JobId } from '../base/ids.ts';
import type { JobSpec } from './spec.ts';

/**
 * A job that asks for `reuse` does not run if an equal job has succeeded. Two jobs are equal if they have the same key
 * (`reuse-key.ts`).
 *
 * When such a job would be queued, it waits instead, until the leader has looked its key up (`node/server/reuse`). It
 * keeps its turn in its resource group and its group meanwhile. The leader then proposes one of three commands (`state/commands/reuse.ts`):
 *
 * - A hit makes the job succeed with a copy of the earlier attempt, which names the same outputs and log.
 * - A miss queues the job, and records its key and why it runs.
 * - If an equal job is under way, the job waits for that one, and is then looked up again.
 *
 * The store of results maps a key to the job that last ran with it. That job's record alone decides whether there is a
 * result to reuse, so a hit always has a source that has succeeded with the same key. The state says which
 * results a failure or a later run has replaced (`state/tables/replaced-results.ts`).
 */

/** The label by which a runner identifies the system files that its sandboxes see. */
export const SYSTEM_LABEL = 'isolation.system';

export const MISS_CAUSES = [
  'new',
  'changed',
  'fresh',
  'tooOld',
  'unsuccessful',
  'replaced',
  'tainted',
  'evicted',
  'otherSystem',
  'otherLimits',
  'unfinished',
  'noKey',
] as const;
export type MissCause = (typeof MISS_CAUSES)[number];

export const KEY_PART_KINDS = ['file', 'variable', 'secret', 'dependency', 'image', 'field'] as const;

/** Names something that a key covers, such as one file or one variable. */
export interface KeyPart {
  readonly kind: (typeof KEY_PART_KINDS)[number];
  readonly name: string;
}

/** Why a job that asked for reuse runs. */
export interface Miss {
  readonly cause: MissCause;
  /** The job that the cause refers to: the equal one, for `fresh` only if that has failed, or for `changed` the last one with the same name. */
  readonly earlier?: JobId;
  /** For `changed`, the first of the differences to the earlier job. */
  readonly changes?: readonly KeyPart[];
  readonly hasMoreChanges?: true;
  /** For `noKey`, why the key could not be computed. */
  readonly detail?: string;
}

/** What a key covers besides the spec. The leader reads these values when the job's dependencies have ended. */
export interface KeyFacts {
  /** The root of the files that the job gets from each entry of `inputs.outputsOf`, or null if it gets none. */
  readonly outputs: readonly (string | null)[];
  /** The job's image and those of its services, named by digest. The job runs with these. */
  readonly images: readonly string[];
  /** A keyed hash of the value of each secret, by its name. */
  readonly secrets: Readonly<Record<string, string>>;
  /** Whether the job's queue makes the requested memory a limit. */
  readonly memoryRule: string;
  /** The version of `quorate`, if the job gets that command. */
  readonly version: string | null;
}

export interface ResultKey {
  /** A SHA-256 in 64 hexadecimal digits. */
  readonly hash: string;
  readonly facts: KeyFacts;
  /** The log index that had at least been applied when the facts were read. */
  readonly readAt: number;
  /** Identifies the stored values of the job's secrets at that time, so that `apply` notices a later change. */
  readonly secretsVersion: number;
}

/** The fields of a child's spec that choose its machine. */
export type ChildNeeds = Pick<JobSpec, 'constraints' | 'resources' | 'isolation' | 'image' | 'services'>;

/** The outcome of the look-up of a job. */
export type JobReuse =
  | {
      readonly kind: 'hit';
      /** The job that has produced the result, and how long its attempt took. */
      readonly source: JobId;
      readonly ranMs: number;
    }
  | {
      readonly kind: 'miss';
      readonly miss: Miss;
      /** Absent for the cause `noKey`. */
      readonly key?: ResultKey;
      /** Set if the job may have seen something that its key does not cover. */
      readonly isTainted?: true;
      /** The distinct needs of its children. A hit needs a machine with the job's system for each. */
      readonly children?: readonly ChildNeeds[];
    };

/**
 * The label of the jobs that `quorate test` starts below a job that asks for reuse. Any other child taints that job, because
 * its script may go on whatever becomes of the child. A test run fails unless all its tests have run.
 * The label is the submitter's word; the cluster does not check it.
 */
export const TEST_JOB_LABEL = 'quorate.test-job';

/**
 * The script of a pipeline's job creates this file in its work folder if its `after_script` has failed. The job may then
 * lack outputs that the next run would have.
 */
export const IGNORED_FAILURE_FILE = '.quorate-ignored-failure';

/** Whether the way in which a job ends decides if its own result, or that of its parent, can be reused. */
export function mayDecideReuse({ reuse, labels }: Pick<JobSpec, 'reuse' | 'labels'>): boolean {
  return reuse !== undefined || labels?.[TEST_JOB_LABEL] !== undefined;
}
