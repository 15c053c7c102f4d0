// The company of the simulation. In full size it runs 5,000 pipelines with 50,000 jobs and 2 million actions a day.
import { type LimitName, LIMITS } from '../../../src/base/limits.ts';

export const MINUTE = 60_000;
export const HOUR = 60 * MINUTE;
export const DAY = 24 * HOUR;
export const MB = 1_000_000;

/** The work and the limits on records are divided by this. Times and the sizes of files are real. */
const SCALE = 500;
export const STORE_BYTES = 32_000 * MB;
/** The space of the bucket, in a run that has one. The company fills it in about a month. */
export const BUCKET_BYTES = 5 * STORE_BYTES;
export const CLUSTER_ID = 'company';
export const ACTIONS_PER_DAY = 2_000_000 / SCALE;

/** The limits that work fills in proportion to its amount. */
const SCALED_LIMITS: readonly LimitName[] = [
  'allContentParts',
  'contentNames',
  'finalJobs',
  'groups',
  'idempotencyKeys',
  'invocations',
  'pipelines',
  'pipelineSecretBytes',
  'recordedTestRuns',
];

/**
 * What becomes of the large images that have lost their tag. If they pile up, they take most of the store, because they
 * give way last.
 */
export type ReplacedImages = 'deleted' | 'pileUp';

export interface Habits {
  readonly project: string;
  readonly pipelinesPerDay: number;
  /** What each commit adds to the sources. */
  readonly commitBytes: number;
  /** The layers that all its images share. */
  readonly baseLayers: number;
  /** The size of the layer that is new in each image. */
  readonly imageBytes: number;
  /**
   * - `one`: each image replaces the previous one.
   * - `expiring`: each commit has a tag, and the project lets its images expire.
   * - `hoarded`: each commit has a tag, and the project lets its images expire only after it has been refused.
   */
  readonly tags: 'one' | 'expiring' | 'hoarded';
}

const USUAL = { pipelinesPerDay: 0.5, commitBytes: 10 * MB, baseLayers: 2, imageBytes: 100 * MB, tags: 'one' } as const;

/** Ten pipelines a day. Each of the first four teams would fill a limit if nothing removed what it leaves. */
export const TEAMS: readonly Habits[] = [
  { ...USUAL, project: 'large-commits', pipelinesPerDay: 2, commitBytes: 400 * MB },
  { ...USUAL, project: 'large-images', pipelinesPerDay: 2, imageBytes: 400 * MB },
  { ...USUAL, project: 'many-layers', pipelinesPerDay: 1, baseLayers: 40, imageBytes: MB },
  { ...USUAL, project: 'hoarder', pipelinesPerDay: 1, imageBytes: 800 * MB, tags: 'hoarded' },
  { ...USUAL, project: 'shop', pipelinesPerDay: 1, tags: 'expiring' },
  { ...USUAL, project: 'search', pipelinesPerDay: 1 },
  { ...USUAL, project: 'maps', tags: 'expiring' },
  { ...USUAL, project: 'mail' },
  { ...USUAL, project: 'docs' },
  { ...USUAL, project: 'billing' },
];

/** Lowers the limits of the whole process, so nothing else may run in the process meanwhile. */
export function useScaledLimits(): Disposable {
  const real = { ...LIMITS };
  for (const name of SCALED_LIMITS) Object.assign(LIMITS, { [name]: Math.ceil(real[name] / SCALE) });
  return { [Symbol.dispose]: () => void Object.assign(LIMITS, real) };
}
