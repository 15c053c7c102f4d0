import { type Feature, FEATURES, levelNeededFor, type UsedFeatures } from '../base/features.ts';
import { isClusterOnly } from '../content/images/image-name.ts';
import { isDebugCopy } from './debug-copy.ts';
import { asksForStartTime } from './input-time.ts';
import { imagesOf, isPrivileged, SHM_SIZE, wantsOwnAddress } from './isolation.ts';
import { REPOSITORY_EVENT_VARIABLE } from './ref-trust.ts';
import type { JobSpec } from './spec.ts';

/** The features that are named `spec.FIELD`, by their field. */
const FIELD_FEATURES = new Map(
  (Object.keys(FEATURES) as Feature[])
    .filter((feature) => /^spec\.\w+$/.test(feature))
    .map((feature) => [feature.slice('spec.'.length), feature]),
);

/**
 * Returns the features that members and runner processes need to understand this spec. Top-level fields are found by
 * their names, so only nested fields need a line here.
 */
export function featuresOfSpec(spec: JobSpec): UsedFeatures {
  const used: (Feature | false)[] = [
    spec.inputs?.writable !== undefined && 'spec.inputs.writable',
    spec.inputs?.subtree !== undefined && 'spec.inputs.subtree',
    spec.inputs?.only !== undefined && 'spec.inputs.only',
    Array.isArray(spec.inputs?.outputsOf) &&
      spec.inputs.outputsOf.some((entry) => entry?.path !== undefined) &&
      'spec.inputs.outputsOf.path',
    spec.services?.some(({ aliases }) => aliases !== undefined) === true && 'spec.services.aliases',
    spec.services?.some(({ optional }) => optional !== undefined) === true && 'spec.services.optional',
    spec.services?.some(wantsOwnAddress) === true && 'serviceAddresses',
    spec.image !== undefined &&
      [spec, ...(spec.services ?? [])].some(({ env }) => env?.[SHM_SIZE] !== undefined) &&
      'sharedMemorySize',
    spec.retry !== 'never' && spec.retry?.maxMemory !== undefined && 'memoryRetries',
    asksForStartTime(spec) && 'inputStartTime',
    isPrivileged(spec) && 'spec.services.privileged',
    Array.isArray(spec.caches) && spec.caches.some((cache) => cache?.mode === 'resident') && 'spec.caches.resident',
    Array.isArray(spec.caches) &&
      spec.caches.some((cache) => cache?.keepTimes !== undefined) &&
      'spec.caches.keepTimes',
    spec.image !== undefined && imagesOf(spec).some(isClusterOnly) && 'clusterOnlyImages',
  ];
  for (const field in spec) used.push(FIELD_FEATURES.get(field) ?? false);
  return used;
}

/** The features that the machine of a job need not know, because members apply them or they only add to its log. */
const OPTIONAL_FOR_MACHINES: ReadonlySet<Feature | false> = new Set([
  'spec.outputsRetention',
  'spec.inputs.only',
  'spec.logTransfers',
] as const);

/** Returns the level that a worker must support to understand the fields of this spec. */
export function workerLevelFor(spec: JobSpec): number {
  return levelNeededFor(featuresOfSpec(spec).filter((feature) => !OPTIONAL_FOR_MACHINES.has(feature)));
}

/**
 * Returns the level that a runner process must support to run this job. It also depends on a label and a variable, which
 * older members accept without a meaning. No plan may therefore depend on it.
 */
export function runnerLevelFor(spec: JobSpec): number {
  const ofOwnJobs = levelNeededFor([
    spec.env?.[REPOSITORY_EVENT_VARIABLE] !== undefined && 'repositories',
    isDebugCopy(spec) && 'debugCopies',
  ]);
  return Math.max(workerLevelFor(spec), ofOwnJobs);
}
