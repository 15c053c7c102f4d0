import { type Feature, FEATURES, levelNeededFor, type UsedFeatures } from '../base/features.ts';
import { isClusterOnly } from '../content/images/image-name.ts';
import { imagesOf, isPrivileged } from './isolation.ts';
import type { JobSpec } from './spec.ts';

/** The features that are named `spec.FIELD`, by their field. */
const FIELD_FEATURES = new Map(
  (Object.keys(FEATURES) as Feature[])
    .filter((feature) => /^spec\.\w+$/.test(feature))
    .map((feature) => [feature.slice('spec.'.length), feature]),
);

/** What members and runner processes must have to understand this spec. Only nested fields need a line here. */
export function featuresOfSpec(spec: JobSpec): UsedFeatures {
  const used: (Feature | false)[] = [
    spec.inputs?.writable !== undefined && 'spec.inputs.writable',
    spec.inputs?.subtree !== undefined && 'spec.inputs.subtree',
    spec.services?.some(({ aliases }) => aliases !== undefined) === true && 'spec.services.aliases',
    spec.services?.some(({ optional }) => optional !== undefined) === true && 'spec.services.optional',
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

/** The level that a worker or a runner process must support to run this job. Members apply `outputsRetention`. */
export function machineLevelFor(spec: JobSpec): number {
  return levelNeededFor(featuresOfSpec(spec).filter((feature) => feature !== 'spec.outputsRetention'));
}
