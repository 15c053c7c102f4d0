import { levelHas } from '../../base/features.ts';
import { type LimitName, LIMITS } from '../../base/limits.ts';
import { type ClusterPart, levelOf } from './cluster-level.ts';

/**
 * The limits of clusters without the feature `raisedLimits`. Members of earlier versions enforce them in `apply`, so
 * all members must.
 */
const EARLIER_LIMITS: Readonly<Partial<Record<LimitName, number>>> = {
  groups: 100_000,
  invocations: 10_000,
  pipelines: 10_000,
  pipelineSecretBytes: 64 * 1024 * 1024,
  recordedTestRuns: 10_000,
  secrets: 1000,
  contentNames: 100_000,
  allContentParts: 1_000_000,
  exchangedTokens: 50_000,
};

/** Returns the value that a limit has in this cluster. `LIMITS` has the values of the latest level. */
export function limitOf(state: ClusterPart, name: LimitName): number {
  return limitAtLevel(levelOf(state), name);
}

export function limitAtLevel(level: number, name: LimitName): number {
  const latest = LIMITS[name];
  return levelHas(level, 'raisedLimits') ? latest : Math.min(latest, EARLIER_LIMITS[name] ?? latest);
}
